"""``open_table`` returns the same cells from every supported file format."""

import csv
import io
import zipfile
from xml.sax.saxutils import escape

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from portal.table_imports.spreadsheets.encodings import decode_text
from portal.table_imports.spreadsheets.reader import open_table
from portal.table_imports.spreadsheets.sandbox.protocol import ROWS_PER_BLOCK, choose_sheet
from portal.table_imports.spreadsheets.sandbox.safe_zip import (
    WorkbookRejectedError,
    read_zip_parts,
    repack_zip,
)
from portal.table_imports.spreadsheets.sandbox.sheet_bounds import SheetExtent
from portal.table_imports.spreadsheets.table import ReadOptions
from tests.support.workbooks import (
    build_ods,
    build_raw_xlsx,
    build_xlsx,
    ods_sheet,
    xlsx_cell,
    xlsx_rows,
    xlsx_sheet,
)

TEXT = st.text(st.characters(blacklist_categories=["C", "Z"]), min_size=1, max_size=9)
CELL = TEXT | st.just("") | st.builds("{} {}".format, TEXT, TEXT)
TABLE = st.integers(1, 5).flatmap(
    lambda width: st.lists(st.lists(CELL, min_size=width, max_size=width), min_size=1, max_size=6)
)


def cells(table):
    return [list(row) for row in table.grid.rows(0, len(table.grid.lines))]


def trim_rows(rows):
    """Return the non-empty rows without trailing empty columns."""
    nonempty = [row for row in rows if any(row)]
    width = max((n + 1 for row in nonempty for n, text in enumerate(row) if text), default=0)
    return [row[:width] for row in nonempty]


@pytest.mark.variation
@given(TABLE.filter(trim_rows))
def test_csv_cells_round_trip(rows):
    out = io.StringIO(newline="")
    csv.writer(out, quoting=csv.QUOTE_ALL).writerows(rows)
    table = open_table(out.getvalue().encode("utf-8-sig"), ReadOptions(separator=","), max_rows=9)
    assert [row[: len(trim_rows(rows)[0])] for row in cells(table)] == trim_rows(rows)
    assert list(table.grid.lines) == [n for n, row in enumerate(rows, start=1) if any(row)]


@pytest.mark.integration
@settings(max_examples=12)
@given(TABLE.filter(trim_rows))
def test_xlsx_and_ods_cells_round_trip(rows):
    escaped = [[escape(text) for text in row] for row in rows]
    for data in (build_raw_xlsx(xlsx_rows(*escaped)), build_ods(ods_sheet(*escaped))):
        table = open_table(data, max_rows=9)
        assert [row[: len(trim_rows(rows)[0])] for row in cells(table)] == trim_rows(rows)
        assert list(table.grid.lines) == [n for n, row in enumerate(rows, start=1) if any(row)]


@pytest.mark.variation
@given(st.text(st.characters(blacklist_categories=["C"]), max_size=80))
def test_utf8_text_is_detected_and_decoded_unchanged(text):
    decoded = decode_text(text.encode())
    assert (decoded.text, decoded.encoding) == (text, "utf-8")


@pytest.mark.variation
def test_merged_cell_is_filled_across_row_block_boundary():
    body = xlsx_rows(*[[f"t{n}", ""] for n in range(ROWS_PER_BLOCK + 20)]).replace(
        f'<c r="B{ROWS_PER_BLOCK - 9}" t="inlineStr"><is><t></t></is></c>',
        xlsx_cell(f"B{ROWS_PER_BLOCK - 9}", "tv"),
    )
    merged = f'<mergeCells><mergeCell ref="B{ROWS_PER_BLOCK - 9}:B{ROWS_PER_BLOCK + 10}"/></mergeCells></worksheet>'
    table = open_table(
        build_raw_xlsx(sheet_xml=xlsx_sheet(body).replace("</worksheet>", merged)), max_rows=9_999
    )
    assert table.grid.columns[0] == [f"t{n}" for n in range(ROWS_PER_BLOCK + 20)]
    assert [
        n for n, text in zip(table.grid.lines, table.grid.columns[1], strict=True) if text == "tv"
    ] == list(range(ROWS_PER_BLOCK - 9, ROWS_PER_BLOCK + 11))


@pytest.mark.variation
def test_escaped_nul_in_cell_cannot_shift_other_cells():
    body = '<row r="1"><c r="A1" t="str"><v>a_x0000_b</v></c></row><row r="2"><c r="A2" t="str"><v>c</v></c></row>'
    assert cells(open_table(build_raw_xlsx(body), max_rows=9)) == [["a\ufffdb"], ["c"]]


@pytest.mark.parametrize(
    ("widths", "chosen"), [([1, 2, 5], 2), ([1, 2, 2], 1), ([1, 1], 0), ([3, 9], 0), ([2, 1], 0)]
)
def test_first_sheet_wide_enough_for_a_table_is_chosen(widths, chosen):
    assert choose_sheet([(str(n), width) for n, width in enumerate(widths)], "") == chosen


@pytest.mark.variation
def test_only_visible_nonempty_sheets_are_listed_in_order():
    data = build_xlsx([["a"]], [["Title", "Year"], ["A", 1]], [], [["x", "y", "z"]], hidden=(3,))
    table = open_table(data, max_rows=9)
    assert (table.read_options.sheet, table.sheets) == ("Sheet2", ("Sheet1", "Sheet2"))


@pytest.mark.variation
@given(st.lists(st.tuples(st.integers(1, 99_999), st.integers(1, 256)), min_size=1, max_size=20))
def test_quick_and_thorough_scans_find_same_sheet_extent(places):
    text = b"".join(
        b'<c r="%s%d"><v>1</v></c>' % (column_letters(column).encode(), row) for row, column in places
    )
    quick, thorough = SheetExtent(), SheetExtent(closely=True)
    for extent in (quick, thorough):
        extent.scan_chunk(text)
        assert (extent.rows, extent.columns) == (max(r for r, _ in places), max(c for _, c in places))
        assert (extent.cells, extent.counted) == (len(places), False)


def column_letters(number):
    return (column_letters((number - 1) // 26) if number > 26 else "") + chr(65 + (number - 1) % 26)


def test_repacked_zip_is_valid_and_has_same_parts():
    parts = read_zip_parts(build_raw_xlsx())
    with zipfile.ZipFile(io.BytesIO(repack_zip(parts))) as archive:
        assert archive.testzip() is None
        assert sorted(archive.namelist()) == sorted(parts)


def test_zip_part_exceeding_declared_size_is_rejected_early():
    parts = read_zip_parts(build_raw_xlsx("<row/>" * 100_000))
    part = parts["xl/worksheets/sheet1.xml"]
    understated = type(part)(part.method, 1_000, part.crc, part.packed)
    sizes = []
    with pytest.raises(WorkbookRejectedError):
        sizes.extend(map(len, understated.iter_chunks()))
    assert sum(sizes) <= 1_000
