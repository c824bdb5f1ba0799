"""Layout 5 prints any letter of the document model."""

import pytest
from hypothesis import given

from portal.document.plain_text import parse_source
from tests.drafting.strategies import letter_texts
from tests.support.letters.form_records import LONG_TABLE, render
from tests.support.pdf.poppler import extract_pdf_pages


@pytest.mark.integration
@given(letter_texts())
def test_any_letter_can_be_printed(text):
    assert render(text).startswith(b"%PDF-1.7")


@pytest.mark.integration
def test_a_long_table_repeats_its_header_and_keeps_its_footnotes():
    pdf = render(parse_source(LONG_TABLE))
    pages = [" ".join(page.split()) for page in extract_pdf_pages(pdf, "-layout")]
    for number in range(40):
        (page,) = (page for page in pages if f"Berth {number} Note" in page)
        assert f"Source {number}." in page
        assert "Berth Note" in page
    assert sum(page.count("word") for page in pages) >= 950
    assert b"/ByteRange" not in pdf, "it would look like a signature"
