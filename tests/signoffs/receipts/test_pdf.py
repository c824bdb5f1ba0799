"""The receipt as a PDF: all of it on paper, its proof in it, and nothing in it to be changed."""

import json
import re
from types import SimpleNamespace

import pytest
from flask import Flask

from portal import cli, db
from portal.audit import log
from portal.audit.keys import load_or_make_signer
from portal.core.actor import system_actor
from portal.letters.verification.pdf_reader import SealedPdf
from portal.signoffs import service
from portal.signoffs.receipts.labels import describe_receipt_authority
from portal.signoffs.receipts.pdf import PROOF_ATTACHMENT_NAME, render_receipt_pdf
from portal.signoffs.receipts.pdf_verification import verify_receipt_pdf
from portal.signoffs.receipts.verification import verify_logged
from tests.lib.pdf.poppler import check_with_qpdf, extract_pdf_pages, strip_whitespace

RESERVED = {"section_id": "law", "text": "Softer, 「穏やかに」 please 𠮷😀𠀀."}

FOOT = r"(Receipt|受領証)sha256:[0-9a-f]{12}…|Page\d+of\d+|\d+／\d+ページ"


@pytest.fixture
def key(tmp_path):
    return load_or_make_signer(tmp_path / "keys" / "log.key", "log.association.example")


@pytest.fixture
def proof(lite, key):
    """An approval with a reservation; two others have answered too."""
    lite.open()
    lite.sign(1, "decline", reason="Canary reason.")
    lite.sign(
        2,
        consents={
            "text": True,
            "mandate": True,
            "naming": "unnamed",
            "listing": "withheld",
            "corrections": False,
        },
    )
    placed = lite.sign(0, "approve_with_reservation", reservation=RESERVED)
    db.run(log.sign_checkpoint, system_actor(lite.staff.at), key=key)
    found = db.read(service.get_proof_document, lite.staff, signoff_id=placed.signoff.id, vkey=key.vkey)
    return json.loads(json.dumps(found))


@pytest.mark.integration
@pytest.mark.parametrize("language", ["en", "ja"])
def test_all_of_it_is_on_paper(proof, language, tmp_path):
    pdf = render_receipt_pdf(proof, language)
    assert pdf == render_receipt_pdf(proof, language)
    check_with_qpdf(pdf, tmp_path)
    read = re.sub(FOOT, "", strip_whitespace("".join(extract_pdf_pages(pdf, "-raw"))))
    receipt = proof["receipt"]
    words = [texts[language] for texts in receipt["consent_texts"]["texts"].values()]
    text = [
        block["text"]
        for some in proof["text"]["sections"].values()
        for one in some
        for block in one["blocks"]
    ]
    shown = [*receipt["act"]["shown"].values(), receipt["digest"], proof["vkey"]]
    names = [*receipt["act"]["member"]["names"].values(), receipt["act"]["evidence"]["person"]["name"]]
    plain = [one for one in text if "*" not in one and "[" not in one]
    assert len(plain) > 10
    for one in (*words, *plain, *shown, *names, "穏やかに", "𠮷😀〓"):
        assert strip_whitespace(one) in read, one


@pytest.mark.integration
def test_it_tells_nothing_of_other_companies(lite, proof):
    """Neither on its pages nor in the file in it, names, ids, people, reasons, digests or numbers."""
    whole = json.dumps(proof, ensure_ascii=False) + "".join(
        extract_pdf_pages(render_receipt_pdf(proof, "en"), "-raw")
    )
    others = db.read(lambda s, act: service.current_signoffs(s, lite.round.id, act.at), lite.staff)
    for member_id in lite.member_ids[1:]:
        act = others[member_id]
        canaries = (
            *act.act["member"]["names"].values(), member_id, act.id, act.digest, act.submission_digest,
            act.act["evidence"]["person"]["name"], act.act["evidence"]["person"]["id"],
        )  # fmt: skip
        assert [one for one in canaries if one in whole] == []
    assert "Canary" not in whole


def test_nothing_in_it_can_be_changed(proof, key):
    pdf = render_receipt_pdf(proof, "ja")
    inside = json.loads(SealedPdf(pdf).embedded_files()[PROOF_ATTACHMENT_NAME])
    assert inside == proof
    assert verify_logged(inside, key.vkey)
    assert verify_receipt_pdf(pdf, inside, key.vkey).holds
    places = range(0, len(pdf), len(pdf) // 6)
    for bad in (*(pdf[:at] + bytes([pdf[at] ^ 1]) + pdf[at + 1 :] for at in places), pdf + b"\n", pdf[:-1]):
        assert not verify_receipt_pdf(bad, inside, key.vkey).holds
    assert not verify_receipt_pdf(pdf, {**inside, "more": 1}, key.vkey).holds


def test_the_command_takes_the_pdf(proof, key, tmp_path):
    app = Flask("portal")
    app.extensions["rensho-house"] = SimpleNamespace(log_key=key)
    file, pdf = tmp_path / "receipt.pdf", render_receipt_pdf(proof, "en")

    def said(data):
        file.write_bytes(data)
        found = app.test_cli_runner().invoke(cli.group, ["verify-receipt", str(file)])
        return found.exit_code, found.output

    status, words = said(pdf)
    assert status == 0, words
    assert "  Answer: Approved with a reservation\n" in words
    assert words.count("\n  ok  ") == 5
    for bad in (pdf + b"x", pdf[:5], pdf[: len(pdf) // 2], pdf.replace(b"/Page", b"/Pagf")):
        status, words = said(bad)
        assert status == 1
        assert words.startswith("This file does not prove")


def test_an_answer_that_staff_recorded_is_not_said_to_be_proved_by_the_company():
    proved = {"factors": [{"kind": "password", "at": "2026-11-21T09:00:00.000000Z"}]}
    evidence = {"authority": "Campaign manager", "signed_in_with": proved["factors"], "proof": proved}
    own, heard = {"evidence": evidence}, {"said_by": {"name": "Naoko", "office": "General Counsel"}}
    assert next(value for _, value in describe_receipt_authority({"act": own}, "en")) == "Campaign manager"
    assert len(describe_receipt_authority({"act": own}, "en")) == 3
    told = describe_receipt_authority({"act": {**own, "recorded": heard}}, "en")
    assert [value for _, value in told] == ["General Counsel"]
