"""The emails, replies and open round of release 2.0 work after an upgrade."""

import json

import pytest

from tests.support.client import CODE_PATTERN, Browser
from tests.upgrade.steps import approve, issue_round, sign_in

pytestmark = pytest.mark.parametrize("baseline", ["0e5ccd6e"], indirect=True)


@pytest.mark.parametrize(
    ("access", "sees_summary", "gets_file"),
    [("files", True, True), ("summaries", True, False), ("standing", False, False)],
)
def test_signatory_keeps_its_access_to_replies(
    upgraded_app, baseline, read_email, access, sees_summary, gets_file
):
    case, signer = baseline.manifest["cases"][access], baseline.manifest["signers"]["aoba"]
    browser = Browser(upgraded_app, "en").open(case["link"]).submit(task="view")
    browser.submit(email_code=read_email(signer["email"], CODE_PATTERN))
    text = browser.open(f"/campaigns/{case['campaign']}/correspondence").text

    def get_access(reply):
        response = browser.client.get(f"/responses/{reply['id']}/file", buffered=True)
        return reply["summary"] in text, response.data.startswith(b"%PDF")

    assert [get_access(reply) for reply in case["replies"]] == [(sees_summary, gets_file)] * 2
    if hidden := case.get("hidden_reply"):
        assert get_access(hidden) == (False, False)


@pytest.mark.variation
def test_each_delivery_keeps_its_address_and_note(upgraded_app, baseline, api):
    emails, staff = baseline.manifest["emails"], sign_in(upgraded_app, baseline, "staff")
    deliveries = api.read_resource(f"/campaigns/{baseline.manifest['campaign']}/deliveries")
    assert [delivery["state"] for delivery in deliveries] == ["dispatched"] * 3
    pages = [staff.open(f"/deliveries/{delivery['id']}").text for delivery in deliveries]
    for address, note in (("to", "note"), ("cc", "copy_note"), ("to", "further_note")):
        assert sum(emails[address] in page and emails[note] in page for page in pages) == 1


@pytest.mark.variation
def test_open_round_is_issued_in_layout_15_with_both_signatures(upgraded_app, baseline, api, read_email):
    letter, signers = baseline.manifest["open_round"], baseline.manifest["signers"]
    approve(upgraded_app, letter["unused_link"], signers["dune"], read_email)
    download = issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])
    record = json.loads(download("public/record.json"))
    assert (record["layout"], record["languages"]) == (15, ["en", "ja"])
    named = {signatory["names"]["en"] for signatory in record["signatories"]["named"]}
    assert named == {signers["dune"]["company"], signers["fen"]["company"]}
