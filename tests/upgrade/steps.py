"""The baselines, and the steps that tests take in an upgraded installation."""

from pathlib import Path

import pyotp
from flask import Flask

from tests.support.client import CODE_PATTERN, Browser

BASELINES = sorted(path.parent for path in Path(__file__).parent.glob("baselines/*/manifest.json"))


def run_command(app: Flask, *arguments: object) -> str:
    """Run a ``portal`` command, require that it succeeds and return its output."""
    result = app.test_cli_runner().invoke(args=["portal", *map(str, arguments)], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output


def sign_in(app, baseline, who, *, with_recovery_code=False):
    person = baseline.manifest["people"][who]
    browser = Browser(app, "en").open("/sign-in")
    browser.submit(email=person["email"], password=baseline.manifest["password"])
    if with_recovery_code:
        browser.submit(recovery=person["recovery"])
    else:
        browser.submit(code=pyotp.TOTP(person["totp"]).now())
    assert person["name"] in browser.open("/account").text
    return browser


def approve(app, link, signer, read_email):
    browser = Browser(app, "en").open(link).submit(decision="approve", title="Director", naming="public")
    return browser.submit(email_code=read_email(signer["email"], CODE_PATTERN))


def issue_round(app, baseline, api, campaign_id, round_id):
    """Countersign on Status, and return a function that downloads a file of the issued letter."""
    path = f"/campaigns/{campaign_id}/issues"
    earlier = {issue["id"] for issue in api.read_resource(path)}
    staff = sign_in(app, baseline, "staff").open(f"/rounds/{round_id}")
    staff.press("Countersign and issue", password=baseline.manifest["password"], accept_empty_annex="y")
    run_command(app, "worker", "--once")
    (issue_id,) = {issue["id"] for issue in api.read_resource(path)} - earlier
    return lambda name: staff.download(f"/issues/{issue_id}/{name}")
