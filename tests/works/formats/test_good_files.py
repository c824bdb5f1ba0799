"""Valid but awkward files, one quirk each, are read correctly."""

import datetime as dt

import pytest

from portal.table_imports.spreadsheets.table import ReadOptions
from portal.works.fields.work import WorkKind
from portal.works.formats.spreadsheet import SMALL_ROWS, WorksImportOptions, is_small_file, read_works_file
from tests.support.workbooks import (
    BOOK,
    BOOK_RELS,
    CONTENT_TYPES,
    RELS,
    build_ods,
    build_raw_xlsx,
    build_raw_zip,
    build_workbook,
    ods_sheet,
    xlsx_cell,
    xlsx_rows,
    xlsx_sheet,
)

TABLE = "題名,種別,初公表\n霧の灯台守,映画,2014-10-01\n銀河の旅人,漫画,1998\n"
EXPECTED = {
    "title": ["霧の灯台守", "銀河の旅人"],
    "kind": [WorkKind.film, WorkKind.manga],
    "published": ["2014-10-01", "1998"],
}
CELLS = [line.split(",") for line in TABLE.split()]


def assert_reads_as(data, expected, wanted=None):
    """Assert that the file is read without errors and that the given fields have the expected values."""
    result = read_works_file(data, options=wanted)
    assert result.problems == ()
    actual = {
        "isbn": [[identifier.value.replace("-", "") for identifier in row.identifiers] for row in result.rows]
    }
    actual |= {name: list(column) for name, column in result.rows.fields.items()}
    assert {name: actual[name] for name in expected} == expected
    return result


# --- text -----------------------------------------------------------------------------------------

TEXTS = {
    "UTF-8": TABLE.encode(),
    "UTF-8 with a BOM": TABLE.encode("utf-8-sig"),
    "UTF-16 of a spreadsheet program": TABLE.replace(",", "\t").encode("utf-16"),
    "UTF-16, big-endian": b"\xfe\xff" + TABLE.encode("utf-16-be"),
    "UTF-16 without a BOM": TABLE.encode("utf-16-le"),
    "UTF-16, big-endian, without a BOM": TABLE.encode("utf-16-be"),
    "Shift_JIS": TABLE.encode("cp932"),
    "EUC-JP": TABLE.encode("euc_jp"),
    "JIS of old mail": TABLE.encode("iso2022_jp"),
    "semicolons": TABLE.replace(",", ";").encode(),
    "tabs": TABLE.replace(",", "\t").encode(),
    "bars": TABLE.replace(",", "|").encode(),
    "a first line that says the separator": ("sep=;\r\n" + TABLE.replace(",", ";")).encode("utf-8-sig"),
    "an unusual declared separator": ("sep=^\n" + TABLE.replace(",", "^")).encode(),
    "line ends of Windows": TABLE.replace("\n", "\r\n").encode(),
    "line ends of old Macintoshes": TABLE.replace("\n", "\r").encode(),
    "no end of the last line": TABLE.strip().encode(),
    "every cell in quotation marks": "\n".join(
        ",".join(f'"{one}"' for one in line) for line in CELLS
    ).encode(),
    "titles and remarks above": f"作品一覧,,\n2026年度 法務部,,\n\n{TABLE}".encode("cp932"),
    "one long remark above": f"この一覧は法務部が管理しています。変更は係まで。\n{TABLE}".encode(),
    "blank rows at the end": f"{TABLE},,\n,,\n , ,\n\n\n".encode(),
    "blank rows between": TABLE.replace("\n", "\n,,\n").encode(),
    "blank columns at the end": TABLE.replace("\n", ",,,,\n").encode(),
    "a blank column in front": "".join(f",{line}\n" for line in TABLE.split()).encode(),
    "numbers of the rows in front": "".join(
        f"{n or 'No.'},{line}\n" for n, line in enumerate(TABLE.split())
    ).encode(),
    "rows that end early": TABLE.replace("初公表", "初公表,備考,係").encode(),
    "header in two languages": TABLE.replace("題名,種別,初公表", "題名 / Title,種別 (Kind),初公表／First published").encode(),
    "header of a library's export": TABLE.replace("初公表", "Published At").encode(),
    "header with a line break": TABLE.replace("種別", '"種別\n(選択)"').encode(),
    "header in full-width letters": TABLE.replace("題名,種別,初公表", "Ｔｉｔｌｅ,ＫＩＮＤ,Ｙｅａｒ").encode(),
}  # fmt: skip


@pytest.mark.parametrize("case", TEXTS)
def test_csv_encoding_and_layout_variants_yield_the_same_works(case):
    assert_reads_as(TEXTS[case], EXPECTED)


OTHER_TEXTS = {
    "a line break inside a title": ('Title,Year\n"One\nTwo",2001\n', {"title": ["One Two"], "line": [2]}),
    "separators and quotation marks inside a title": ('Title,Year\n"A; B, ""C""",2001\n', {"title": ['A; B, "C"']}),
    "no header": (
        "霧の灯台守,2014-10-01,映画\n銀河の旅人,1998-04-01,漫画\n夜明けの王,2001-02-03,漫画\n",
        {"title": ["霧の灯台守", "銀河の旅人", "夜明けの王"], "published": ["2014-10-01", "1998-04-01", "2001-02-03"]},
    ),
    "only titles": ("霧の灯台守\n銀河の旅人\n", {"title": ["霧の灯台守", "銀河の旅人"]}),
    "meaningless header": (
        "項目1,項目2,題名\n978-4-08-872509-3,https://c.example/1,霧\n9784088725093,https://c.example/2,星\n",
        {"title": ["霧", "星"], "isbn": [["9784088725093"]] * 2, "url": ["https://c.example/1", "https://c.example/2"]},
    ),
    "formulas kept as text by an apostrophe": ("Title\n'=SUM(1)\n'+81\n'-5\n'@x\n", {"title": ["=SUM(1)", "+81", "-5", "@x"]}),
    "numbers that are titles": ("Title,Year\n1984,1984\n2001,1968\n", {"title": ["1984", "2001"]}),
    "a title of 500 characters": (f"Title\n{'霧' * 500}\nB\n", {"title": ["霧" * 500, "B"]}),
    "spaces of all kinds around and inside": ("Title\n　霧の　灯台守 \nB\u00a0 C\n", {"title": ["霧の 灯台守", "B C"]}),
    "rare forms of kanji": ("題名\n髙橋と𠮷田\n﨑の神\n", {"title": ["髙橋と𠮷田", "﨑の神"]}),
    "scripts of the world": (
        "Title\nЛуна\nΣελήνη\nירח\nقمر\n달빛\nพระจันทร์\nTrăng\n月亮\n",
        {"title": ["Луна", "Σελήνη", "ירח", "قمر", "달빛", "พระจันทร์", "Trăng", "月亮"]},
    ),
    "half-width kana": ("題名,ヨミ\nネコ町,ﾈｺﾏﾁ\nイヌ町,ｲﾇﾏﾁ\n", {"reading": ["ﾈｺﾏﾁ", "ｲﾇﾏﾁ"]}),
    "an ISBN with hyphens, without, in full width, with ten digits": (
        "Title,ISBN\nA,978-4-08-872509-3\nB,9784088725093\nC,９７８４０８８７２５０９３\nD,4-08-872509-3\n",
        {"isbn": [["9784088725093"]] * 4},
    ),
    "two numbers in one cell": ('Title,ISBN\nA,"9784088725093; 978-4-08-872510-9"\n', {"title": ["A"]}),
    "co-owners parted by bars": (
        "題名,製作委員会\n霧,霧島映像株式会社|Example Co., Ltd.\n".replace("Co., Ltd.", "GmbH"),
        {"title": ["霧"]},
    ),
}  # fmt: skip


@pytest.mark.parametrize("case", OTHER_TEXTS)
def test_csv_with_unusual_cell_content_is_read_correctly(case):
    text, expected = OTHER_TEXTS[case]
    assert_reads_as(text.encode(), expected)


def test_cp1252_file_with_french_heading_is_decoded():
    text = "Titre;Title\n1;Le Phare aux oiseaux étoilés\n2;À la lumière de l'été\n3;Garçon brûlé\n"
    assert_reads_as(
        text.encode("cp1252"),
        {"title": ["Le Phare aux oiseaux étoilés", "À la lumière de l'été", "Garçon brûlé"]},
    )


@pytest.mark.parametrize(
    ("data", "how", "title"),
    [
        ("题名,Title\n1,달빛\n2,별\n".encode("gb18030"), ReadOptions("gb18030"), "달빛"),
        (TABLE.encode("cp932"), ReadOptions("cp932", ","), "霧の灯台守"),
        (TABLE.encode(), ReadOptions("", ","), "霧の灯台守"),
    ],
)
def test_explicit_encoding_and_separator_override_detection(data, how, title):
    result = read_works_file(data, options=WorksImportOptions(read_options=how))
    assert (result.read_options.encoding, result.read_options.separator) == (how.encoding or "utf-8", ",")
    assert result.rows[0].title == title
    assert not result.problems


# --- dates ----------------------------------------------------------------------------------------

DATES = {
    "2014-10-01": "2014-10-01", "2014/10/1": "2014-10-01", "2014.10.1": "2014-10-01", "2014年10月1日": "2014-10-01",
    "2014‐10‐01": "2014-10-01",
    "２０１４年１０月": "2014-10", "20141001": "2014-10-01", "2014-10-01 00:00:00": "2014-10-01", "41913": "2014-10-01",
    "昭和元年": "1926", "昭和64年1月7日": "1989-01-07", "平成元年1月8日": "1989-01-08", "平成26年４月": "2014-04",
    "令和元年5月": "2019-05", "令和２年": "2020", "S39.10.10": "1964-10-10", "H26/4/1": "2014-04-01", "R6.1.1": "2024-01-01",
    "大正12年": "1923", "明治45年": "1912", "1998年": "1998",
}  # fmt: skip


@pytest.mark.parametrize("cell", DATES)
def test_western_japanese_era_and_serial_dates_are_parsed(cell):
    assert_reads_as(f"題名,初公表\n霧,{cell}\n".encode("cp932"), {"published": [DATES[cell]]})


# --- XLSX -----------------------------------------------------------------------------------------


def cover_sheet(book):
    cover, works = book.add_worksheet("表紙"), book.add_worksheet("作品")
    cover.write(2, 1, "作品一覧")
    cover.write_row(4, 1, ["会社名", "霧島映像株式会社"])
    cover.write_row(5, 1, ["作成日", "2026年4月"])
    for number, line in enumerate(CELLS):
        works.write_row(number, 0, line)


def two_row_header(book):
    sheet = book.add_worksheet()
    sheet.merge_range("A1:B1", "題名", None)
    sheet.merge_range("C1:C2", "種別", None)
    sheet.merge_range("D1:D2", "初公表", None)
    sheet.write_row("A2", ["日本語", "英語"])
    sheet.write_row("A3", ["霧の灯台守", "Keeper of the Mist", "映画", "2014-10-01"])
    sheet.write_row("A4", ["銀河の旅人", "Galaxy Traveller", "漫画", "1998"])


def vertically_merged_header(book):
    sheet = book.add_worksheet()
    for column, name in enumerate(CELLS[0]):
        sheet.merge_range(0, column, 1, column, name, None)
    for number, line in enumerate(CELLS[1:], start=2):
        sheet.write_row(number, 0, line)


def merged_data_cells(book):
    sheet = book.add_worksheet()
    sheet.write_row("A1", CELLS[0])
    sheet.write_column("A2", ["霧の灯台守", "銀河の旅人"])
    sheet.merge_range("B2:B3", "漫画", None)
    sheet.merge_range("C2:C3", "1998", None)


def merged_title_row(book):
    sheet = book.add_worksheet()
    sheet.merge_range("A1:C1", "作品", None)
    for number, line in enumerate(CELLS, start=2):
        sheet.write_row(number, 0, line)


def dates_and_numbers(book):
    sheet = book.add_worksheet()
    sheet.write_row("A1", ["題名", "種別", "初公表", "ISBN"])
    sheet.write_row("A2", ["霧の灯台守", "映画", "", 9784088725093])
    sheet.write_datetime(
        "C2", dt.datetime(2014, 10, 1), book.add_format({"num_format": 'ggge"年"m"月"d"日"'})
    )
    sheet.write_row("A3", ["銀河の旅人", "漫画", 1998, "978-4-08-872509-3"])


def rich_text(book):
    sheet = book.add_worksheet()
    sheet.write_row("A1", CELLS[0])
    sheet.write_rich_string("A2", "霧の", book.add_format({"bold": True}), "灯台守")
    sheet.write_row("B2", ["映画", "2014-10-01"])
    sheet.write_row("A3", CELLS[2])


def cached_formula_results(book):
    sheet = book.add_worksheet()
    sheet.write_row("A1", CELLS[0])
    sheet.write_row("A2", ["", *CELLS[1][1:]])
    sheet.write_formula("A2", '="霧の"&"灯台守"', None, "霧の灯台守")
    sheet.write_formula("D2", 'Sheet1!A2&" | "&Sheet1!B2', None, "霧の灯台守 | 映画")
    sheet.write_formula("E2", 'IF(A2="","x","")', None, "")
    sheet.write_row("A3", CELLS[2])


def wide_styles_and_chart(book):
    sheet = book.add_worksheet()
    sheet.set_column(0, 16383, 20, book.add_format({"bold": True}))
    sheet.conditional_format("A1:C9", {"type": "no_blanks", "format": book.add_format({"bold": True})})
    sheet.autofilter("A1:C3")
    sheet.write_comment("A2", "題名を確認")
    book.add_chartsheet("グラフ").set_chart(_chart(book))
    for number, line in enumerate(CELLS):
        sheet.write_row(number, 0, line)


def _chart(book):
    chart = book.add_chart({"type": "column"})
    chart.add_series({"values": "=Sheet1!$C$2:$C$3"})
    return chart


WORKBOOK_WRITERS = [
    cover_sheet, two_row_header, vertically_merged_header, merged_data_cells, merged_title_row,
    dates_and_numbers, rich_text, cached_formula_results, wide_styles_and_chart,
]  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize("write", WORKBOOK_WRITERS)
def test_xlsx_layout_variants_are_read_correctly(write):
    expected = EXPECTED
    if write is merged_data_cells:
        expected = {"title": EXPECTED["title"], "kind": [WorkKind.manga] * 2, "published": ["1998"] * 2}
    assert_reads_as(build_workbook(write), expected)


@pytest.mark.variation
def test_two_row_header_is_combined_into_column_names():
    titles = {"title_ja": EXPECTED["title"], "title_en": ["Keeper of the Mist", "Galaxy Traveller"]}
    assert_reads_as(build_workbook(two_row_header), titles)


@pytest.mark.variation
def test_xlsx_numbers_and_dates_are_converted_to_plain_text():
    result = assert_reads_as(build_workbook(dates_and_numbers), {"isbn": [["9784088725093"]] * 2})
    assert result.top[1] == ("霧の灯台守", "映画", "2014-10-01", "9784088725093")


@pytest.mark.variation
def test_codes_keep_the_zeros_that_their_format_shows():
    def write(book):
        code = book.add_format({"num_format": "00000"})
        sheet = book.add_worksheet()
        sheet.write_row("A1", ["作品番号", "題名", "初公表"])
        for number, year in enumerate((1998, 2001), start=1):
            sheet.write_number(number, 0, number * 12, code)
            sheet.write_row(number, 1, ["霧", year])

    assert_reads_as(build_workbook(write), {"code": ["00012", "00024"], "published": ["1998", "2001"]})


@pytest.mark.variation
def test_xlsx_with_1904_date_system_is_read_correctly():
    assert_reads_as(build_workbook(dates_and_numbers, date_1904=True), EXPECTED)


@pytest.mark.variation
def test_a_sheet_can_be_chosen_and_hidden_ones_are_not_offered():
    def write(book):
        for name in ("漫画", "下書き", "映画"):
            sheet = book.add_worksheet(name)
            sheet.write_column("A1", ["題名", name])
        book.add_worksheet("空")
        book.worksheets()[1].hide()

    data = build_workbook(write)
    assert assert_reads_as(data, {"title": ["漫画"]}).sheets == ("漫画", "映画")
    assert assert_reads_as(
        data, {"title": ["映画"]}, WorksImportOptions(read_options=ReadOptions(sheet="映画"))
    ).read_options == ReadOptions("xlsx", "", "映画")


STRICT = {
    "_rels/.rels": RELS, "xl/_rels/workbook.xml.rels": BOOK_RELS, "xl/workbook.xml": BOOK,
}  # fmt: skip
RAW_WORKBOOKS = {
    "inline strings": build_raw_xlsx(xlsx_rows(*CELLS)),
    "cells without references": build_raw_xlsx(
        "".join(
            "<row>" + "".join(xlsx_cell("A1", text).replace(' r="A1"', "") for text in line) + "</row>" for line in CELLS
        )
    ),
    "tags with a prefix": build_raw_xlsx(
        sheet_xml=xlsx_sheet(xlsx_rows(*CELLS)).replace("</", "</x:").replace("<w", "<x:w").replace("<s", "<x:s").replace("<r", "<x:r")
        .replace("<c", "<x:c").replace("<i", "<x:i").replace("<t>", "<x:t>").replace("xmlns=", "xmlns:x=")
    ),
    "single quotation marks": build_raw_xlsx(xlsx_rows(*CELLS).replace('"', "'")),
    "readings above the kanji": build_raw_xlsx(
        xlsx_rows(*CELLS).replace("灯台守</t>", "灯台守</t><rPh sb='0' eb='1'><t>キリ</t></rPh>")
    ),
    "parts by other names": build_raw_zip(
        {
            "[Content_Types].xml": CONTENT_TYPES, "_rels/.rels": RELS.replace("workbook.xml", "workbook2.xml"),
            "xl/workbook2.xml": BOOK, "xl/_rels/workbook2.xml.rels": BOOK_RELS.replace("worksheets/sheet1", "/xl/worksheets/a"),
            "xl/worksheets/a.xml": xlsx_sheet(xlsx_rows(*CELLS)),
        }
    ),
    "the strict form of the standard": build_raw_zip(
        {
            "[Content_Types].xml": CONTENT_TYPES, "xl/worksheets/sheet1.xml": xlsx_sheet(xlsx_rows(*CELLS)),
            **{name: text.replace("http://schemas.openxmlformats.org/officeDocument/2006", "http://purl.oclc.org/ooxml/officeDocument")
               for name, text in STRICT.items()},
        }
    ),
    "names of parts as Windows writes paths": build_raw_zip(
        {
            name.replace("/", chr(92)): text
            for name, text in {
                "[Content_Types].xml": CONTENT_TYPES, **STRICT, "xl/worksheets/sheet1.xml": xlsx_sheet(xlsx_rows(*CELLS))
            }.items()
        }
    ),
    "uncompressed": build_raw_zip(
        {"[Content_Types].xml": CONTENT_TYPES, **STRICT, "xl/worksheets/sheet1.xml": xlsx_sheet(xlsx_rows(*CELLS))}, 0
    ),
}  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize("case", RAW_WORKBOOKS)
def test_xlsx_xml_variants_from_other_applications_are_read(case):
    assert_reads_as(RAW_WORKBOOKS[case], EXPECTED)


@pytest.mark.variation
def test_xlsx_error_cells_are_reported_as_row_errors():
    error = '<row r="2"><c r="A2" t="e"><v>#REF!</v></c></row><row r="3"><c r="A3" s="0" t="e"><v>#N/A</v></c></row>'
    result = read_works_file(build_raw_xlsx(xlsx_rows(["Title"]) + error))
    assert [problem.line for problem in result.problems] == [2, 3]


# --- ODS ------------------------------------------------------------------------------------------

LAST_ROWS = (
    '<table:table-row table:number-rows-repeated="1048573"><table:table-cell table:number-columns-repeated="16384"/>'
    "</table:table-row></table:table>"
)
HIDDEN = '<style:style style:name="ta2" style:family="table"><style:table-properties table:display="false"/></style:style>'
COVERED = "<table:covered-table-cell/>"


def spanning(text, down, right):
    """Return an ODS cell that spans *down* rows and *right* columns."""
    return (
        f'<table:table-cell table:number-rows-spanned="{down}" table:number-columns-spanned="{right}">'
        f"<text:p>{text}</text:p></table:table-cell>"
    )


ODS_FILES = {
    "texts": build_ods(ods_sheet(*CELLS)),
    "a million blank rows at the end": build_ods(ods_sheet(*CELLS).replace("</table:table>", LAST_ROWS)),
    "dates and numbers": build_ods(
        ods_sheet(
            CELLS[0],
            [*CELLS[1][:2], '<table:table-cell office:value-type="date" office:date-value="2014-10-01"><text:p>26.10.1</text:p></table:table-cell>'],
            [*CELLS[2][:2], '<table:table-cell office:value-type="float" office:value="1998"><text:p>1,998</text:p></table:table-cell>'],
        )
    ),
    "a cover": build_ods(ods_sheet(["作品一覧"], ["会社名", "霧島映像"], name="表紙"), ods_sheet(*CELLS)),
    "a hidden sheet": build_ods(ods_sheet(["題名", "a", "b"], name="旧", about='table:style-name="ta2"'), ods_sheet(*CELLS), styles=HIDDEN),
    "a remark at a cell": build_ods(
        ods_sheet(*CELLS).replace("<text:p>霧", "<office:annotation><text:p>確認</text:p></office:annotation><text:p>霧")
    ),
    "merged cells": build_ods(
        ods_sheet(
            [spanning("作品", 1, 3), COVERED, COVERED], [spanning(name, 2, 1) for name in CELLS[0]], [COVERED] * 3, *CELLS[1:]
        )
    ),
}  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize("case", ODS_FILES)
def test_ods_layout_variants_are_read_correctly(case):
    assert assert_reads_as(ODS_FILES[case], EXPECTED).read_options == ReadOptions("ods", "", "Works")


def test_ods_with_many_rows_is_not_a_small_file():
    assert is_small_file(ODS_FILES["texts"])
    assert not is_small_file(build_ods(ods_sheet(*[["霧"]] * (SMALL_ROWS + 2))))


@pytest.mark.variation
def test_ods_merged_repeated_and_zero_padded_cells_are_read():
    number = '<table:table-cell office:value-type="float" office:value="12"><text:p>0012</text:p></table:table-cell>'
    repeated_cell = '<table:table-cell table:number-columns-repeated="2" office:value-type="string"><text:p>霧<text:s/>の</text:p><text:p>守</text:p></table:table-cell>'
    data = build_ods(
        ods_sheet(
            ["作品番号", "題名", "英題", "種別"],
            [number, repeated_cell, spanning("漫画", 2, 1)],
            [number, repeated_cell, COVERED],
        )
    )
    assert_reads_as(
        data,
        {
            "code": ["0012"] * 2,
            "title": ["霧 の 守"] * 2,
            "title_en": ["霧 の 守"] * 2,
            "kind": [WorkKind.manga] * 2,
        },
        wanted=WorksImportOptions(answers={"duplicate-rows": "include"}),
    )
