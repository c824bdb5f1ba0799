"""Reading and writing works files. Errors give the location and reason, and no row is dropped silently."""

import contextlib
import datetime as dt
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.lib.pdf.text.font_fallback import find_unprintable_char
from portal.table_imports.spreadsheets.formulas import escape_formula
from portal.table_imports.spreadsheets.table import ReadError
from portal.table_imports.tables.values.text import is_ditto, is_placeholder
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import CoOwner, OtherTitle, TitleType, WorkKind, WorkListing, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.formats.spreadsheet_export import template_csv, write_csv, write_xlsx
from tests.support.workbooks import HEADER_ROW, build_raw_xlsx, build_xlsx, xlsx_cell

TEXT = "題名,英語題名,種別,初公表\n霧の灯台守,Keeper of the Mist,テレビアニメ,平成26年4月\n髙橋と𠮷田,,映画,２０２０\n"
WITHOUT_PLANE_2 = TEXT.replace("𠮷", "吉")


def without_line_numbers(rows):
    return [replace(row, line=0) for row in rows]


def titles(data):
    return [row.title for row in read_works_file(data).rows]


@pytest.mark.parametrize(
    ("encoding", "name", "text"),
    [
        ("utf-8", "utf-8", TEXT),
        ("utf-8-sig", "utf-8", TEXT),
        ("utf-16", "utf-16", TEXT),
        ("utf-16-le", "utf-16-le", TEXT + "a,b\n".join("123456789") + ",b\n"),
        ("utf-16-be", "utf-16-be", TEXT + "a,b\n".join("123456789") + ",b\n"),
        ("cp932", "cp932", WITHOUT_PLANE_2),
        ("euc_jp", "euc_jis_2004", WITHOUT_PLANE_2.replace("髙", "高")),
        ("cp932", "cp932", "題名\nﾈｺﾏﾁ\nネコ町\n"),
    ],
)
def test_text_encoding_is_detected(encoding, name, text):
    result = read_works_file(text.encode(encoding))
    assert result.read_options.encoding == name
    assert [row.title for row in result.rows] == [line.split(",")[0] for line in text.splitlines()[1:]]


@pytest.mark.parametrize("separator", [",", ";", "\t"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_separator_is_detected_with_any_line_ending(separator, end):
    lines = ["Title;Kind;Year".replace(";", separator), '"A; B, C\t""D""";tv;2001'.replace(";", separator)]
    if separator != ";":
        lines[1] = f'"A; B, C\t""D"""{separator}tv{separator}2001'
    else:
        lines[1] = '"A; B, C\t""D""";tv;2001'
    result = read_works_file((end.join(lines) + end).encode())
    assert result.read_options.separator == separator
    assert without_line_numbers(result.rows) == [WorkRow('A; B, C "D"', kind=WorkKind.tv, published="2001")]


def test_error_line_numbers_count_quoted_line_breaks():
    result = read_works_file(b'Title,Rights from\n"One\nTwo",2001\nThree,abc\n')
    assert [row.title for row in result.rows] == ["One Two"]
    assert [(p.line, p.column) for p in result.problems] == [(4, "Rights from")]
    assert result.left_out == 1


def test_header_is_found_below_title_and_note_rows():
    data = "作品リスト 2026年度,,\n担当: 法務部,,\n,,\nNo.,作品名（正式）,公開日\n1,霧の灯台守,2014/10/1\n"
    result = read_works_file(data.encode("cp932"))
    assert result.mapping.row == 2  # blank rows are not counted
    assert result.mapping.columns == (None, WorkField.title_main, WorkField.published)
    assert without_line_numbers(result.rows) == [WorkRow("霧の灯台守", published="2014-10-01")]
    assert result.rows[0].line == 5


@pytest.mark.parametrize(
    ("name", "column"),
    [
        ("title", WorkField.title_main), ("title_japanese", WorkField.title_ja), ("title_english", WorkField.title_en),
        ("type", WorkField.kind), ("aired_from", WorkField.published), ("studios", WorkField.co_owners),
        ("catalogue_url", WorkField.url), ("episodes", None), ("source", None), ("題名 / Title", WorkField.title_main),
        ("ISBN-13", WorkField.isbn), ("ＩＳＷＣ", WorkField.iswc), ("フリガナ", WorkField.reading), ("タイトル\n(原題)", WorkField.title_main),
        ("", None), ("!!", None),
    ],
)  # fmt: skip
def test_column_headings_map_to_work_fields(name, column):
    data = f'"{name}",Romanised title\n-,Kiri\n'.encode()
    assert read_works_file(data).mapping.columns[0] is column


@pytest.mark.parametrize("language", ["en", "ja"])
def test_filled_in_csv_template_imports_every_column(language):
    header = template_csv(language)
    result = read_works_file(
        header
        + "c-1,霧,キリ,霧,Mist,Kiri,tv,2001,日本 FR,A | B,https://c.example/1,public,ISBN 9784088725093\r\n".encode()
    )
    assert None not in result.mapping.columns
    assert without_line_numbers(result.rows) == [
        WorkRow(
            "霧", title_ja="霧", title_en="Mist", romanised="Kiri", reading="キリ", kind=WorkKind.tv, published="2001",
            territories=("FR", "JP"), co_owners=(CoOwner("A"), CoOwner("B")), url="https://c.example/1", code="c-1", consent=WorkListing.public,
            identifiers=(parse_identifier("isbn", "9784088725093"),),
        )
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("cells", "column"),
    [
        (",tv,2001,,", "Title"), ("A\x07B,tv,2001,,", "Title"), ("A\u202eB,tv,2001,,", "Title"),
        ("A" * 501 + ",tv,2001,,", "Title"), ("A,tv,2001,,,more", "URL"), ("A, B,tv,2001,,", None),
    ],
)  # fmt: skip
def test_invalid_row_is_skipped_and_reported_with_line_and_column(cells, column):
    result = read_works_file(f"Title,Kind,Year,ISBN,URL\nGood,tv,2001,,\n{cells}\nGood too,,,,\n".encode())
    assert [row.title for row in result.rows] == ["Good", "Good too"]
    assert result.left_out == 1
    assert {p.line for p in result.problems} == {3}
    if column:
        assert [p.column for p in result.problems] == [column]
    assert str(result.problems[0].message).endswith(".")


@pytest.mark.parametrize(
    ("data", "line", "words"),
    [
        (b"", 0, "empty"),
        (b"\xef\xbb\xbf\r\n", 0, "empty"),
        (b"Title\n", 2, "no data below"),
        (b'Title\nA\n"B\nC\n', 3, "unmatched quotation mark"),
        (b'Title\nA\n"B" C"D\nD\n', 3, "unmatched quotation mark"),
        ("題名\n霧".encode()[:-1], 2, "could not be read"),
        (b"%PDF-1.7\n", 0, "PDF"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", 0, "damaged"),
        (b"<html><table><tr><td>Title", 0, "Web pages"),
        (b"<?xml version='1.0'?>", 0, "XML"),
        (b"\x89PNG\r\n\x1a\n", 0, "Images are not supported"),
        (b"PK\x03\x04 and nothing else", 0, "damaged"),
        (b"Title\n" + b"A\n" * 100_201, 100_101, "more than"),
    ],
)  # fmt: skip
def test_unreadable_file_error_gives_location_and_reason(data, line, words):
    with pytest.raises(ReadError, match=words) as error:
        read_works_file(data)
    assert error.value.line == line
    assert (error.value.column > 0) == (line in {1, 2, 3})


def test_cp1252_encoding_is_detected():
    assert titles(
        "Title;Kind\nLe Phare aux oiseaux étoilés;film\nÀ la lumière de l'été;film\nGarçon brûlé;film\n".encode(
            "cp1252"
        )
    )[0].endswith("étoilés")


# --- workbooks ------------------------------------------------------------------------------------


@pytest.mark.variation
def test_xlsx_with_dates_numbers_and_title_row_is_read():
    rows = [
        ["作品一覧"], [], ["題名", "公開日", "ISBN"],
        ["霧の灯台守", dt.date(2014, 10, 1), 9784088725093], ["1984", 1984, ""], [2001, 2001.0, ""], ["=1+1", "", ""],
    ]  # fmt: skip
    result = read_works_file(build_xlsx([["ignored"]], rows, hidden=(0,)))
    assert (result.read_options.encoding, result.read_options.sheet) == ("xlsx", "Sheet2")
    assert [(r.title, r.published, r.line) for r in result.rows[:3]] == [
        ("霧の灯台守", "2014-10-01", 4), ("1984", "1984", 5), ("2001", "2001", 6),
    ]  # fmt: skip
    assert result.rows[0].identifiers == (parse_identifier("isbn", "9784088725093"),)
    assert "formula-zeros" in [notice.code for notice in result.report.notices]


@pytest.mark.variation
def test_first_non_empty_sheet_is_read_at_any_offset():
    result = read_works_file(
        build_xlsx([], [[], [], ["", "", "Title", "Year"], ["", "", "A", "abc"], ["", "", "B", 2001]])
    )
    assert [(r.title, r.year, r.line) for r in result.rows] == [("A", None, 4), ("B", 2001, 5)]
    assert [(p.line, p.column) for p in result.report.warnings] == [(4, "Year")]


@pytest.mark.variation
def test_minimal_raw_xlsx_is_read():
    assert titles(build_raw_xlsx(HEADER_ROW + f'<row r="2">{xlsx_cell("A2", "霧")}</row>')) == ["霧"]


# --- writing --------------------------------------------------------------------------------------


@pytest.mark.parametrize("text", ["=1+1", "+81", "-5", "@x", "\tx", "＝1", "'=1", "''+1"])
def test_csv_export_escapes_formulas_and_import_unescapes_them(text):
    assert escape_formula(text) == "'" + text
    assert titles(write_csv([WorkRow(text.strip())], "en")) == [text.strip()]


@pytest.mark.parametrize("text", ["A=B", "", "'quoted'", "霧", "1-2"])
def test_escape_formula_leaves_ordinary_text_unchanged(text):
    assert escape_formula(text) == text


words = st.text(st.characters(blacklist_categories=("C", "Z")), min_size=1, max_size=12).filter(
    lambda word: not is_placeholder(word) and not is_ditto(word)
)
# Titles are limited to the letter's fonts; other characters are rejected on entry (test_printable).
printed = st.text(
    st.sampled_from("Aé=+-@'\"|,;ßΩЖשعไก髙﨑𠮷田あガー한①〜％").filter(
        lambda c: not find_unprintable_char(c, "sans")
    ),
    min_size=1,
    max_size=12,
)
rows = st.builds(
    WorkRow,
    printed,
    title_ja=printed.filter(lambda title: not is_placeholder(title)) | st.just(""),
    reading=words | st.just(""),
    kind=st.sampled_from(WorkKind),
    co_owners=st.lists(words.filter(lambda w: not set(w) & set("|;；")), max_size=3, unique=True).map(
        lambda names: tuple(CoOwner(name) for name in names)
    ),
    url=st.sampled_from(["", "https://c.example/1?a=b"]),
    consent=st.sampled_from([None, *WorkListing]),
    identifiers=st.sampled_from(
        [(), (parse_identifier("isbn", "9784088725093"), parse_identifier("doi", "10.1000/x"))]
    ),
)


@pytest.mark.integration
@given(st.lists(rows, min_size=1, max_size=5, unique=True))
def test_works_round_trip_through_csv(work_rows):
    for language in ("en", "ja"):
        result = read_works_file(write_csv(work_rows, language))
        assert not result.problems
        assert without_line_numbers(result.rows) == work_rows


@pytest.mark.variation
def test_xlsx_export_round_trips_and_contains_no_formula():
    work_rows = [
        WorkRow("=HYPERLINK(1)", title_ja="霧", kind=WorkKind.tv),
        WorkRow("B", co_owners=(CoOwner("A, Inc."), CoOwner("B"))),
    ]
    data = write_xlsx(work_rows, "ja")
    assert without_line_numbers(read_works_file(data).rows) == work_rows
    import io
    import zipfile

    assert b"<f>" not in zipfile.ZipFile(io.BytesIO(data)).read("xl/worksheets/sheet1.xml")


@given(st.binary(max_size=300))
@pytest.mark.asvs("16.5.3")
def test_arbitrary_bytes_are_read_or_raise_read_error(data):
    with contextlib.suppress(ReadError):
        assert all(row.title for row in read_works_file(data).rows)


@pytest.mark.variation
@given(st.text(max_size=200))
def test_arbitrary_text_below_header_yields_rows_or_read_error(text):
    with contextlib.suppress(ReadError):
        result = read_works_file(b"Title,Year\n" + text.encode("utf-8", "replace"))
        assert len(result.rows) + result.left_out + len(result.report.reported_skips) > 0


@pytest.mark.parametrize(
    "title", ["STEINS;GATE", "Cowboy Bebop (TV)", "A | B", "Fog [part 1]", "霧；雲", "C:\\"]
)
def test_other_titles_containing_separators_round_trip_through_csv(title):
    row = WorkRow("Fog", other_titles=(OtherTitle(title), OtherTitle("Haze", TitleType.short, "en")))
    imported = read_works_file(write_csv([row], "en")).rows[0]
    assert imported.other_titles == row.other_titles
