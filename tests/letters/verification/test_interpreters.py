"""Documents render alike on every Python, and verify whichever Python and zlib printed them."""

import builtins
import hashlib
import json
import random
import re
import sys
import tarfile
import unicodedata
import zlib
from functools import cache

import pytest

from portal.config.settings import ROOT
from portal.core.digest import digest_bytes
from portal.letters.record.schedule import read_schedule
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.pdf_reader import PAGES_DIFFER, SealedPdf
from portal.letters.verification.specimens import SPECIMENS as LETTERS
from portal.letters.verification.verdict import StepName
from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.compression import is_same_document
from portal.lib.pdf.interpreters import LEGACY, emulate, sum_lengths
from portal.lib.pdf.text.font_files import load_face, load_font_catalogue
from portal.lib.pdf.text.unicode_additions import capitalize_first, get_category, get_stand_in
from portal.signoffs.receipts.pdf import PROOF_ATTACHMENT_NAME, render_receipt_pdf
from portal.signoffs.receipts.pdf_verification import SPECIMENS as RECEIPTS
from portal.signoffs.receipts.pdf_verification import verify_receipt_pdf
from tests.letters.forgeries.genuine import render_unsealed
from tests.support.letters.seal_examples import AT, get_test_sealer, make_seal_facts
from tests.support.pdf.examples import make_sample_letter
from tests.support.verification import verify_bytes

compress = zlib.compress


def test_emulated_sum_equals_this_pythons():
    name = max(name for name in LEGACY if name <= f"3.{sys.version_info.minor}")
    choose = random.Random(1).choices
    samples = [choose([12, 17, 0.1, 13.95, 16.4, 700.3], k=count % 12) for count in range(2000)]
    with emulate(LEGACY[name]):
        assert list(map(sum_lengths, samples)) == list(map(sum, samples))


@pytest.mark.parametrize(("name", "total"), [("3.11", 0), ("3.12", 1), ("3.14", 2), ("3.15", 2)])
def test_pythons_add_in_three_ways(name, total):
    with emulate(LEGACY[name]):
        assert sum_lengths([1e16, 1, 1.0, -1e16]) == total


@pytest.mark.parametrize(
    ("specimens", "layout"), [*((LETTERS, layout) for layout in range(3, 8)), (RECEIPTS, 2), (RECEIPTS, 3)]
)
def test_specimen_detects_arithmetic_and_passes_no_float_to_sum(specimens, layout, monkeypatch):
    """This covers the libraries too. Receipt layout 1 is only ever checked together with layout 2."""

    def sum_exactly(values, start=0, add=sum):
        total = add(values, start)
        assert not isinstance(total, float), "Use sum_lengths()."
        return total

    with monkeypatch.context() as patch, emulate(LEGACY["3.15"]):
        patch.setattr(builtins, "sum", sum_exactly)
        assert specimens.compute_digest(layout) != specimens.read()["layouts"][str(layout)]["digest"]


@pytest.mark.parametrize(
    ("name", "digest"),
    [("3.11", "3a68421a0595"), ("3.12", "3f972208f290"), ("3.14", "e7b2cdf9ffff"), ("3.15", "5a6487fdee4b")],
)
def test_emulation_reproduces_what_version_0_3_printed_on_that_python(name, digest):
    with emulate(LEGACY[name]):
        assert RECEIPTS.compute_digest(2).startswith(f"sha256:{digest}")


def test_unicode_properties_that_affect_pages_are_frozen():
    """If a new Python fails this, extend `portal.lib.pdf.text.unicode_additions`."""
    codes = set().union(*(load_face(name).gids for name in load_font_catalogue()))
    properties = [
        (
            get_category(char).replace("Ll", "Lo"),  # U+0295 moved. Only wide letters are told apart.
            unicodedata.east_asian_width(get_stand_in(char)),
            unicodedata.bidirectional(get_stand_in(char)),
            *(char.isalnum(), char.isdecimal(), char.isspace(), char.casefold(), capitalize_first(char)),
        )
        for char in map(chr, sorted(codes))
    ]
    marks = [code for code in range(0x20000) if get_category(chr(code))[0] == "M"]
    assert hashlib.sha256(json.dumps([properties, marks]).encode()).hexdigest()[:16] == "2368a23c0e4946eb"


def add_to_pages(monkeypatch):
    """Draw a line that the embedded file does not account for."""
    put = PdfCanvas.put
    monkeypatch.setattr(PdfCanvas, "put", lambda self, operators: put(self, f"{operators} 0 0 m 99 99 l S"))


@pytest.mark.integration
@pytest.mark.parametrize("outcome", ["passed", "failed"])
def test_letter_from_another_python_and_zlib_matches_unless_altered(outcome, monkeypatch):
    record, schedule = make_sample_letter()
    record |= {"layout": 3, "seal": make_seal_facts(timestamped=False)}
    record["schedule"] |= {"digest": digest_bytes(schedule), "rows": len(read_schedule(schedule))}
    with monkeypatch.context() as patch, emulate(LEGACY["3.12"]):
        patch.setattr(zlib, "compress", lambda data: compress(data, 1))
        if outcome == "failed":
            add_to_pages(patch)
        unsealed = render_unsealed(record, schedule)
    assert not is_same_document(unsealed, render_unsealed(record, schedule))
    sealer = get_test_sealer()
    pdf = seal_pdf(unsealed, sealer, reason="Issued", at=AT)
    verdict = verify_bytes(pdf, certificate_pem=sealer.pem(), log_vkey=None, proof_text=None)
    step = verdict.step(StepName.record)
    assert (step.outcome, step.message == PAGES_DIFFER) == (outcome, outcome == "failed"), step.message


@cache
def read_receipt():
    """Return a receipt that version 0.2 printed on Python 3.11, and its proof."""
    with tarfile.open(ROOT / "tests/upgrade/baselines/8d64eb5a/snapshot.tar.xz") as archive:
        pdf = archive.extractfile(
            next(file for file in archive if file.name.endswith("approve.en.pdf"))
        ).read()
    return pdf, json.loads(SealedPdf(pdf).embedded_files()[PROOF_ATTACHMENT_NAME])


@pytest.mark.integration
@pytest.mark.parametrize("is_genuine", [True, False])
def test_receipt_from_another_python_and_zlib_verifies_unless_altered(is_genuine, monkeypatch):
    original, proof = read_receipt()
    with monkeypatch.context() as patch, emulate(LEGACY["3.12"]):
        patch.setattr(zlib, "compress", lambda data: compress(data, 1))
        if not is_genuine:
            add_to_pages(patch)
        pdf = render_receipt_pdf(proof, "en")
    assert not is_same_document(pdf, original)
    result = verify_receipt_pdf(pdf, proof, proof["vkey"])
    assert (result.is_valid, result.finished) == (is_genuine, True)


@pytest.mark.integration
def test_receipt_is_not_checked_if_this_installation_draws_differently(monkeypatch):
    pdf, proof = read_receipt()
    add_to_pages(monkeypatch)
    lines = verify_receipt_pdf(pdf, proof, proof["vkey"]).lines("en")
    assert "could not be checked" in next(lines)


@pytest.mark.parametrize(
    ("pattern", "replacement"),
    [
        (rb"%%EOF\n", rb"\g<0>\n"),
        (rb"(\d{10} 00000 n \n)(\d{10} 00000 n \n)", rb"\2\1"),
        (rb"startxref\n", rb"\g<0>1"),
        (rb"/Root \d+", b"/Root 1"),
        (rb"/Length \d", b"/Length 0"),
        (rb"/Length1 \d", b"/Length1 0"),
        (rb"/MediaBox \[ 0", b"/MediaBox [ 9"),
        (rb"stream\nx\x9c", b"stream\nxx"),
    ],
)
def test_changed_structure_is_not_taken_for_compression(pattern, replacement):
    pdf, _ = read_receipt()
    assert not is_same_document(re.sub(pattern, replacement, pdf, count=1), pdf)


@pytest.mark.parametrize(
    ("deflate", "is_same"),
    [
        (lambda data: compress(data, 9), True),
        (lambda data: compress(data) + b"hidden", False),
        (lambda data: compress(data)[:-4], False),
        (lambda data: compress(data, wbits=9), False),
        (lambda data: compress(data, 0), False),
    ],
    ids=["level", "trailing data", "truncated", "small window", "exposed object"],
)
def test_stream_may_hold_only_its_compressed_content(deflate, is_same, monkeypatch):
    proof = read_receipt()[1] | {"opening": "5 0 obj"}
    rendered = render_receipt_pdf(proof, "en")
    monkeypatch.setattr(zlib, "compress", deflate)
    assert is_same_document(render_receipt_pdf(proof, "en"), rendered) is is_same
