"""Finished PDFs and contacts' invitations that release 0.5 stored work after an upgrade."""

import io

import pytest

from tests.support.client import Browser
from tests.upgrade.steps import approve, run_command, sign_in

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("baseline", ["31af2408"], indirect=True)]


def test_sealed_finished_pdf_verifies_after_upgrade(upgraded_app, baseline):
    pdf = (baseline.snapshot / "downloads" / "finished.pdf").read_bytes()
    page = Browser(upgraded_app, "en").open("/verify").submit(file=(io.BytesIO(pdf), "letter.pdf"))
    assert "is genuine" in page.text


def test_open_finished_pdf_is_sealed_unchanged_after_upgrade(upgraded_app, baseline, api, read_email):
    manifest, letter = baseline.manifest, baseline.manifest["open_pdf"]
    approve(upgraded_app, letter["unused_link"], manifest["signers"]["dune"], read_email)
    staff = sign_in(upgraded_app, baseline, "staff").open(f"/rounds/{letter['round']}")
    staff.press("Countersign and issue", password=manifest["password"])
    run_command(upgraded_app, "worker", "--once")

    (issue,) = api.read_resource(f"/campaigns/{letter['campaign']}/issues")
    approved = upgraded_app.extensions["rensho-installation"].files.get(letter["file"])
    assert staff.download(f"/issues/{issue['id']}/addressee/letter.pdf").startswith(approved)


def test_invited_contact_joins_after_upgrade(upgraded_app, baseline, api):
    page = Browser(upgraded_app, "en").open(baseline.manifest["contacts"]["invitation"])
    page.submit(contact_title="Head of Rights", answer="accept")
    titles = {member["contact_email"]: member["contact_title"] for member in api.read_resource("/members")}
    assert titles["rowan@heath.example"] == "Head of Rights"
