"""The receipt PDF: its printed content, its embedded proof and tamper detection."""

import json
import re
from types import SimpleNamespace

import pytest
from flask import Flask

from portal import cli, db
from portal.audit import log
from portal.core.actor import system_actor
from portal.letters.verification.pdf_reader import SealedPdf
from portal.lib.pdf.text.typesetter import Typesetter, use_typesetter
from portal.signoffs import service
from portal.signoffs.receipts.labels import describe_receipt_authority
from portal.signoffs.receipts.pdf import PROOF_ATTACHMENT_NAME, render_receipt_pdf
from portal.signoffs.receipts.pdf_verification import verify_receipt_pdf
from portal.signoffs.receipts.verification import verify_logged
from portal.signoffs.tally import current_signoffs
from tests.support.pdf.poppler import check_with_qpdf, extract_pdf_pages, strip_whitespace
from tests.support.tiers import SOAK

RESERVED = {"section_id": "law", "text": "Softer, 「穏やかに」 please 𠮷😀𠀀 ሜጋ క్ష."}

FOOTER_PATTERN = r"ReceiptPage\d+of\d+|回答控え\d+／\d+ページ"


@pytest.fixture
def proof(scenario, log_key):
    """Return the proof document of an approval with a reservation, after two other members have answered."""
    scenario.open()
    scenario.sign(1, "decline", reason="Canary reason.")
    scenario.sign(
        2,
        consents={
            "text": True,
            "mandate": True,
            "naming": "unnamed",
            "listing": "withheld",
            "corrections": False,
        },
    )
    receipt = scenario.sign(0, "approve_with_reservation", reservation=RESERVED)
    db.run(log.sign_checkpoint, system_actor(scenario.staff.at), key=log_key)
    document = db.read(
        service.get_proof_document, scenario.staff, signoff_id=receipt.signoff.id, vkey=log_key.vkey
    )
    return json.loads(json.dumps(document))


@pytest.mark.integration
@pytest.mark.parametrize("language", ["en", "ja"])
def test_receipt_pdf_is_deterministic_and_prints_letter_consents_and_digests(proof, language, tmp_path):
    pdf = render_receipt_pdf(proof, language)
    assert pdf == render_receipt_pdf(proof, language)
    check_with_qpdf(pdf, tmp_path)
    printed = re.sub(FOOTER_PATTERN, "", strip_whitespace("".join(extract_pdf_pages(pdf, "-raw"))))
    receipt = proof["receipt"]
    consent_texts = [texts[language] for texts in receipt["consent_texts"]["texts"].values()]
    text = [
        block["text"]
        for sections in proof["text"]["sections"].values()
        for item in sections
        for block in item["blocks"]
    ]
    digests = [*receipt["act"]["shown"].values(), receipt["digest"], proof["vkey"]]
    names = [*receipt["act"]["member"]["names"].values(), receipt["act"]["evidence"]["person"]["name"]]
    plain = [item for item in text if "*" not in item and "[" not in item]
    assert len(plain) > 10
    for item in (*consent_texts, *plain, *digests, *names, "穏やかに", "𠮷😀〓ሜጋక్ష"):
        assert strip_whitespace(item) in printed, item


@pytest.mark.integration
def test_receipt_pdf_reveals_nothing_about_other_companies(scenario, proof):
    """Search the pages and the embedded proof for their names, ids, users, reasons and digests."""
    content = json.dumps(proof, ensure_ascii=False) + "".join(
        extract_pdf_pages(render_receipt_pdf(proof, "en"), "-raw")
    )
    others = db.read(lambda s, actor: current_signoffs(s, scenario.round.id, actor.at), scenario.staff)
    for member_id in scenario.member_ids[1:]:
        signoff = others[member_id]
        canaries = (
            *signoff.act["member"]["names"].values(),
            member_id,
            signoff.id,
            signoff.digest,
            signoff.submission_digest,
            signoff.act["evidence"]["person"]["name"],
            signoff.act["evidence"]["person"]["id"],
        )
        assert [canary for canary in canaries if canary in content] == []
    assert "Canary" not in content


@pytest.mark.integration
def test_receipt_printed_before_its_script_had_a_font_still_verifies(proof, log_key):
    with use_typesetter(Typesetter.V2_FEWER_SCRIPTS):
        pdf = render_receipt_pdf(proof, "en")
    assert "😀〓〓〓〓〓." in strip_whitespace("".join(extract_pdf_pages(pdf, "-raw")))
    assert verify_receipt_pdf(pdf, proof, log_key.vkey).is_valid


@pytest.mark.integration
@pytest.mark.usefixtures("cached_receipts")
def test_tampered_receipt_pdf_fails_verification(proof, log_key):
    pdf = render_receipt_pdf(proof, "ja")
    embedded = json.loads(SealedPdf(pdf).embedded_files()[PROOF_ATTACHMENT_NAME])
    assert embedded == proof
    assert verify_logged(embedded, log_key.vkey)
    assert verify_receipt_pdf(pdf, embedded, log_key.vkey).is_valid
    offsets = range(0, len(pdf), len(pdf) // (6 if SOAK else 2))
    for bad in (*(pdf[:at] + bytes([pdf[at] ^ 1]) + pdf[at + 1 :] for at in offsets), pdf + b"\n", pdf[:-1]):
        assert not verify_receipt_pdf(bad, embedded, log_key.vkey).is_valid
    assert not verify_receipt_pdf(pdf, {**embedded, "more": 1}, log_key.vkey).is_valid
    embedded["receipt"]["frame"]["addressee"]["cc"] = ["Forged Office"]
    forged = render_receipt_pdf(embedded, "ja")
    for document in (embedded, proof):
        result = verify_receipt_pdf(forged, document, log_key.vkey)
        assert (result.is_valid, result.finished) == (False, True)


@pytest.mark.integration
@pytest.mark.usefixtures("cached_receipts")
def test_verify_receipt_command_accepts_pdf_and_rejects_tampered_pdf(proof, log_key, tmp_path):
    app = Flask("portal")
    app.extensions["rensho-installation"] = SimpleNamespace(log_key=log_key)
    file, pdf = tmp_path / "receipt.pdf", render_receipt_pdf(proof, "en")

    def verify(data):
        file.write_bytes(data)
        result = app.test_cli_runner().invoke(cli.group, ["verify-receipt", str(file)])
        return result.exit_code, result.output

    status, output = verify(pdf)
    assert status == 0, output
    assert "  Answer: Approved with a reservation\n" in output
    assert output.count("\n  ok  ") == 5
    for bad in (pdf + b"x", pdf[:5], pdf[: len(pdf) // 2], pdf.replace(b"/Page", b"/Pagf")):
        status, output = verify(bad)
        assert status == 1
        assert output.startswith("This file does not prove")


def test_offline_receipt_omits_staff_authentication_from_signing_authority():
    step_up = {"factors": [{"kind": "password", "at": "2026-11-21T09:00:00.000000Z"}]}
    evidence = {"authority": "Campaign manager", "signed_in_with": step_up["factors"], "proof": step_up}
    direct, recorded = {"evidence": evidence}, {"said_by": {"name": "Naoko", "office": "General Counsel"}}
    assert next(value for _, value in describe_receipt_authority(direct, "en")) == "Campaign manager"
    assert len(describe_receipt_authority(direct, "en")) == 3
    rows = describe_receipt_authority({**direct, "recorded": recorded}, "en")
    assert [value for _, value in rows] == ["General Counsel"]
