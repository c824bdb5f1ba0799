"""Sweep text and table lengths across a page boundary: no page is nearly empty, and no heading is stranded."""

import pytest

from portal.lib.pdf.canvas import get_sans_family
from portal.lib.pdf.page_balance import MIN_PAGE_CONTENT, OptionalPageBreak, paginate_balanced
from portal.lib.pdf.pagination import PageBreak, paginate_blocks
from portal.lib.pdf.tables import PdfColumn, PdfTableStyle, TableBlock
from tests.support.pdf.canvas import FRAME, Lines


def make_text(lines):
    paragraphs = [Lines(4, 15.0, after=6.5) for _ in range(lines // 4)]
    return [
        *paragraphs,
        *([Lines(lines % 4, 15.0, after=6.5)] if lines % 4 else []),
        Lines(1, 12.0, before=10),
    ]


def make_table(rows):
    font = get_sans_family("en")
    return TableBlock([PdfColumn("Title", 200)], [["Work"]] * rows, PdfTableStyle(font, font))


def make_heading():
    return Lines(1, 20.0, before=11, after=4, keep=True)


SHAPES = {
    "text and a note": make_text,
    "one paragraph": lambda n: [Lines(n, 15.0)],
    "table": lambda n: [make_heading(), make_table(n)],
    "short table after text": lambda n: [*make_text(n), make_heading(), make_table(4)],
    "long kept paragraph": lambda n: [make_heading(), Lines(n, 15.0, keep=True), Lines(1, 15.0)],
}


def measure_content(page):
    return sum(sum(item.block.measure(FRAME.width)[item.start : item.end]) for item in page)


@pytest.mark.parametrize("shape", SHAPES)
def test_no_content_length_leaves_a_page_nearly_empty(shape):
    for length in range(20, 90):
        blocks = SHAPES[shape](length)
        pages = paginate_balanced([*blocks, PageBreak(), Lines(10)], FRAME)
        assert min(map(measure_content, pages)) >= MIN_PAGE_CONTENT - 20, length  # Less a repeated header.
        for page in pages:
            last = page[-1]
            assert not (last.block.keep and last.block.count == 1), length
            assert last.top - measure_content([last]) >= FRAME.bottom - 0.1, length
        for block in blocks:
            pieces = [range(item.start, item.end) for page in pages for item in page if item.block is block]
            assert [n for piece in pieces for n in piece] == list(range(len(block.measure(FRAME.width))))
            assert len(pieces) == 1 or min(map(len, pieces)) >= 2, length


def test_one_line_too_many_is_pulled_back_onto_the_page():
    assert len(paginate_blocks(make_text(33), FRAME)) == 2
    assert len(paginate_balanced(make_text(33), FRAME)) == 1


@pytest.mark.parametrize(
    ("first", "second", "starts"),
    [(20, 20, [2]), (40, 20, [1, 1]), (20, 70, [1, 1, 1]), (54, 3, [1, 2])],
    ids=["fits", "does not fit", "longer than a page", "too short for a page"],
)
def test_optional_page_break_depends_on_whether_next_part_fits(first, second, starts):
    pages = paginate_balanced([Lines(first), OptionalPageBreak(), Lines(second)], FRAME)
    assert [len(page) for page in pages] == starts
