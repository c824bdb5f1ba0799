"""What receipt layout 5 prints for each kind of answer and document."""

import pytest

from portal.signoffs.receipts.layouts import v5
from portal.signoffs.receipts.pdf_verification import SPECIMENS
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

pytestmark = pytest.mark.integration


@pytest.fixture
def proof():
    stored = SPECIMENS.read()
    return stored["document"] | stored["layouts"]["5"]["changes"]


def read(proof, language="en"):
    return strip_whitespace(extract_pdf_text(v5.render_pdf(proof, language), "-raw"))


def test_receipt_names_the_recipients_in_the_words_of_its_page(proof):
    text = read(proof)
    for phrase in (
        "Answer Signed Date 27 Dec 2026, 05:55 UTC",
        "Supplement to FCA-2026-001, dated 1 December 2026",
        "Recipient Harbour Commission Additional recipients River Board Copies to Port Office; Jo Bell",
        "Basis of authority Director",
        "Name disclosure: Public",
        "1. Publish a report. Deadline: 19 February 2027",
    ):
        assert strip_whitespace(phrase) in text
    assert "2027-02-19" not in text


def test_statement_has_no_recipient(proof):
    proof["receipt"]["frame"]["addressee"]["names"] = {}
    text = read(proof)
    assert "StatementUseofour" in text
    assert [label for label in ("Recipient", "Copiesto", "RiverBoard") if label in text] == []


def test_recorded_answer_is_dated_when_the_company_gave_it(proof):
    staff = {"person": {"name": "Aoi Kumono"}}
    proof["receipt"]["act"]["recorded"] = {
        "channel": "telephone",
        "said_by": {"name": "Naoko Ito", "office": "Counsel"},
        "said_at": "2026-12-24T01:00:00Z",
        "entered": staff,
        "confirmed": staff,
    }
    text = read(proof)
    assert strip_whitespace("Date 24 Dec 2026, 01:00 UTC Answered by Naoko Ito") in text
    assert strip_whitespace("By telephone Recorded by staff Aoi Kumono (27 Dec 2026, 05:55 UTC)") in text


def test_pages_are_the_same_for_both_shapes_of_exhibit(proof):
    text = read(proof, "ja")
    (exhibit,) = proof["receipt"]["frame"]["exhibits"]
    assert set(exhibit) == {"number", "digest"}
    exhibit |= {"sha256": exhibit["digest"], "captured_at": "2026-12-26T05:48:01Z"}
    assert read(proof, "ja") == text
