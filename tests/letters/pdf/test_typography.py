"""Layout 7's running legend, columns of signatories, numbered language clause and page ends."""

import random
import re

import pytest

from portal.letters.pdf.letter import render_text_pdf
from portal.letters.pdf.page_template import FRAME, SIZE, LayoutContext
from portal.letters.pdf.parts.body import layout_signed_text
from portal.letters.pdf.parts.signature import layout_signature_block
from portal.lib.pdf.canvas import BLACK, PdfCanvas
from portal.lib.pdf.pagination import TextBlock
from tests.support.letters.form_records import RECORD, make_record, read_pages
from tests.support.pdf.examples import make_projection


def list_text_blocks(record, language="en"):
    blocks = layout_signed_text(LayoutContext(record), language)
    return [block for block in blocks if isinstance(block, TextBlock)]


@pytest.mark.integration
@pytest.mark.parametrize("layout", [6, 7])
def test_legend_is_repeated_without_its_footnote_from_layout_7(layout):
    text = "*In confidence*^[Rule 9.] {.legend}\n\n会員各位 {.legend}\n\nText.\n\n## Survey {.appendix}"
    first, *rest = filter(None, read_pages(make_record(text=text + "\n\nFigures." * 40, layout=layout)))
    assert first.count("Inconfidence") == 1
    assert {"Inconfidence" in page for page in rest} == {layout == 7}
    assert not re.search("Rule9|各位", "".join(rest))


@pytest.mark.parametrize(
    ("language", "layout", "numbered", "labels"),
    [
        ("en", 7, True, ["2.", "2.1"]),
        ("ja", 7, True, ["第2", "1"]),
        ("en", 7, False, ["", ""]),
        ("en", 6, True, ["", ""]),
    ],
)
def test_language_clause_continues_the_numbering(language, layout, numbered, labels):
    options = {"layout": layout, "languages": ["en", "ja"], "presentation": {"numbered": numbered}}
    blocks = list_text_blocks(make_record(language, "## Facts\n\nText.", **options), language)
    start = next(index for index, block in enumerate(blocks) if block.text in {"Language", "言語"})
    assert [block.label for block in blocks[start : start + 2]] == labels


@pytest.mark.parametrize("layout", [6, 7])
def test_delivery_line_is_in_body_type_from_layout_7(layout):
    blocks = list_text_blocks(make_record(layout=layout, delivery={"en": "By hand"}))
    [line] = [block for block in blocks if block.text == "By hand"]
    assert ((line.size, line.colour) == (SIZE, BLACK)) == (layout == 7)


@pytest.mark.parametrize("layout", [6, 7])
def test_page_may_end_between_joint_issuers_from_layout_7(layout):
    named = [member | {"issuer": True} for member in RECORD["signatories"]["named"][:2]]
    letter = LayoutContext(make_record(layout=layout, signatories={"total": 2, "named": named}))
    assert [row.keep for row in layout_signature_block(letter, "en")] == [layout == 6, False]


def test_uneven_entries_run_down_the_columns_of_each_page_within_the_margins(monkeypatch):
    lengths = random.Random(1).choices([0, 0, 0, 12], k=75)
    # Neighbours of equal height take less space side by side than they do in columns.
    names = [f"Studio {number}" + " Studio" * lengths[number // 2] for number in range(149)]
    record = make_projection(languages=("en",), members=[(name, name, "film") for name in names])
    pages = [[]]
    monkeypatch.setattr(PdfCanvas, "draw_text", lambda _, x, y, text, *a, **k: pages[-1].append((x, y, text)))
    next_page = PdfCanvas.next_page
    monkeypatch.setattr(PdfCanvas, "next_page", lambda canvas: (pages.append([]), next_page(canvas)))
    render_text_pdf(make_record(layout=7, signatories=record["signatories"]))
    lines = [sorted((x, -y, text) for x, y, text in page if text.startswith("Studio")) for page in pages]
    assert sum(map(bool, lines)) > 2
    assert " ".join(text for page in lines for _, _, text in page) == " ".join(names)
    assert min(-y for page in lines for _, y, _ in page) >= FRAME.bottom
