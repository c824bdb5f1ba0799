"""Long PDF tables: repeated headers, group headings and page breaks."""

from datetime import UTC, datetime

import pytest

from portal.lib.pdf.canvas import PdfCanvas, get_sans_family, get_serif_family
from portal.lib.pdf.metadata import PdfMetadata
from portal.lib.pdf.pagination import PageFrame, draw_pages, paginate_blocks
from portal.lib.pdf.tables import GroupHeading, LocalizedCell, PdfColumn, PdfTableStyle, TableBlock
from portal.lib.pdf.text.characters import MissingGlyphError
from tests.support.call_counts import count_calls
from tests.support.pdf.poppler import check_with_qpdf, extract_pdf_pages, strip_whitespace

FRAME = PageFrame(left=70, right=520, bottom=80, top=760, first_top=700)


def table(rows, tagged="cells"):
    style = PdfTableStyle(
        get_sans_family("ja"), get_serif_family("ja", bold=True), tagged=tagged, continued="(continued)"
    )
    columns = [PdfColumn("No.", 40, "right"), PdfColumn("Title", 260), PdfColumn("Owner", 150)]
    return TableBlock(columns, rows, style)


def render_pdf(block):
    canvas = PdfCanvas(PdfMetadata("Table", "Fictional", "en", datetime(2026, 11, 21, tzinfo=UTC)))
    draw_pages(canvas, paginate_blocks([block], FRAME), FRAME, lambda *_: None)
    return canvas.finish()


def make_grouped_rows(groups, group_size):
    rows = []
    for group in range(groups):
        rows.append(GroupHeading(f"会社{group} Company {group}", f"{group_size} works"))
        rows += [
            [
                str(n),
                f"題名その{n}、とても長い題名なので折り返しが要る「第{n}話」まで",
                LocalizedCell("𠮷田", "ja"),
            ]
            for n in range(group_size)
        ]
    return rows


@pytest.mark.integration
@pytest.mark.parametrize("tagged", ["cells", "page"])
def test_long_table_prints_every_row_and_repeats_header(tagged, tmp_path):
    rows = make_grouped_rows(7, 23)
    pdf = render_pdf(table(rows, tagged))
    check_with_qpdf(pdf, tmp_path)
    pages = extract_pdf_pages(pdf, "-layout")
    assert len(pages) > 2
    assert all("Title" in page and "Owner" in page for page in pages)
    text = strip_whitespace("".join(pages))
    for row in rows:
        assert strip_whitespace(row.title if isinstance(row, GroupHeading) else row[1]) in text
    assert text.count("𠮷田") == 7 * 23


def test_group_heading_never_ends_page_and_repeats_on_next():
    for group_size in range(3, 12):
        rows = make_grouped_rows(12, group_size)
        block = table(rows)
        for page in paginate_blocks([block], FRAME):
            item = page[0]
            assert not isinstance(rows[item.end - 1], GroupHeading)
            if item.start and not isinstance(rows[item.start], GroupHeading):
                assert block.again(item.start) > block.again(0)


@pytest.mark.variation
def test_rows_and_repeated_headers_stay_within_frame():
    for group_size in (5, 40, 130):
        block = table(make_grouped_rows(4, group_size))
        for page in paginate_blocks([block], FRAME):
            item = page[0]
            repeated = block.again(item.start)
            assert (repeated > 10) == (item.start > 0)
            used = sum(block.measure(450)[item.start : item.end]) + repeated
            assert item.top - used >= FRAME.bottom - 0.1


@pytest.mark.integration
def test_continued_group_is_labelled_on_later_pages():
    pages = extract_pdf_pages(render_pdf(table(make_grouped_rows(1, 120))), "-layout")
    assert all("(continued)" in page for page in pages[1:])
    assert "(continued)" not in pages[0]


def test_unprintable_cell_raises_missing_glyph_error():
    with pytest.raises(MissingGlyphError) as caught:
        table([["1", "Title 𠀀", "x"]]).measure(450)
    assert caught.value.text == "Title 𠀀"


@pytest.mark.integration
def test_row_with_combining_marks_and_hebrew_is_drawn():
    pdf = render_pdf(table([["1", "Ame\u0301lie et מיכאל", "e"]]))
    assert "מיכאל" in "".join(extract_pdf_pages(pdf)).replace("\u202b", "").replace("\u202c", "")


def test_empty_table_takes_no_space():
    assert table([]).measure(450) == []


@pytest.mark.variation
def test_table_rendering_work_is_linear_in_rows():
    def measure(count):
        rows = [[str(n), f"題名その{n} Title no. {n}", "Fictional Works, Inc."] for n in range(count)]
        with count_calls() as calls:
            render_pdf(table(rows, "page"))
        return calls.total

    measure(100)  # Load the fonts first.
    assert measure(2_000) < 9 * measure(250)
