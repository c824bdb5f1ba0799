"""Layout 11 prints several recipients alike and marks confidential names in the schedule."""

import pytest

from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.opening import list_addressee_lines
from tests.support.letters.form_records import make_record, read_pages
from tests.support.pdf.examples import make_sample_letter
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

ADDRESSEE = {
    "names": {"en": "Canal Authority"},
    "address": {"en": ["7 Lock Street"]},
    "recipients": ["River Board, 2 Weir Road", "Port Office"],
    "recipient_lines": [["River Board", "2 Weir Road"], ["Port Office", "9 Old Quay"]],
}


def test_recipients_are_printed_alike_and_unmatched_lines_are_ignored():
    lines = list_addressee_lines(LayoutContext(make_record(addressee=ADDRESSEE)), "en")
    expected = ["Canal Authority", "7 Lock Street", "", "River Board", "2 Weir Road", "", "Port Office"]
    assert lines == [(line, False) for line in expected]


def test_layout_10_ignores_the_line_breaks():
    lines = list_addressee_lines(LayoutContext(make_record(addressee=ADDRESSEE, layout=10)), "en")
    assert lines[-2:] == [(line, True) for line in ADDRESSEE["recipients"]]


@pytest.mark.integration
def test_long_address_block_continues_on_the_next_page():
    addressee = ADDRESSEE | {"recipients": ["River Board, 2 Weir Road"] * 20}
    assert "".join(read_pages(make_record(addressee=addressee))).count("RiverBoard2WeirRoad") == 20


@pytest.mark.parametrize(("count", "has_addresses"), [(1, True), (10, False)])
@pytest.mark.integration
def test_supplement_omits_all_addresses_or_none(count, has_addresses):
    record = make_record(
        addressee=ADDRESSEE | {"recipients": ["River Board, 2 Weir Road"] * count},
        supplements={"reference": "FCA-2026-0000", "date": "2026-11-01", "before": 3, "withdrawn": 0},
        schedule=None,
        exhibits=[],
    )
    record["signatories"] = record["signatories"] | {"named": record["signatories"]["named"][:1]}
    text = extract_pdf_text(render_letter_pdf(record, b""))
    assert text.count("River Board") == count
    assert ("Lock Street" in text) is ("Weir Road" in text) is has_addresses


@pytest.mark.parametrize("layout", [10, 11])
@pytest.mark.integration
def test_schedule_marks_only_confidential_names(layout):
    record, schedule = make_sample_letter(languages=("en", "ja"), each=1)
    public, private, *_ = record["signatories"]["named"]
    public["consent"], private["consent"] = "public", "addressee"
    text = extract_pdf_text(render_letter_pdf(record | {"layout": layout, "confidential": True}, schedule))
    annex = strip_whitespace(text.partition("This schedule lists")[2])
    assert ("namesmarked*arenotpublic" in annex) is (layout == 11)
    for member, is_marked in ((public, False), (private, layout == 11)):
        for name in map(strip_whitespace, member["names"].values()):
            assert name in annex
            assert (f"{name}*" in annex) is is_marked
