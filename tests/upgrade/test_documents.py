"""Documents printed by an earlier release still verify, whatever happens to translations and CLDR data."""

import gettext
import json
import lzma
import re
import zipfile
import zlib
from datetime import UTC, datetime

import pytest
from babel import Locale

from portal import db
from portal.core.actor import system_actor
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record import images
from portal.letters.service import get_full_record
from portal.letters.verification.pdf_reader import SealedPdf
from portal.signoffs.receipts import pdf
from portal.signoffs.receipts.pdf import ReceiptLayout, render_receipt_pdf
from portal.signoffs.receipts.pdf_verification import verify_receipt_pdf
from tests.support import cli
from tests.support.pdf.poppler import extract_pdf_pages, extract_pdf_text, strip_whitespace
from tests.upgrade.documents import read_receipt
from tests.upgrade.steps import BASELINES, run_command

RECEIPT_KINDS = {
    "cbf6230": ("approve", "reservation", "abstain", "decline", "withdraw", "recorded"),
    "8d64eb5a": ("approve", "abstain", "unnamed"),
    "0b8a28bf": ("approve", "abstain", "supporter"),
    "eaa2cad4": ("approve", "unnamed", "supporter"),
    "31af2408": ("approve", "unnamed", "supporter"),
    "89b999c1": ("approve", "unnamed", "supporter"),
    "6f0a8feb": ("approve", "unnamed", "supporter"),
    "71ec6a8c": ("approve", "unnamed", "supporter", "recorded"),
    "581f2aac": ("approve", "abstain", "unnamed", "supporter"),
    "b9495e4d": ("abstain", "unnamed", "supporter", "shortened"),
    "aadad93d": ("approve", "unnamed", "supporter"),
    "0e5ccd6e": ("approve", "abstain", "unnamed"),
    "5f68b2dd": ("approve", "abstain", "addressee"),
}


class PrefixCatalogue(gettext.NullTranslations):
    """Translate every message by prefixing it with the language tag."""

    def __init__(self, language):
        super().__init__()
        self.language = language

    def gettext(self, message):
        return f"{self.language}·{message}"

    def ngettext(self, msgid1, msgid2, n):
        return self.gettext(super().ngettext(msgid1, msgid2, n))


@pytest.fixture
def garbled_wording(monkeypatch):
    """Change every message in every language, English included, and make all CLDR data unusable."""
    monkeypatch.setattr("portal.core.i18n.messages.load_catalogue", PrefixCatalogue)
    monkeypatch.setattr(Locale, "_data", property(lambda _locale: pytest.fail("CLDR data was read")))


def test_every_release_has_a_baseline_with_receipts():
    assert (
        {path.name for path in BASELINES}
        == set(RECEIPT_KINDS)
        >= {
            "cbf6230",
            "8d64eb5a",
            "0b8a28bf",
            "eaa2cad4",
            "31af2408",
            "89b999c1",
            "6f0a8feb",
            "71ec6a8c",
            "581f2aac",
            "b9495e4d",
            "aadad93d",
            "0e5ccd6e",
            "5f68b2dd",
        }
    )


def test_baseline_is_small_and_has_no_local_paths(baseline):
    files = list(baseline.folder.iterdir())
    assert sum(path.stat().st_size for path in files) < 2_000_000
    snapshot = lzma.decompress((baseline.folder / "snapshot.tar.xz").read_bytes())
    with zipfile.ZipFile(baseline.folder / "backup.rensho") as archive:
        backup = b"".join(map(archive.read, archive.namelist()))
    for fragment in (b"/root/", b"/home/", b"/tmp/", b"/Users/", b"/baselines/"):
        assert fragment not in snapshot + backup


@pytest.mark.usefixtures("garbled_wording", "cached_receipts")
@pytest.mark.parametrize(
    ("baseline", "kind"),
    [(release, kind) for release, kinds in RECEIPT_KINDS.items() for kind in kinds],
    indirect=["baseline"],
)
def test_stored_receipt_verifies_after_translations_change(baseline, kind):
    for name in (f"{kind}.en.pdf", f"{kind}.ja.pdf"):
        assert verify_receipt_pdf(*read_receipt(baseline, name)).is_valid, name


@pytest.mark.integration
@pytest.mark.parametrize("baseline", ["8d64eb5a"], indirect=True)
def test_receipt_verifies_if_zlib_output_differs(baseline, tmp_path, monkeypatch):
    data, proof, vkey = read_receipt(baseline, "abstain.en.pdf")
    assert verify_receipt_pdf(data + b"\n", proof, vkey).finished
    compress = zlib.compress
    monkeypatch.setattr(zlib, "compress", lambda data, *_: compress(data, 1))
    key_path, pdf_path = (
        baseline.snapshot / "downloads" / "log.vkey",
        baseline.snapshot / "receipts" / "abstain.en.pdf",
    )
    result = cli.run_command(tmp_path, "verify-receipt", "--key", key_path, pdf_path)
    assert (result.returncode, result.stdout.count("  ok ")) == (0, 5)
    forged = verify_receipt_pdf(data, {**proof, "text": {}}, vkey)
    assert (forged.is_valid, forged.finished) == (False, True)


def test_receipt_verifies_without_its_ui_language(baseline, monkeypatch):
    monkeypatch.setattr("portal.signoffs.receipts.pdf_verification.LANGUAGES", ("en",))
    assert verify_receipt_pdf(*read_receipt(baseline, "abstain.ja.pdf")).is_valid


@pytest.mark.integration
@pytest.mark.parametrize("baseline", ["cbf6230"], indirect=True)
def test_unversioned_receipt_in_a_third_language_needs_the_operators_catalogue(baseline, monkeypatch):
    receipt = read_receipt(baseline, "third-language.pdf")
    assert not verify_receipt_pdf(*receipt).is_valid
    monkeypatch.setattr("portal.core.i18n.messages.load_catalogue", PrefixCatalogue)
    monkeypatch.setattr("portal.signoffs.receipts.pdf_verification.LANGUAGES", ("en", "de", "ja"))
    assert verify_receipt_pdf(*receipt).is_valid


@pytest.mark.usefixtures("garbled_wording")
@pytest.mark.parametrize(("requested", "printed"), [("de", "en"), ("ja-JP", "ja")])
def test_new_receipts_use_only_languages_with_frozen_wording(baseline, requested, printed):
    _, proof, _ = read_receipt(baseline, "abstain.en.pdf")
    assert render_receipt_pdf(proof, requested) == render_receipt_pdf(proof, printed)


def test_a_new_layout_prints_new_receipts_and_old_ones_still_verify(baseline, monkeypatch):
    old_pdf, proof, vkey = read_receipt(baseline, "abstain.en.pdf")
    layout = ReceiptLayout(lambda _proof, language: f"new layout in {language}".encode(), ("en", "de"))
    monkeypatch.setitem(pdf.LAYOUTS, max(pdf.LAYOUTS) + 1, layout)
    assert render_receipt_pdf(proof, "de") == b"new layout in de"
    assert verify_receipt_pdf(b"new layout in de", proof, vkey).is_valid
    assert verify_receipt_pdf(old_pdf, proof, vkey).is_valid


@pytest.mark.usefixtures("garbled_wording")
@pytest.mark.parametrize("edition", ["public", "addressee"])
def test_stored_letter_renders_identically_after_translations_change(baseline, edition):
    pdf = SealedPdf((baseline.snapshot / "downloads" / f"letter.{edition}.pdf").read_bytes())
    files = pdf.embedded_files()
    record = json.loads(files[f"record.{edition}.json"])
    pictures = pdf.read_images(frozenset(picture["drawn"] for picture in images.iter_image_refs(record)))
    assert pdf.differs_from(render_letter_pdf(record, files[f"schedule.{edition}.csv"], pictures)) is None


@pytest.mark.integration
def test_certificate_of_a_stored_record_has_every_answer_on_three_pages(upgraded_app, baseline):
    record = db.read(get_full_record, system_actor(datetime.now(UTC)), baseline.manifest["issue"])
    pictures = images.load_record_images(record, upgraded_app.extensions["rensho-installation"].files.get)
    pdf = render_certificate_pdf(record, pictures, language="en")
    assert len(extract_pdf_pages(pdf)) <= 3
    text = strip_whitespace(extract_pdf_text(pdf, "-raw"))
    answers = record["counted"]["answers"].values()
    facts = [
        *(name for signatory in record["signatories"]["named"] for name in signatory["names"].values()),
        *(name for names in record["others"].values() for name in names.values()),
        *(item["digest"] for item in (*answers, *record["countersignatures"])),
        *(
            re.split(r"\d+ \w+ \d{4}, ", value)[0]  # The certificate converts times.
            for item in answers
            for name, value in item["evidence"]
            if name.isascii() and name != "Answer"
        ),
        "Answer: Signed",
        "Signing closed",
    ]
    assert [fact for fact in facts if strip_whitespace(fact) not in text] == []


def test_stored_letter_and_receipt_verify_offline_in_an_empty_installation(open_app, baseline):
    app, downloads = open_app(), baseline.snapshot / "downloads"
    key = ("--key", downloads / "log.vkey")
    evidence = ("--cert", downloads / "seal.pem", "--proof", downloads / "letter.tlog-proof")
    output = run_command(app, "verify", "--offline", *key, *evidence, downloads / "letter.addressee.pdf")
    assert baseline.manifest["reference"] in output
    output = run_command(app, "verify-receipt", *key, baseline.snapshot / "receipts" / "approve.ja.pdf")
    assert "Aoba Animation Inc." in output
