"""The salted editions, PDF exhibits and unfinished letters of release 1.0 work after an upgrade."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from portal.core.digest import digest_bytes
from portal.letters.verification.pdf_reader import SealedPdf
from portal.signoffs.receipts.layouts import v5 as layout_v5
from portal.signoffs.receipts.pdf import PROOF_ATTACHMENT_NAME
from tests.support.client import Browser
from tests.upgrade.steps import approve, issue_round, sign_in

pytestmark = [pytest.mark.variation, pytest.mark.parametrize("baseline", ["aadad93d"], indirect=True)]


def test_baseline_has_the_layouts_and_salts_of_release_1_0(baseline):
    downloads, salts = baseline.snapshot / "downloads", set()
    for edition in ("public", "addressee"):
        record = json.loads((downloads / f"record.{edition}.json").read_bytes())
        assert record["layout"] == 14
        assert f"salt_{record['edition_salt']}" in (downloads / f"schedule.{edition}.csv").read_text("utf-8")
        salts.add(record["edition_salt"])
    assert len(salts) == 2
    receipt = (baseline.snapshot / "receipts" / "approve.en.pdf").read_bytes()
    proof = json.loads(SealedPdf(receipt).embedded_files()[PROOF_ATTACHMENT_NAME])
    assert receipt == layout_v5.render_pdf(proof, "en")


def test_delivery_still_names_its_enclosed_exhibit(upgraded_app, baseline, api):
    manifest = baseline.manifest
    (delivery,) = api.read_resource(f"/campaigns/{manifest['campaign']}/deliveries")
    page = sign_in(upgraded_app, baseline, "staff").open(f"/deliveries/{delivery['id']}")
    assert (
        f"Exhibits attached {manifest['reference']} Exhibit 1 {manifest['exhibit']['title']}.pdf" in page.text
    )
    file = api.send_request("GET", f"/exhibits/{manifest['exhibit']['id']}/file").data
    assert digest_bytes(file) == manifest["exhibit"]["sha256"]


def test_open_round_is_issued_with_both_signatures_and_its_undated_exhibit(
    upgraded_app, baseline, api, read_email
):
    letter, signers = baseline.manifest["signed_round"], baseline.manifest["signers"]
    approve(upgraded_app, letter["unused_link"], signers["dune"], read_email)
    download = issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])
    record = json.loads(download("public/record.json"))
    assert record["layout"] == 14
    assert record["edition_salt"] != json.loads(download("addressee/record.json"))["edition_salt"]
    named = {signatory["names"]["en"] for signatory in record["signatories"]["named"]}
    assert named == {signers["dune"]["company"], signers["fen"]["company"]}
    (exhibit,) = record["exhibits"]
    assert exhibit["title"] == {"en": baseline.manifest["exhibit"]["title"]}
    assert not exhibit.get("captured_at")


def test_link_to_a_circulated_draft_signs_once_the_letter_is_sent(upgraded_app, baseline, api, read_email):
    draft = baseline.manifest["circulated_draft"]
    assert draft["subject"] in Browser(upgraded_app, "en").open(draft["link"]).text
    staff = sign_in(upgraded_app, baseline, "staff").open(f"/drafts/{draft['letter']}/review")
    staff.submit(send="1", deadline=f"{datetime.now(UTC) + timedelta(days=14):%Y-%m-%dT%H:%M}")
    approve(upgraded_app, draft["link"], baseline.manifest["signers"]["brume"], read_email)
    (round_,) = api.read_resource(f"/campaigns/{draft['campaign']}/rounds")
    answers = api.read_resource(f"/rounds/{round_['id']}/signoffs")
    assert [answer["decision"] for answer in answers] == ["approve"]
