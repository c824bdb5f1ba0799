"""Files as people have them are read right; what cannot be read says where and why; nothing is lost silently."""

import contextlib
import datetime as dt
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.lib.pdf.text.font_fallback import find_unprintable_char
from portal.lib.spreadsheets.formulas import escape_formula
from portal.lib.tables.values.text import is_ditto, is_placeholder
from portal.works.fields.columns import WorkField, field_for_header
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import (
    CoOwner,
    OtherTitle,
    TitleType,
    WorkKind,
    WorkListing,
    WorkRow,
    work_from_json,
)
from portal.works.formats.spreadsheet import ReadError, read_works_file, template_csv, write_csv, write_xlsx
from tests.works.workbooks import HEADER_ROW, build_raw_xlsx, build_xlsx, xlsx_cell

TEXT = "題名,英語題名,種別,初公表\n霧の灯台守,Keeper of the Mist,テレビアニメ,平成26年4月\n髙橋と𠮷田,,映画,２０２０\n"
WITHOUT_PLANE_2 = TEXT.replace("𠮷", "吉")


def plain(rows):
    return [replace(row, line=0) for row in rows]


def titles(data):
    return [row.title for row in read_works_file(data).rows]


@pytest.mark.parametrize(
    ("encoding", "name", "text"),
    [
        ("utf-8", "utf-8", TEXT),
        ("utf-8-sig", "utf-8", TEXT),
        ("utf-16", "utf-16-le", TEXT),
        ("utf-16-le", "utf-16-le", TEXT + "a,b\n" * 9),
        ("utf-16-be", "utf-16-be", TEXT + "a,b\n" * 9),
        ("cp932", "cp932", WITHOUT_PLANE_2),
        ("euc_jp", "euc_jp", WITHOUT_PLANE_2.replace("髙", "高")),
        ("cp932", "cp932", "題名\nﾈｺﾏﾁ\nネコ町\n"),
    ],
)
def test_encodings(encoding, name, text):
    result = read_works_file(text.encode(encoding))
    assert result.how.encoding == name
    assert [row.title for row in result.rows] == [line.split(",")[0] for line in text.splitlines()[1:]]


@pytest.mark.parametrize("separator", [",", ";", "\t"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_separators_and_line_ends(separator, end):
    lines = ["Title;Kind;Year".replace(";", separator), '"A; B, C\t""D""";tv;2001'.replace(";", separator)]
    if separator != ";":
        lines[1] = f'"A; B, C\t""D"""{separator}tv{separator}2001'
    else:
        lines[1] = '"A; B, C\t""D""";tv;2001'
    result = read_works_file((end.join(lines) + end).encode())
    assert result.how.separator == separator
    assert plain(result.rows) == [WorkRow('A; B, C "D"', kind=WorkKind.tv, published="2001")]


def test_a_quoted_line_break_counts_as_lines_of_the_file():
    result = read_works_file(b'Title,Rights from\n"One\nTwo",2001\nThree,abc\n')
    assert [row.title for row in result.rows] == ["One Two"]
    assert [(p.line, p.column) for p in result.problems] == [(4, "Rights from")]
    assert result.left_out == 1


def test_names_of_columns_below_titles_and_remarks():
    data = "作品リスト 2026年度,,\n担当: 法務部,,\n,,\nNo.,作品名（正式）,公開日\n1,霧の灯台守,2014/10/1\n"
    result = read_works_file(data.encode("cp932"))
    assert result.mapping.row == 2  # blank rows are not counted
    assert result.mapping.left_out == ("No.",)
    assert plain(result.rows) == [WorkRow("霧の灯台守", published="2014-10-01")]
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
def test_names_of_columns(name, column):
    assert field_for_header(name) is column


@pytest.mark.parametrize("language", ["en", "ja"])
def test_the_template_is_understood_by_ourselves(language):
    header = template_csv(language)
    result = read_works_file(
        header
        + "c-1,霧,キリ,霧,Mist,Kiri,tv,2001,日本 FR,A | B,https://c.example/1,public,ISBN 9784088725093\r\n".encode()
    )
    assert result.mapping.left_out == ()
    assert plain(result.rows) == [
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
def test_a_bad_row_is_named_and_left_out_and_the_others_are_taken(cells, column):
    result = read_works_file(f"Title,Kind,Year,ISBN,URL\nGood,tv,2001,,\n{cells}\nGood too,,,,\n".encode())
    assert [row.title for row in result.rows] == ["Good", "Good too"]
    assert result.left_out == 1
    assert {p.line for p in result.problems} == {3}
    if column:
        assert [p.column for p in result.problems] == [column]
    problem = result.problems[0].as_problem()
    assert problem.where.startswith("line 3, column ")
    assert str(problem.sentence).endswith(".")


@pytest.mark.parametrize(
    ("data", "line", "words"),
    [
        (b"", 0, "empty"),
        (b"\xef\xbb\xbf\r\n", 0, "empty"),
        (b"Title\n", 2, "no data below"),
        (b'Title\nA\n"B\nC\n', 3, "unmatched quotation mark"),
        (b'Title\nA\n"B" C"D\nD\n', 3, "unmatched quotation mark"),
        ("題名\nあ".encode() + b"\xff\xfe\xfd\x80", 2, "could not be read"),
        (b"%PDF-1.7\n", 0, "PDF"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", 0, "damaged"),
        (b"<html><table><tr><td>Title", 0, "Web pages"),
        (b"<?xml version='1.0'?>", 0, "XML"),
        (b"\x89PNG\r\n\x1a\n", 0, "Images are not supported"),
        (b"PK\x03\x04 and nothing else", 0, "damaged"),
        (b"Title\n" + b"A\n" * 100_201, 100_101, "more than"),
    ],
)  # fmt: skip
def test_a_file_that_cannot_be_read_says_where_and_why(data, line, words):
    with pytest.raises(ReadError, match=words) as refused:
        read_works_file(data)
    assert refused.value.line == line
    assert (refused.value.column > 0) == (line in {1, 2, 3})


def test_a_european_file():
    assert titles(
        "Title;Kind\nLe Phare aux oiseaux étoilés;film\nÀ la lumière de l'été;film\nGarçon brûlé;film\n".encode(
            "cp1252"
        )
    )[0].endswith("étoilés")


# --- workbooks ------------------------------------------------------------------------------------


def test_a_workbook_with_dates_numbers_and_a_title_row():
    rows = [
        ["作品一覧"], [], ["題名", "公開日", "ISBN"],
        ["霧の灯台守", dt.date(2014, 10, 1), 9784088725093], ["1984", 1984, ""], [2001, 2001.0, ""], ["=1+1", "", ""],
    ]  # fmt: skip
    result = read_works_file(build_xlsx([["ignored"]], rows, hidden=(0,)))
    assert (result.how.encoding, result.how.sheet) == ("xlsx", "Sheet2")
    assert [(r.title, r.published, r.line) for r in result.rows[:3]] == [
        ("霧の灯台守", "2014-10-01", 4), ("1984", "1984", 5), ("2001", "2001", 6),
    ]  # fmt: skip
    assert result.rows[0].identifiers == (parse_identifier("isbn", "9784088725093"),)
    assert "formula-zeros" in [notice.code for notice in result.report.notices]


def test_the_first_sheet_with_content_is_read_wherever_it_begins():
    result = read_works_file(
        build_xlsx([], [[], [], ["", "", "Title", "Year"], ["", "", "A", "abc"], ["", "", "B", 2001]])
    )
    assert [(r.title, r.year, r.line) for r in result.rows] == [("A", None, 4), ("B", 2001, 5)]
    assert [(p.line, p.column) for p in result.report.warnings] == [(4, "Year")]


def test_a_workbook_made_by_hand_is_read():
    assert titles(build_raw_xlsx(HEADER_ROW + f'<row r="2">{xlsx_cell("A2", "霧")}</row>')) == ["霧"]


# --- writing --------------------------------------------------------------------------------------


@pytest.mark.parametrize("text", ["=1+1", "+81", "-5", "@x", "\tx", "＝1", "'=1", "''+1"])
def test_no_live_formula_leaves(text):
    assert escape_formula(text) == "'" + text
    assert titles(write_csv([WorkRow(text.strip())], "en")) == [text.strip()]


@pytest.mark.parametrize("text", ["A=B", "", "'quoted'", "霧", "1-2"])
def test_other_text_is_left_alone(text):
    assert escape_formula(text) == text


words = st.text(st.characters(blacklist_categories=("C", "Z")), min_size=1, max_size=12).filter(
    lambda word: not is_placeholder(word) and not is_ditto(word)
)
# Titles are what a typeface of the letter has; anything else is refused at entry (test_printable).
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


@given(st.lists(rows, min_size=1, max_size=5))
def test_what_is_exported_is_read_back(given_rows):
    for language in ("en", "ja"):
        result = read_works_file(write_csv(given_rows, language))
        assert not result.problems
        assert plain(result.rows) == given_rows
    assert [work_from_json(row.as_json()) for row in given_rows] == given_rows


def test_a_workbook_is_read_back_and_holds_no_formula():
    given_rows = [
        WorkRow("=HYPERLINK(1)", title_ja="霧", kind=WorkKind.tv),
        WorkRow("B", co_owners=(CoOwner("A, Inc."), CoOwner("B"))),
    ]
    data = write_xlsx(given_rows, "ja")
    assert plain(read_works_file(data).rows) == given_rows
    import io
    import zipfile

    assert b"<f>" not in zipfile.ZipFile(io.BytesIO(data)).read("xl/worksheets/sheet1.xml")


@given(st.binary(max_size=300))
@pytest.mark.asvs("16.5.3")
def test_any_bytes_are_read_or_refused(data):
    with contextlib.suppress(ReadError):
        read_works_file(data)


@given(st.text(max_size=200))
def test_any_text_below_a_heading_is_read_or_refused(text):
    with contextlib.suppress(ReadError):
        result = read_works_file(b"Title,Year\n" + text.encode("utf-8", "replace"))
        assert len(result.rows) + result.left_out > 0


@pytest.mark.parametrize(
    "title", ["STEINS;GATE", "Cowboy Bebop (TV)", "A | B", "Fog [part 1]", "霧；雲", "C:\\"]
)
def test_signs_of_a_title_are_not_taken_for_those_between_titles(title):
    """Whatever a further title is made of, it comes back from an export as it was."""
    row = WorkRow("Fog", other_titles=(OtherTitle(title), OtherTitle("Haze", TitleType.short, "en")))
    back = read_works_file(write_csv([row], "en")).rows[0]
    assert back.other_titles == row.other_titles
