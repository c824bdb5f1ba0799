"""Column-level decisions in a works list, and which invalid cells are warnings, not row errors."""

from fractions import Fraction

import pytest

from portal.works.fields.columns import ColumnMapping, WorkField
from portal.works.fields.validation import parse_work_row
from portal.works.fields.work import WorkRow
from portal.works.formats.column_rules import MAX_QUESTIONS_PER_COLUMN
from portal.works.formats.spreadsheet import WorksImportOptions, import_options_from_json, read_works_file
from portal.works.formats.spreadsheet_export import write_csv
from portal.works.matching.diff import match_imported_works
from tests.support.workbooks import build_workbook


def read(text, answers=None):
    result = read_works_file(text.encode(), options=WorksImportOptions(answers=answers or {}))
    report = result.report
    assert report.total == len(result.rows) + result.left_out + len(report.skipped)
    return result


def read_column(heading, *cells, answer=None):
    """Read one work per cell, giving *answer* to every question."""
    text = f"Title\t{heading}\n" + "".join(f"Fog {number}\t{cell}\n" for number, cell in enumerate(cells))
    result = read(text)
    return read(text, {question.key: answer for question in result.report.questions}) if answer else result


def values(result, name):
    return list(result.rows.fields[name])


OPTIONAL = [
    ("Year", "someday"), ("Kind", "diorama"), ("ISBN", "9784088725094"), ("URL", "javascript:alert(1)"),
    ("Country of origin", "Atlantis"), ("Your role", "friend"), ("Reading", "a\x07b"), ("Your code", "#REF!"),
]  # fmt: skip


@pytest.mark.parametrize(("heading", "cell"), OPTIONAL)
def test_bad_optional_cell_warns_and_keeps_the_row(heading, cell):
    result = read_column(heading, cell)
    assert list(result.rows) == [WorkRow("Fog 0", line=2)]
    assert [(warning.line, warning.column) for warning in result.report.warnings] == [(2, heading)]


@pytest.mark.parametrize("column", [WorkField.published, WorkField.kind, WorkField.consent, WorkField.url])
def test_work_form_rejects_invalid_optional_fields(column):
    assert parse_work_row({WorkField.title_main: "Fog", column: "diorama"}, lambda *_: None) is None


@pytest.mark.parametrize(
    ("heading", "cell"),
    [
        ("Territories", "Atlantis"), ("Rights", "stage only"), ("Your share", "some"), ("Rights from", "20x1"),
        ("Rights until", "by contract"), ("Co-owners", "#N/A"), ("Co-owners", "〃"), ("Rights until", "3/4/2031"),
    ],
)  # fmt: skip
def test_unreadable_rights_restriction_is_a_row_error(heading, cell):
    result = read_column(heading, cell)
    assert (len(result.rows), [problem.column for problem in result.problems]) == (0, [heading])


def test_member_can_choose_to_ignore_unknown_territory():
    result = read_column("Territories", "Atlantis", "JP", answer="ignore")
    assert values(result, "territories") == [(), ("JP",)]


@pytest.mark.parametrize("heading", ["Your share", "Territories"])
def test_claim_of_none_is_a_row_error_unless_ignored(heading):
    result = read_column(heading, "なし", "不明")
    assert (values(result, "title"), [problem.line for problem in result.problems]) == (["Fog 1"], [2])
    assert len(read_column(heading, "なし", "不明", answer="ignore").rows) == 2


@pytest.mark.parametrize("cell", ["ask legal", "-", "不明", "△", "#N/A"])
def test_unclear_consent_is_withheld_until_decided(cell):
    result = read_column("Listing", cell, "public", "", cell)
    assert values(result, "consent") == ["withheld", "public", None, "withheld"]
    assert (len(result.report.questions), len(result.report.warnings)) == (1, 2)
    decided = read_column("Listing", cell, answer="addressee")
    assert (values(decided, "consent"), decided.report.warnings) == (["addressee"], ())
    assert values(read_column("Listing", cell, answer="no such option"), "consent") == ["withheld"]


def test_invalid_row_retains_column_decisions_and_reports_every_bad_cell():
    result = read("Title,Listing,Share %,Territories,Year\nFog,perhaps,1,Atlantis,someday\n")
    cells = result.unread[0].cells
    assert (cells[WorkField.consent], cells[WorkField.share]) == ("withheld", "1%")
    assert [problem.column for problem in result.problems] == ["Territories", "Year"]
    assert result.report.warnings == ()


def test_unknown_kind_prompts_one_question_for_all_spellings():
    result = read_column("Kind", "Diorama", "film", "ＤＩＯＲＡＭＡ", answer="illustration")
    assert values(result, "kind") == ["illustration", "film", "illustration"]
    assert [question.answer for question in result.report.questions] == ["illustration"]


def test_questions_are_limited_to_the_most_frequent_words():
    questions = read_column("Kind", *(f"zq{n}" for n in range(40)), "zq39").report.questions
    assert len(questions) == MAX_QUESTIONS_PER_COLUMN
    assert "zq39" in str(questions[0].prompt)


def test_date_order_is_inferred_from_column_or_prompted():
    assert values(read_column("Year", "3/4/2001", "25/4/2001"), "published") == ["2001-04-03", "2001-04-25"]
    undecided = read_column("Year", "3/4/2001", "5/6/2002")
    assert (values(undecided, "published"), len(undecided.report.questions)) == (["", ""], 1)
    assert values(read_column("Year", "3/4/2001", answer="month-first"), "published") == ["2001-03-04"]


@pytest.mark.parametrize(
    ("heading", "cells", "answer", "share", "asks"),
    [
        ("持分（％）", ["1", "40"], None, "1/100", False),
        ("Share", ["1", "40"], None, "1/100", True),
        ("Share", ["1", "40"], "fraction", "1", True),
        ("Share %", ["0,5", "0,25"], None, "1/200", True),
        ("Share", ["0.5", "1"], None, "1/2", False),
    ],
)
def test_share_unit_is_inferred_from_column_or_prompted(heading, cells, answer, share, asks):
    result = read_column(heading, *cells, answer=answer)
    assert (result.rows[0].share, bool(result.report.questions)) == (Fraction(share), asks)


def test_ditto_marks_repeat_the_cell_above():
    result = read_column("Listing", "withheld", "〃", "同上")
    assert (values(result, "consent"), result.report.questions) == (["withheld"] * 3, ())


def test_placeholders_are_read_as_empty_unless_they_are_real_titles():
    assert values(read_column("Your code", "-", "N/A", "c1"), "code") == ["", "", "c1"]
    result = read_column("English title", "N/A", "Unknown")
    assert values(result, "title_en") == ["", "Unknown"]
    assert [notice.code for notice in result.report.notices] == ["placeholder-titles"]
    titles = ["Fog", "Ditto", "-", "N/A", "Work", "1917", "Total Recall"]
    exported = read_works_file(write_csv([WorkRow(title, title_en=title) for title in titles], "en"))
    assert values(exported, "title") == values(exported, "title_en") == titles


def test_title_column_of_years_is_preferred_to_name_column():
    assert values(read("Title,Name\n1984,Ann\n2046,Ben\n"), "title") == ["1984", "2046"]


def test_link_text_is_read_as_its_target():
    def write(book):
        sheet = book.add_worksheet()
        sheet.write_row("A1", ["Title", "URL"])
        sheet.write("A2", "Fog")
        sheet.write_url("B2", "https://c.example/fog", string="Details")

    assert values(read_works_file(build_workbook(write)), "url") == ["https://c.example/fog"]


def update(old, new):
    """Match the works in CSV text *new* against those in *old*, as a second import does."""
    existing, result = read(old).rows, read(new)
    numbers = range(1, len(existing) + 1)
    return match_imported_works(existing, numbers, result.rows, result.fields, result.ignored_cells)


def test_warning_does_not_erase_an_existing_value():
    header = "Title,Kind,Year,ISBN,URL\n"
    matches = update(
        header + "Fog,film,2001,9784088725093,https://c.example/1\nHaze,tv,2002,,\n",
        header + "Fog,diorama,someday,978,nowhere\nHaze,tv,,,https://c.example/2\n",
    )
    assert (matches.targets[0], matches.same[0], matches.works[1].published) == (1, True, "")


def test_corrected_file_completes_the_work_instead_of_adding_one():
    header = "Title,Kind,Year\n"
    matches = update(
        header + "Fog,film,someday\nHaze,diorama,2002\nMist,film,someday\n",
        header + "Fog,film,2001\nHaze,tv,2002\nMist,novel,2003\n",
    )
    assert matches.targets == (1, 2, None)


def test_listing_column_of_a_later_table_updates_only_its_rows():
    matches = update(
        "Title,Year,Listing\nFog,2001,addressee\nHaze,2002,public\n",
        "Title,Year,\nFog,2001,\nTitle,Year,Listing\nHaze,2002,withheld\n",
    )
    assert list(matches.works.fields["consent"]) == ["addressee", "withheld"]


def test_import_option_answers_round_trip_through_json():
    options = WorksImportOptions(answers={"share-unit": "percent"})
    assert import_options_from_json(options.as_json()) == options


def test_header_is_detected_and_columns_without_one_are_guessed():
    assert read("Our list,\n題名,Year\nFog,2001\n").mapping == ColumnMapping(
        1, ("題名", "Year"), (WorkField.title_main, WorkField.published)
    )
    result = read("Fog,https://c.example/1\nHaze,https://c.example/2\n")
    assert result.mapping.columns == (WorkField.title_main, WorkField.url)


def test_negated_heading_that_the_user_maps_to_listing_is_asked_about():
    options = WorksImportOptions(columns={0: WorkField.title_main, 1: WorkField.consent})
    result = read_works_file(b"Title,Do not disclose\nFog,yes\nDew,no\n", options=options)
    assert (values(result, "consent"), len(result.report.questions)) == (["withheld"] * 2, 2)


def test_identical_row_is_skipped_unless_included():
    text = "Title,Year,Shelf\nFog,2001,A\nFog,2001,B\nFog,2001,A\n"
    result = read(text)
    assert (values(result, "line"), [row.line for row in result.report.reported_skips]) == ([2, 3], [4])
    assert values(read(text, {"duplicate-rows": "include"}), "line") == [2, 3, 4]


def test_skipping_identical_rows_keeps_the_meaning_of_ditto_marks():
    result = read("Title,Year\nFog,2001\n〃,2005\nDew,2002\n〃,2005\nFog,2001\nIce,〃\n")
    assert values(result, "title") == ["Fog", "Fog", "Dew", "Dew", "Ice"]
    assert result.rows[4].published == "2001"


def test_ditto_marks_repeat_their_own_column_of_creators():
    result = read("タイトル\t作詞\t作曲\n春の川\t森野一\t海野二\n夏の空\t〃\t空野三\n")
    assert values(result, "creators")[1] == ("森野一", "空野三")
