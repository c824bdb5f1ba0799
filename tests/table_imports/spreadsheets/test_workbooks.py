"""Workbook cells are read as displayed, with their layout, in XLSX, ODS and XLS alike."""

import io
import struct
from datetime import date
from pathlib import Path

import pytest
import xlsxwriter

from portal.table_imports.spreadsheets.sandbox.number_formats import compile_format
from portal.table_imports.spreadsheets.table import ReadError
from portal.table_imports.spreadsheets.workbook_reader import read_workbook
from tests.support.workbooks import (
    BOOK,
    build_ods,
    build_raw_xlsx,
    build_xlsx,
    ods_sheet,
    xlsx_cell,
    xlsx_rows,
    xlsx_sheet,
)

pytestmark = pytest.mark.usefixtures("read_workbooks_in_process")

DISPLAYED = [
    (7, '"VOL-"000', "VOL-007"),
    (1020083, "000\\-0000", "102-0083"),
    (42, "00000", "00042"),
    (3, "0.0", "3.0"),
    (1998.1, "0.00", "1998.10"),
    (1.2345, "0.00", "1.2345"),
    (1998, "0.00", "1998"),
    (1998, "#,##0", "1998"),
    (2 / 3, "# ?/?", "2/3"),
    (8.5, "# ?/?", "8 1/2"),
    (0.07, "0%", "7%"),
    (0.125, "0%", "12.5%"),
    (date(2026, 9, 11), "m/d", "9/11"),
    (date(2026, 5, 8), 'm"月"d"日"', "5月8日"),
    (190 / 1440, "h:mm", "3:10"),
    (25 / 24, "[h]:mm", "25:00"),
    (9784088725093, "0.00E+00", "9784088725093"),
]
DATES = [
    (date(1999, 4, 3), "m/d", "1999-04-03"),
    (date(1999, 4, 3), "dd/mm/yy", "1999-04-03"),
    (date(1999, 4, 1), 'yyyy"年"m"月"', "1999-04"),
    (date(1999, 4, 1), "mmm-yy", "1999-04"),
    (date(1999, 1, 1), "yyyy", "1999"),
    (1987, "yyyy-mm-dd", "1987"),
]


def get_rows(table):
    return [list(row) for row in table.grid.rows(0, len(table.grid.lines))]


def get_codes(table):
    return {notice.code for notice in table.notices}


def build_sample():
    out = io.BytesIO()
    with xlsxwriter.Workbook(out, {"in_memory": True}) as book:
        sheet = book.add_worksheet("Layout")
        sheet.merge_range("C2:E2", "Catalogue")
        sheet.write_row("C3", ["Type", "Title", "Site"])
        sheet.merge_range("C4:C5", "film")
        sheet.write_column("D4", ["Salt Road", "Low Water", "Cut Scene", "Late Frost", "=NA()"])
        sheet.write_formula("D8", "=NA()", None, "#N/A")
        sheet.write("D6", "Cut Scene", book.add_format({"font_strikeout": True}))
        sheet.write_url("E4", "https://films.example/Salt?a=1&b=2", string="Home page")
        sheet.set_row(6, options={"hidden": True})
        sheet = book.add_worksheet("Formats")
        sheet.write_row(0, 0, ["Title", "Released"])
        for column, cases in enumerate((DISPLAYED, DATES)):
            for row, (value, code, _) in enumerate(cases, start=1):
                sheet.write(row, column, value, book.add_format({"num_format": code}))
        sheet.set_column(0, 1, 30)
        sheet.activate()
    return out.getvalue()


@pytest.fixture(scope="module", params=["xlsx", "ods", "xls"])
def sample(request):
    """Return the sample. After changing it, save it again with ``soffice --convert-to ods`` and ``xls``."""
    if request.param == "xlsx":
        return build_sample()
    return (Path(__file__).parent / "saved" / f"sample.{request.param}").read_bytes()


def test_merged_struck_hidden_and_linked_cells_are_reported(sample):
    table = read_workbook(sample)
    grid = table.grid
    assert [row[-3:] for row in get_rows(table)[2:]] == [
        ["film", "Salt Road", "Home page"],
        ["film", "Low Water", ""],
        ["", "Cut Scene", ""],
        ["", "Late Frost", ""],
        ["", "#N/A", ""],
    ]
    assert (grid.banners, grid.struck, grid.hidden) == ({2}, {6}, {7})
    assert grid.links == {(4, len(grid.columns) - 1): "https://films.example/Salt?a=1&b=2"}
    assert [sheet.name for sheet in table.summaries] == ["Layout", "Formats"]
    if table.read_options.encoding != "ods":  # LibreOffice saves no view settings when it runs headless.
        assert [sheet.active for sheet in table.summaries] == [False, True]
    assert table.summaries[1].top[0] == ("Title", "Released")
    assert not table.notices


def test_cells_are_read_as_displayed_without_losing_precision(sample):
    table = read_workbook(sample, "Formats")
    titles, dates = table.grid.columns
    assert titles[1:] == [text for _, _, text in DISPLAYED]
    assert dates[1 : len(DATES) + 1] == [text for _, _, text in DATES]
    assert get_codes(table) == {"years-in-date-cells"}


@pytest.mark.parametrize(
    "code",
    ["General", "G/標準", "0", "0_ ", "0_);[Red]\\(0\\)", "@", '"¥"#,##0', "yyyy/m/d", "yyyy/m/d h:mm", ""],
)
def test_default_like_number_formats_are_ignored(code):
    assert compile_format(code) is None


def test_text_struck_out_by_character_formatting_is_reported():
    out = io.BytesIO()
    with xlsxwriter.Workbook(out, {"in_memory": True}) as book:
        sheet, struck = book.add_worksheet(), book.add_format({"font_strikeout": True})
        sheet.write_rich_string("A1", "Salt ", struck, "Raod", " Road")
        sheet.write_rich_string("A2", struck, "Cut ", struck, "Scene")
    assert read_workbook(out.getvalue()).grid.struck == {2}


@pytest.mark.parametrize(
    ("texts", "codes"),
    [
        (["Title", "Thaw", "Ebb"], {"dates-among-text"}),
        (["Until", "perpetual", "perpetual", "perpetual"], set()),
    ],
)
def test_date_cell_among_titles_gets_notice(texts, codes):
    assert get_codes(read_workbook(build_xlsx([[cell] for cell in (*texts, date(1984, 6, 4))]))) == codes


def test_early_dates_in_date_column_are_kept_with_notice():
    out = io.BytesIO()
    with xlsxwriter.Workbook(out, {"in_memory": True, "default_date_format": "yyyy-mm-dd"}) as book:
        book.add_worksheet().write_column(0, 0, [date(1905, 7, 1), date(1914, 4, 20)])
    table = read_workbook(out.getvalue())
    assert (table.grid.columns[0], get_codes(table)) == (["1905-07-01", "1914-04-20"], {"early-dates"})


def test_a_second_workbook_properties_element_does_not_reset_the_epoch():
    book = BOOK.replace("<sheets>", '<workbookPr date1904="1"/><sheets>').replace(
        "</workbook>", '<extLst><ext><x:workbookPr xmlns:x="urn:x"/></ext></extLst></workbook>'
    )
    styles = '<styleSheet><cellXfs><xf numFmtId="0"/><xf numFmtId="14"/></cellXfs></styleSheet>'
    links = (
        '<Relationships><Relationship Id="rId1" Type="x/worksheet" Target="worksheets/sheet1.xml"/>'
        '<Relationship Id="s" Type="x/styles" Target="styles.xml"/></Relationships>'
    )
    extra = {"xl/workbook.xml": book, "xl/styles.xml": styles, "xl/_rels/workbook.xml.rels": links}
    data = build_raw_xlsx('<row r="1"><c r="A1" s="1"><v>36525</v></c></row>', extra=extra)
    assert get_rows(read_workbook(data)) == [["2004-01-01"]]


@pytest.mark.parametrize(
    "formula", ["<f>A1</f>", "<f>A1</f><v></v>", "<f>A1</f><v />", '<f t="shared" si="0"/>']
)
def test_an_uncalculated_formula_affects_only_its_cell(formula):
    body = xlsx_rows(["Title", "Year"]) + f'<row r="2">{xlsx_cell("A2", "Thaw")}<c r="B2">{formula}</c></row>'
    table = read_workbook(build_raw_xlsx(body))
    assert (get_rows(table)[1], get_codes(table)) == (["Thaw", "#CALC!"], {"uncalculated-formulas"})


def test_ods_formulas_and_links_to_other_files_affect_only_their_cells():
    linked = (
        '<table:table-cell table:formula="of:=[\'file:///x.ods\'#$A.A1]" office:value-type="string">'
        "<text:p>Thaw</text:p></table:table-cell>"
    )
    table = read_workbook(build_ods(ods_sheet([linked, '<table:table-cell table:formula="of:=[.A1]"/>'])))
    assert (get_rows(table), get_codes(table)) == ([["Thaw", "#CALC!"]], {"uncalculated-formulas"})


def test_ods_banners_hidden_and_struck_rows_and_active_sheet_are_reported():
    styles = '<style:style style:name="x"><style:text-properties style:text-line-through-style="solid"/></style:style>'
    struck = '<table:table-cell table:style-name="x"><text:p>Thaw</text:p></table:table-cell>'
    banner = '<table:table-cell table:number-columns-spanned="2"><text:p>Films</text:p></table:table-cell>'
    works = ods_sheet([banner], ["Ebb", "1990"], [struck, "1991"], name="R&amp;D").replace(
        "<table:table-row>", '<table:table-row table:visibility="filter">', 1
    )
    settings = (
        '<config:config-item config:name="ActiveTable" config:type="string">R&amp;D</config:config-item>'
    )
    table = read_workbook(
        build_ods(ods_sheet(["Notes"]), works, styles=styles, extra={"settings.xml": settings})
    )
    assert (table.grid.banners, table.grid.hidden, table.grid.struck) == ({1}, {1}, {3})
    assert [(sheet.top[0][0], sheet.active) for sheet in table.summaries] == [
        ("Notes", False),
        ("Films", True),
    ]


def test_zeros_from_formulas_are_reported_but_typed_zeros_are_not():
    body = (
        xlsx_rows(["Title", "English title"])
        + '<row r="2"><c r="A2"><v>0</v></c></row><row r="3"><c r="A3"><f>Z3</f><v>0</v></c></row>'
        + f'<row r="4">{xlsx_cell("A4", "Thaw")}<c r="B4"><f>Z4</f><v>0</v></c></row>'
    )
    table = read_workbook(build_raw_xlsx(body))
    assert get_rows(table)[1:] == [["0", ""], ["Thaw", "0"]]
    assert get_codes(table) == {"formula-zeros", "zeros-among-text"}


@pytest.mark.parametrize(
    "cell", ['<c r="A900000" s="1"/>', '<c r="XFD9" s="1"></c>', '<c s="1" r="IV99999"/>']
)
def test_distant_formatting_and_unused_links_are_ignored(cell):
    extra = {"xl/externalLinks/externalLink1.xml": "<x/>"}
    data = build_raw_xlsx(xlsx_rows(["Title"], ["Thaw"]) + f"<row>{cell}</row>", extra=extra)
    assert get_rows(read_workbook(data)) == [["Title"], ["Thaw"]]


def test_cells_merged_in_every_row_are_not_banners():
    body = xlsx_rows(["Title", "", "Year"], ["Thaw", "", "1990"], ["Ebb"])
    merges = "".join(f'<mergeCell ref="A{line}:B{line}"/>' for line in (1, 2, 3))
    sheet = xlsx_sheet(body).replace("</worksheet>", f"<mergeCells>{merges}</mergeCells></worksheet>")
    assert not read_workbook(build_raw_xlsx(sheet_xml=sheet)).grid.banners


def test_only_links_to_web_and_email_addresses_are_reported():
    cells = "".join(
        f'<c r="{cell}" t="str"><f>HYPERLINK("{target}","Open")</f><v>Open</v></c>'
        for cell, target in (("A1", "https://films.example/1"), ("B1", "file:///list.xlsx"))
    )
    table = read_workbook(build_raw_xlsx(f'<row r="1">{cells}</row>'))
    assert table.grid.links == {(1, 0): "https://films.example/1"}


# --- Legacy workbooks ---

END, FREE = 0xFFFFFFFE, 0xFFFFFFFF


def build_record(kind, content=b""):
    return struct.pack("<2H", kind, len(content)) + content


def build_xls(
    cells=((0, 0, 1917),), *, settings=b"", layout=b"", names=("Workbook",), last_sector=END, sheets=1
):
    """Build an Excel 97 workbook whose sheets all hold these (row, column, number) *cells*."""
    head = build_record(0x809, struct.pack("<2H12x", 0x600, 5)) + settings
    offset = len(head) + 13 * sheets + 4
    stream = head + b"".join(
        build_record(0x85, struct.pack("<L2xBxB", offset, 1, 65 + number)) for number in range(sheets)
    )
    stream += build_record(0x0A) + build_record(0x809, struct.pack("<2H12x", 0x600, 16)) + layout
    stream += b"".join(
        build_record(0x203, struct.pack("<3Hd", row, column, 0, n)) for row, column, n in cells
    )
    stream = (stream + build_record(0x0A)).ljust(4096, b"\0")
    header = bytes.fromhex("d0cf11e0a1b11ae1") + struct.pack(
        "<16x5H6x9L109L", 62, 3, 0xFFFE, 9, 6, 0, 1, 1, 0, 4096, END, 0, END, 0, 0, *[FREE] * 108
    )
    table = struct.pack("<128L", END - 1, END, *range(3, 10), last_sector, *[FREE] * 118)
    entries = [("Root Entry", 5, END, 0), *((name, 2, 2, 4096) for name in names)]
    directory = b"".join(
        struct.pack(
            "<64sHBx3L36x2L4x",
            name.encode("utf-16-le"),
            2 * len(name) + 2,
            kind,
            FREE,
            FREE,
            1 if kind == 5 else FREE,
            *extent,
        )
        for name, kind, *extent in entries
    )
    return header + table + directory.ljust(512, b"\0") + stream


@pytest.mark.variation
@pytest.mark.parametrize(("width", "flags", "hidden"), [(900, 1, {1}), (0, 0, {1}), (900, 0, set())])
def test_hidden_column_of_a_legacy_workbook_is_found(width, flags, hidden):
    layout = build_record(0x7D, struct.pack("<6H", 2, 2, width, 0, flags, 0))
    table = read_workbook(build_xls([(0, 1, 1917), (0, 2, 2046)], layout=layout))
    assert table.grid.hidden_columns == (hidden,)


def test_a_legacy_workbook_is_read():
    table = read_workbook(build_xls([(1, 1, 1917), (2, 1, 2046)]))
    assert (table.read_options.encoding, table.grid.lines, get_rows(table)) == (
        "xls",
        [2, 3],
        [["1917"], ["2046"]],
    )


@pytest.mark.integration
@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"names": ("EncryptedPackage",)}, "password"),
        ({"settings": build_record(0x2F, b"\1\0")}, "password"),
        ({"names": ("Workbook", "_VBA_PROJECT_CUR")}, "macros"),
        ({"names": ("WordDocument",)}, "not a workbook"),
        ({"last_sector": 2}, "damaged"),
        ({"cells": [(0, 0, 1), (0, 60_000, 1)]}, "beyond column"),
        ({"cells": [(0, 0, 1), (65_535, 255, 1)]}, "mostly empty"),
        ({"cells": [(0, 0, 1), (9_000, 200, 1)], "sheets": 9}, "too large to read"),
    ],
)
def test_a_bad_legacy_workbook_is_rejected(options, reason):
    with pytest.raises(ReadError, match=reason):
        read_workbook(build_xls(**options))
