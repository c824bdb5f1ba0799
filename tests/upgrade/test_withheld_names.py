"""What release 0.4 withheld stays withheld after an upgrade, and its unfinished letters can be issued."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from tests.support.client import CODE_PATTERN, Browser
from tests.upgrade.steps import approve, run_command, sign_in

pytestmark = pytest.mark.parametrize("baseline", ["eaa2cad4"], indirect=True)


def test_each_reader_sees_the_same_texts_after_upgrade(upgraded_app, baseline, read_email):
    manifest = baseline.manifest
    chronology = f"/campaigns/{manifest['campaign']}/correspondence"

    def find_texts(browser, path):
        page = browser.open(path).text
        return {key for key, text in manifest["texts"].items() if text in page}

    signer = Browser(upgraded_app, "en").open(manifest["link"]).submit(task="view")
    signer.submit(email_code=read_email(manifest["signers"]["aoba"]["email"], CODE_PATTERN))
    assert find_texts(signer, chronology) == {"shared"}
    assert "Chidori" not in signer.text
    staff = sign_in(upgraded_app, baseline, "staff")
    assert find_texts(staff, chronology) >= {"shared", "hidden", "note"}
    assert find_texts(Browser(upgraded_app, "en"), f"/letters/{manifest['reference']}/press") == {"press"}
    staff.open(f"/campaigns/{manifest['campaign']}/texts").press("Keep and share")
    assert find_texts(signer, chronology) == {"shared", "hidden"}


@pytest.mark.integration
@pytest.mark.parametrize("key", ["open_round", "paused_round"])
def test_unnamed_signer_stays_unnamed_in_a_letter_issued_after_upgrade(
    upgraded_app, baseline, api, read_email, key
):
    manifest, round_ = baseline.manifest, baseline.manifest[key]
    staff, status = sign_in(upgraded_app, baseline, "staff"), f"/rounds/{round_['round']}"
    if key == "paused_round":
        deadline = f"{datetime.now(UTC) + timedelta(days=7):%Y-%m-%dT%H:%M}"
        staff.open(f"{status}/deadline").submit(deadline=deadline, reason="A holiday.")
    approve(upgraded_app, round_["unused_link"], manifest["signers"]["dune"], read_email)
    staff.open(status).press("Countersign and issue", password=manifest["password"])
    run_command(upgraded_app, "worker", "--once")

    (issue,) = api.read_resource(f"/campaigns/{round_['campaign']}/issues")
    record = staff.download(f"/issues/{issue['id']}/addressee/record.json").decode()
    assert json.loads(record)["layout"] == 7
    assert "Dune Radio" in record
    assert "Chidori" not in record
