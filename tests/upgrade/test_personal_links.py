"""Links, votes and drafts that release 0.2 stored for signers without accounts work after an upgrade."""

import json
import sqlite3
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from portal.letters.verification.pdf_reader import SealedPdf
from portal.signoffs.receipts.layouts import v2 as layout_v2
from tests.support.client import CODE_PATTERN, LINK_PATTERN, Browser
from tests.upgrade.documents import assert_registered, read_receipt
from tests.upgrade.steps import approve, run_command, sign_in

pytestmark = pytest.mark.parametrize("baseline", ["8d64eb5a"], indirect=True)


def test_baseline_has_the_schema_layouts_and_features_of_release_0_2(baseline):
    url = f"{(baseline.snapshot / 'data' / 'rensho.db').as_uri()}?immutable=1"
    with closing(sqlite3.connect(url, uri=True)) as database:
        assert database.execute("SELECT version_num FROM alembic_version").fetchall() == [("0060",)]
        requests = database.execute(
            "SELECT count(DISTINCT round_id) FROM signature_request WHERE member_id = ? AND round_id IN"
            " (SELECT id FROM round WHERE letter_id = (SELECT letter_id FROM round WHERE id = ?))",
            [baseline.manifest["revised_vote"][key] for key in ("member", "round")],
        )
        assert requests.fetchall() == [(2,)]
    record = json.loads((baseline.snapshot / "downloads" / "record.public.json").read_bytes())
    (signatory,) = record["signatories"]["named"]
    assert (record["layout"], record["signatories"]["total"], record["schedule"]["rows"]) == (5, 2, 2)
    assert signatory["logo"]
    assert record["exhibits"][0]["picture"]
    pdf, proof, _ = read_receipt(baseline, "approve.en.pdf")
    assert pdf == layout_v2.render_pdf(proof, "en")


def test_link_to_an_issued_letter_gives_the_same_receipt_after_upgrade(upgraded_app, baseline, read_email):
    manifest = baseline.manifest
    signer = Browser(upgraded_app, "en").open(manifest["issued_link"]).submit(task="view")
    signer.submit(email_code=read_email(manifest["signers"]["aoba"]["email"], CODE_PATTERN))
    receipt = f"/signoffs/{manifest['signoffs']['approve']}/receipt"
    stored = (baseline.snapshot / "downloads" / "receipt.approve.json").read_bytes()
    assert signer.download(f"{receipt}.json") == stored
    assert signer.download(f"{receipt}.pdf").startswith(b"%PDF-")


@pytest.mark.integration
def test_open_vote_is_signed_by_link_and_issued_with_the_stored_seal_after_upgrade(
    upgraded_app, baseline, api, read_email, tmp_path
):
    manifest, downloads = baseline.manifest, baseline.snapshot / "downloads"
    vote = manifest["open_vote"]
    round_path = f"/rounds/{vote['round']}"
    approve(upgraded_app, vote["unused_link"], manifest["signers"]["brume"], read_email)
    assert [answer["decision"] for answer in api.read_resource(f"{round_path}/signoffs")] == ["approve"] * 2
    assert api.send_request("POST", f"{round_path}/close").get_json()["state"] == "carried"

    staff = sign_in(upgraded_app, baseline, "staff").open(f"{round_path}/countersign")
    staff.submit(f"{round_path}/issue", password=manifest["password"], accept_empty_annex="y")
    run_command(upgraded_app, "worker", "--once")

    (issue,) = api.read_resource(f"/campaigns/{vote['campaign']}/issues")
    assert issue["state"] == "sealed"
    assert issue["reference"] != manifest["reference"]
    letter, proof = tmp_path / "letter.pdf", tmp_path / "letter.tlog-proof"
    letter.write_bytes(api.send_request("GET", f"/issues/{issue['id']}/editions/public").data)
    record = json.loads(SealedPdf(letter.read_bytes()).embedded_files()["record.public.json"])
    assert record["layout"] == 5, "The letter is issued in the layout that its signers previewed."
    proof.write_bytes(staff.download(f"/issues/{issue['id']}/public/proof"))
    assert_registered(api, letter.read_bytes(), issue["reference"])
    keys = ("--key", downloads / "log.vkey", "--cert", downloads / "uploaded-seal.pem")
    output = run_command(upgraded_app, "verify", "--offline", *keys, "--proof", proof, letter)
    assert output.startswith("This file is genuine")


def test_link_from_an_earlier_round_opens_and_signs_the_current_round_after_upgrade(
    upgraded_app, baseline, api, read_email
):
    vote = baseline.manifest["revised_vote"]
    first, second = vote["links"]
    assert first != second
    for link in (first, second):
        assert vote["text"] in Browser(upgraded_app, "en").open(link).text
    approve(upgraded_app, first, baseline.manifest["signers"]["chidori"], read_email)
    answers = api.read_resource(f"/rounds/{vote['round']}/signoffs")
    assert [answer["member_id"] for answer in answers if answer["decision"] == "approve"] == [vote["member"]]


@pytest.mark.integration
def test_replacing_a_signer_after_upgrade_revokes_the_links_of_both_rounds(
    upgraded_app, baseline, read_email
):
    vote, client = baseline.manifest["revised_vote"], upgraded_app.test_client()
    assert [client.get(link).status_code for link in vote["links"]] == [200, 200]
    staff = sign_in(upgraded_app, baseline, "staff").open(f"/rounds/{vote['round']}/signers/{vote['member']}")
    staff.submit(name="Noah Kim", email="noah@chidori.example")
    assert [client.get(link).status_code for link in vote["links"]] == [404, 404]
    new_link = read_email("noah@chidori.example", LINK_PATTERN)
    assert vote["text"] in Browser(upgraded_app, "en").open(new_link).text


@pytest.mark.integration
def test_draft_is_sent_to_its_saved_signers_after_upgrade(upgraded_app, baseline, api, read_email):
    draft = baseline.manifest["draft"]
    signers = [baseline.manifest["signers"][key] for key in draft["signers"]]
    staff = sign_in(upgraded_app, baseline, "staff").open(f"/drafts/{draft['letter']}/review")
    staff.submit(send="1", deadline=f"{datetime.now(UTC) + timedelta(days=14):%Y-%m-%dT%H:%M}")

    (vote,) = api.read_resource(f"/campaigns/{draft['campaign']}/rounds")
    companies = [line["names"]["en"] for line in api.read_resource(f"/rounds/{vote['id']}/signoffs")]
    assert sorted(companies) == [signer["company"] for signer in signers]
    for signer in signers:
        page = Browser(upgraded_app, "en").open(read_email(signer["email"], LINK_PATTERN)).text
        assert signer["name"] in page
        assert draft["subject"] in page
