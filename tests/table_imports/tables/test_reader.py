"""The shared table reader: header detection, column mapping, skipped rows and the choice of sheet."""

from dataclasses import replace

import pytest

from portal.core.i18n.messages import msg
from portal.table_imports.spreadsheets.table import Grid, ReadError, ReadOptions, SheetSummary, Table
from portal.table_imports.tables import header
from portal.table_imports.tables.choices import ImportChoices
from portal.table_imports.tables.headings import HeadingMatcher
from portal.table_imports.tables.reader import choose_sheet, map_table
from portal.table_imports.tables.schema import TableField, TableSchema
from tests.support.table_imports import read_table

pytestmark = pytest.mark.usefixtures("read_workbooks_in_process")

SCHEMA = TableSchema(
    name="test",
    fields=(
        TableField(
            "title",
            msg("Title"),
            ("title", "題名", "作品名", "タイトル", "書名", "原題", "work", "title main"),
            ("name", "film"),
            lambda text: any(map(str.isalpha, text)),
            guess=True,
        ),
        TableField("english", msg("English title"), ("title english",)),
        TableField(
            "kind", msg("Kind"), ("kind", "種別"), ("genre",), {"film", "book"}.__contains__, guess=True
        ),
        TableField("year", msg("Year"), ("year", "年"), (), lambda text: text[:2] == "20", guess=True),
        TableField("isbn", msg("ISBN"), ("isbn10", "isbn13")),
    ),
    required=(("title",),),
    max_rows=100,
    max_bytes=10_000,
)


def read(text, schema=SCHEMA, **choices):
    """Read lines separated by ``|``, and check that the counts add up."""
    options = ReadOptions(separator=",")
    table = read_table(text.replace("|", "\n").encode(), schema, ImportChoices(file=options, **choices))
    report = table.build_report(failed=0)
    assert report.total == report.imported + len(report.skipped) == sum(map(bool, text.split("|")))
    return table


def titles(table):
    return "|".join(table.cells["title"])


def codes(table):
    return " ".join(sorted({notice.code for notice in table.layout.notices}))


def build_table(*rows, **marks):
    return Table(
        Grid(columns=tuple(zip(*rows, strict=True)), lines=range(1, len(rows) + 1), **marks),
        ReadOptions("xlsx"),
    )


@pytest.mark.parametrize(
    ("text", "expected", "notices"),
    [
        ("Our list|As of May||Title,Year|Ash,2001", "Ash", ""),
        ("Work (2026)|Title,Author|Ash,Ito", "Ash", ""),
        ("題名 / Title,Year (required)|Ash,2001", "Ash", ""),
        ("Title,2023,2024|Ash,5,6", "Ash", ""),
        ("Title,Title,Year|Title,English,Year|Ash,Ash,2001", "Ash", ""),
        ("Title,Author|Ash,Ito|Title,Author|Elm,Abe", "Ash|Elm", ""),
        ("Title,Author|Ash,Ito|Work,Abe|Title,Oda|Name,film", "Ash|Work|Title|Name", ""),
        ("Title,Year|Ash,2001|Kind,Year,書名|book,2002,Elm", "Ash|Elm", "several-tables"),
        ("Ash,Ito|Work,Abe|Elm,Oda", "Ash|Work|Elm", "guessed-column"),
        ("Ash,Ito|Oak,Abe|Title,Ito|Elm,Oda", "Ash|Oak|Title|Elm", "guessed-column"),
        ("Ash|Work|Elm", "Ash|Work|Elm", "guessed-column"),
        ("Work,2001|Elm,2002", "Work|Elm", "guessed-column"),
        ("Ash,film|Elm,book", "Ash|Elm", "guessed-column"),
        ("Ash,N/A|Elm,2002", "Ash|Elm", "guessed-column"),
        ("Ref,Thing,When|B-1,Ash,2001|B-2,Elm,2002", "Ash|Elm", "guessed-column guessed-header"),
        ("Singer,Episode Title|Ito,Ash|Abe,Elm", "Ash|Elm", "guessed-column guessed-header"),
        ("Title,Year|Required,Optional|Ash,2001", "Ash", "note-rows"),
        ("Title,Author|Ash,Ito||Film,Director|Elm,Abe", "Ash|Film|Elm", "doubtful-rows"),
        ("Year,Title,|,Main,English|2001,Ash,Ash tree", "Ash", ""),
        ("Title,Year|English,|Ash,2001", "English|Ash", ""),
        ("Name|Ash", "Ash", "guessed-header"),
        ("Ash,2001|Title,Year|Elm,2002", "Elm", "rows-above-header"),
        ("Title|Ash|Title|Elm", "Ash|Title|Elm", "doubtful-rows"),
    ],
)
def test_header_detection_loses_no_row_silently(text, expected, notices):
    table = read(text)
    assert (titles(table), codes(table)) == (expected, notices)


@pytest.mark.parametrize(
    ("text", "fields", "notices"),
    [
        ("Title#,Title|T1,Ash", (None, "title"), ""),
        ("Name,Title|Ito,Ash", (None, "title"), ""),
        ("Name,Title|Ash,", (None, "title"), "ambiguous-column"),
        ("Title (ID),タイトル|7,Ash", (None, "title"), "ambiguous-column"),
        ("原題,題名|Ash,灰", (None, "title"), "ambiguous-column"),
        ("Title,Title|Ash,Elm", ("title", None), "ambiguous-column"),
        ("Title,Title|Ash,Ash", ("title", None), ""),
        ("Title,ISBN10,ISBN13|Ash,,978", ("title", None, "isbn"), ""),
        ("Title,Genre,Kind|Ash,film,book", ("title", None, "kind"), ""),
        ("Title,Genre|Ash,horror", ("title", None), "unused-column"),
        ("Title,Genre|Ash,film", ("title", "kind"), ""),
        ("Title,Last modified|Ash,2020|Elm,2021", ("title", None), ""),
        ("Title,Out|Ash,2020|Elm,2021", ("title", "year"), "guessed-column"),
        ("film,Ash|book,Elm", ("kind", "title"), "guessed-column"),
    ],
)
def test_columns_are_chosen_by_heading_and_values(text, fields, notices):
    table = read(text)
    assert (table.layout.fields, codes(table)) == (fields, notices)


def test_a_header_reveals_the_separator_of_a_short_table_with_many_notes():
    text = "Our list\nKind;Title\nbook;Ash\nTotal: 1 work\nPage 1 of 1\n* Draft\n"
    assert titles(read_table(text, SCHEMA)) == "Ash"


def test_total_with_a_duration_is_skipped_only_if_it_has_no_title():
    table = read("Code,Title,Length|Total,,0:03:21|a1,Ash,0:02:10|,Total,0:01:11")
    assert titles(table) == "Ash|Total"


def test_user_choices_override_header_and_column_detection():
    text = "Title,Label,Out|Ash,Elm,2001|Oak,Fir,2002"
    assert read(text, saved_columns={"label": "title", "out": None}).layout.fields == (None, "title", None)
    assert read(text, columns={0: "gone", 1: "title", 2: "title"}).layout.fields == (None, "title", None)
    assert titles(read(text, header_row=-1)) == "Title|Ash|Oak"
    assert read(text, columns={}).missing == (("title",),)
    assert not read(text, header_row=99).lines


def test_a_table_without_a_header_is_read_in_the_default_order():
    table = read("unknown,Ash|2002,Elm", replace(SCHEMA, default_order=("year", "title", "kind")))
    assert next(table.iter_rows()) == (1, {"year": "unknown", "title": "Ash"})


@pytest.mark.parametrize(
    "rows",
    [
        "Total,,2",
        "Grand total: 2 titles",
        "小　計,2件",
        "全2作品",
        "短編 計,2",
        "(2 rows affected)",
        "※価格は税込",
        "以下余白",
        "Page 1 of 3",
        "Printed on,2026-01-05",
        "|Quarterly list|Exported by Ito 2026-01-05",
        "◆ 短編",
        "0,0,0",
    ],
)
def test_totals_and_notes_are_skipped_with_a_notice_and_can_be_included(rows):
    text = f"Title,Kind,Year|Ash,film,2001|Elm,book,2002|{rows}"
    table = read(text)
    assert (titles(table), codes(table)) == ("Ash|Elm", "note-rows")
    assert len(read(text, answers={"note-rows": "include"}).layout.skipped) == 1


@pytest.mark.parametrize(
    "row",
    [
        "Total Recall",
        "Total,film",
        "Total,,2003",
        "1917",
        "-",
        "N/A",
        "Work",
        "合計の謎",
        "● Dot,film",
        "Note",
    ],
)
def test_titles_that_resemble_notes_are_read(row):
    table = read(f"Title,Kind,Year|Ash,film,2001|{row}|Elm,book,2002|{row}")
    assert (len(table.lines), codes(table)) == (4, "")


@pytest.mark.parametrize("row", ["|Oak", "【星の子】"])
def test_a_row_that_may_be_a_title_or_a_note_is_kept_with_a_notice(row):
    table = read(f"Title,Year|Ash,2001|Elm,2002|{row}")
    assert (len(table.lines), codes(table)) == (3, "doubtful-rows")


def test_example_rows_and_unused_numbered_rows_are_skipped():
    table = read("No.,Title,Year|例,Sample,2000|1,Ash,2001|2,,|3,,2003")
    assert (titles(table), list(table.lines)) == ("Ash|", [3, 5])


def test_a_row_with_too_many_cells_is_an_error():
    table = read("Title,Year|Ash,2001,|※ note|Elm, Oak,2002")
    assert [(index, issue.line, issue.column) for index, issue in table.row_errors.items()] == [
        (1, 4, "Year")
    ]


@pytest.mark.parametrize("mark", ["hidden", "struck"])
def test_hidden_and_struck_rows_are_skipped_until_the_user_includes_them(mark):
    rows = ("Title", "Year"), ("Ash", "2001"), ("Elm", "2002")
    source = build_table(*rows, links={(3, 0): "https://elm.example"}, **{mark: frozenset({2})})
    table = map_table(source, SCHEMA, ImportChoices(answers={f"{mark}-rows": "nonsense"}))
    assert (titles(table), titles(table.marked), codes(table)) == ("Elm", "Ash", f"{mark}-rows")
    assert table.links == {(0, "title"): "https://elm.example"}
    table = map_table(source, SCHEMA, ImportChoices(answers={f"{mark}-rows": "include"}))
    assert (titles(table), table.marked) == ("Ash|Elm", None)


def test_ditto_mark_repeats_the_row_above_even_if_only_one_of_them_is_hidden():
    rows = ("Title", "Year"), ("Ash", "2001"), ("Elm", "〃"), ("Fir", "2002"), ("Oak", "〃")
    table = map_table(build_table(*rows, hidden=frozenset({3, 4})), SCHEMA)
    assert list(table.cells["year"]) == list(table.marked.cells["year"]) == ["2001", "2002"]


def test_a_row_merged_across_the_table_is_a_section_heading():
    source = build_table(("Title", "Year"), ("Shorts", "Shorts"), ("Ash", "2001"), banners=frozenset({2}))
    assert titles(map_table(source, SCHEMA)) == "Ash"


LIST = (("Title", "Year"), ("Ash", "2001"))
LOG = (("When", "Who", "What"), ("2020", "Ito", "Added"))


@pytest.mark.parametrize(
    ("first", "second", "chosen", "notices"),
    [
        (SheetSummary("入力例", LIST, active=True), SheetSummary("B", LIST), "B", "other-sheets"),
        (SheetSummary("Example", LIST), SheetSummary("B", LIST[:1]), "B", "other-sheets"),
        (SheetSummary("History", LOG, active=True), SheetSummary("B", LIST), "B", ""),
        (SheetSummary("A", LIST[:1]), SheetSummary("B", LIST), "B", ""),
        (SheetSummary("A", LIST), SheetSummary("B", LIST, active=True), "B", "other-sheets"),
        (SheetSummary("A", LIST), SheetSummary("B", LOG), "A", "other-sheets"),
    ],
)
def test_the_sheet_with_the_table_is_chosen_and_others_are_reported(first, second, chosen, notices):
    source = replace(build_table(*LIST), summaries=(first, second))
    assert choose_sheet(HeadingMatcher(SCHEMA, {}), source) == chosen
    assert codes(map_table(replace(source, read_options=ReadOptions(sheet=chosen)), SCHEMA)) == notices


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("Title|" + "Ash|" * 101, "more than 100 rows"),
        ("Title|" + "A" * 10_000, "larger than 9 KB"),
        ("|".join(f"Title,Year,Extra {n}|Ash,2001" for n in range(31)), "too many tables"),
    ],
    ids=["rows", "bytes", "tables"],
)
def test_table_over_row_byte_or_table_limit_is_rejected(text, error):
    with pytest.raises(ReadError) as raised:
        read(text)
    assert error in str(raised.value)


def test_header_search_stops_at_first_data_row_after_clear_header(monkeypatch):
    weighed, weigh = [], header.weigh_row
    monkeypatch.setattr(header, "weigh_row", lambda *args: weighed.append(args[1]) or weigh(*args))
    rows = [["Title", "Year"], *([f"Pier {number}", "2019"] for number in range(20))]
    assert header.find_header(HeadingMatcher(SCHEMA, {}), rows).index == 0
    assert weighed == [0, 1]
