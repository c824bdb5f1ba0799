"""The cases that release 3.0 stored with several recipients, and its waiting upload, work after an upgrade."""

import json

import pytest

from tests.support.client import CODE_PATTERN, Browser
from tests.upgrade.steps import approve, issue_round, sign_in

pytestmark = pytest.mark.parametrize("baseline", ["5f68b2dd"], indirect=True)


@pytest.mark.parametrize(
    ("signer", "summaries", "files"),
    [
        ("aoba", {"shared_file", "unshared_file", "ministry"}, {"shared_file", "ministry"}),
        ("chidori", {"shared_file", "unshared_file"}, {"shared_file"}),
    ],
)
def test_signatory_keeps_its_access_to_each_recipients_replies(
    upgraded_app, baseline, read_email, signer, summaries, files
):
    case = baseline.manifest["cases"]["several_recipients"]
    browser = Browser(upgraded_app).open(case["links"][signer]).submit(task="view")
    browser.submit(email_code=read_email(baseline.manifest["signers"][signer]["email"], CODE_PATTERN))
    text = browser.open(f"/campaigns/{case['company']['campaign']}/correspondence").text

    def gets_file(reply):
        return browser.client.get(f"/responses/{reply['id']}/file", buffered=True).data.startswith(b"%PDF")

    assert {key for key, reply in case["replies"].items() if reply["summary"] in text} == summaries
    assert {key for key, reply in case["replies"].items() if gets_file(reply)} == files


@pytest.mark.variation
def test_open_related_letter_is_issued_in_layout_16_to_its_own_recipient(
    upgraded_app, baseline, api, read_email
):
    letter, signers = baseline.manifest["cases"]["several_recipients"]["open"], baseline.manifest["signers"]
    page = approve(upgraded_app, letter["unused_link"], signers["dune"], read_email)
    page.submit(decision="approve")  # The works list is shown first.
    download = issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])
    record = json.loads(download("public/record.json"))
    assert (record["layout"], record["addressee"]["blocks"]["en"]["lines"]) == (16, letter["address"])
    named = {signatory["names"]["en"] for signatory in record["signatories"]["named"]}
    assert named == {signers["aoba"]["company"], signers["dune"]["company"]}


@pytest.mark.variation
def test_waiting_upload_keeps_its_answer_to_withhold_a_work(upgraded_app, baseline, read_email):
    case = baseline.manifest["cases"]["works"]
    browser = Browser(upgraded_app, "en").open(case["upload"]["link"]).submit(task="works")
    browser.submit(email_code=read_email(baseline.manifest["signers"]["brume"]["email"], CODE_PATTERN))
    browser.open(f"/campaigns/{case['campaign']}/works/preview")
    assert case["upload"]["listed"] in browser.text
    assert browser.html.xpath("//*[@value='withhold'][@checked or @selected]")


@pytest.mark.variation
def test_correspondence_names_each_letters_recipients(upgraded_app, baseline):
    staff, cases = sign_in(upgraded_app, baseline, "staff"), baseline.manifest["cases"]
    text = staff.open(f"/campaigns/{cases['several_recipients']['company']['campaign']}/correspondence").text
    assert "To: Nimbus AI, Inc." in text
    assert "To: Ministry of Culture" in text
    text = staff.open(f"/campaigns/{cases['joint']['campaign']}/correspondence").text
    assert "To: Nimbus AI, Inc. and Vega Robotics Ltd" in text
