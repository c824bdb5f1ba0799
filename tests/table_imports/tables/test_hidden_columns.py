"""A hidden column is skipped and reported unless it is included, but still restricts works."""

import pytest

from portal.members.registry.spreadsheet import read_members_csv
from portal.sending.signers import SIGNERS_SCHEMA
from portal.table_imports.contacts.reader import read_contacts
from portal.table_imports.spreadsheets.reader import open_table
from portal.table_imports.spreadsheets.table import ReadOptions
from portal.table_imports.tables.choices import ImportChoices
from portal.table_imports.tables.saved_choices import build_saved_key
from portal.works.fields.columns import WorkField
from portal.works.formats.error_report import write_error_report
from portal.works.formats.spreadsheet import WorksImportOptions, read_works_file
from tests.support.workbooks import (
    build_hidden_columns,
    build_marked_sheet,
    build_ods,
    build_raw_xlsx,
    ods_sheet,
    xlsx_rows,
    xlsx_sheet,
)

pytestmark = pytest.mark.usefixtures("read_workbooks_in_process")

ROWS = [["Title", "Author", "Year"], ["Fog", "Jane Realname", "2001"]]
BOTH_SHEETS = ReadOptions(sheet="Sheet1/Sheet2")


def read(data, **options):
    return read_works_file(data, options=WorksImportOptions(**options))


def list_notices(report):
    return [notice.code for notice in report.notices]


@pytest.mark.parametrize(
    "options",
    [
        {},
        {
            "remembered": {
                build_saved_key("Author", ROWS[0]): WorkField.creators,
                "author": WorkField.creators,
            }
        },
        {"columns": {0: WorkField.title_main, 1: WorkField.creators, 2: WorkField.published}},
    ],
)
def test_hidden_column_is_skipped_and_reported(options):
    result = read(build_hidden_columns((1, ROWS)), **options)
    assert [(row.title, row.creators, row.published) for row in result.rows] == [("Fog", (), "2001")]
    assert list_notices(result.report) == ["hidden-columns"]


def test_hidden_ods_column_is_skipped_until_it_is_included():
    columns = '<table:table-column/><table:table-column table:visibility="collapse"/>'
    data = build_ods(ods_sheet(*ROWS).replace(">", ">" + columns, 1))
    assert read(data).rows[0].creators == ()
    assert read(data, answers={"hidden-columns": "include"}).rows[0].creators == ("Jane Realname",)


@pytest.mark.variation
def test_column_without_width_is_hidden():
    columns = '<cols><col min="2" max="2" width="0"/></cols><sheetData'
    data = build_raw_xlsx(sheet_xml=xlsx_sheet(xlsx_rows(*ROWS)).replace("<sheetData", columns))
    assert read(data).report.hidden_columns == {1}


@pytest.mark.variation
def test_empty_hidden_column_is_not_reported():
    assert list_notices(read(build_hidden_columns((0, [["", *row] for row in ROWS]))).report) == []


@pytest.mark.variation
def test_visible_column_is_read_beside_a_hidden_one_with_the_same_heading():
    data = build_hidden_columns((0, [["Title", "Title"], ["Project Nine", "Fog"]]))
    assert [row.title for row in read(data).rows] == ["Fog"]


def test_column_that_a_later_sheet_hides_is_skipped_in_each_sheet():
    later = [["Author", "Title", "Year"], ["Tom Truename", "Mist", "2002"]]
    rows = read(build_hidden_columns((None, ROWS), (0, later)), read_options=BOTH_SHEETS).rows
    assert [(row.title, row.creators) for row in rows] == [("Fog", ()), ("Mist", ())]


def test_hidden_listing_restricts_without_a_question():
    rows = [["Title", "Listing"], ["Fog", "Withheld"], ["Mist", "Public"], ["Rain", "Ask Ida"]]
    result = read(build_hidden_columns((1, rows)))
    assert [row.consent for row in result.rows] == ["withheld", None, "withheld"]
    assert not result.doubts


def test_hidden_column_that_may_restrict_is_asked_about():
    assert read(build_hidden_columns((1, [["Title", "NDA"], ["Fog", "yes"], ["Mist", "no"]]))).doubts


@pytest.mark.parametrize("note", ["confidential: author dispute", "Please call us about the dispute"])
def test_hidden_cells_are_quoted_only_if_their_column_is_included(note):
    rows = [["Title", "Notes"], ["Fog", ""], ["Elm Bear", note], ["", note], ["Rain", ""]]
    data = build_hidden_columns((1, rows))
    asked = read(data)
    assert asked.doubts.is_open
    answered = read(data, answers={line.key: "omit" for line in asked.doubts.lines})
    for result in (asked, answered):
        assert "dispute" not in repr((result.doubts, result.report))
    included = read(data, answers={"hidden-columns": "include"})
    assert "dispute" in repr(included.doubts.lines)
    assert "dispute" in repr(included.report.top)


def test_question_about_a_hidden_column_does_not_quote_its_notes():
    rows = [["Title", "NDA"], ["Fog", "until the dispute ends"], ["Mist", ""]]
    (question,) = read(build_hidden_columns((1, rows))).doubts.columns
    assert "dispute" not in repr(question)
    rows = read(build_hidden_columns((1, rows)), answers={question.key: "filled"}).rows
    assert [row.title for row in rows if row.consent == "withheld"] == ["Fog"]


def test_skipped_rows_do_not_quote_hidden_cells():
    rows = [["Works", "Old dispute"], ["Title", "Notes", "Year"], *[["Fog", "New dispute", "2001"]] * 2]
    skipped = read(build_hidden_columns((1, rows))).report.reported_skips
    assert [row.text for row in skipped] == ["Works", "Fog, 2001"]


def test_hidden_listing_of_a_later_sheet_restricts():
    later = [["Listing", "Title", "Year"], ["Recipient only", "Mist", "2002"]]
    rows = read(build_hidden_columns((None, ROWS), (0, later)), read_options=BOTH_SHEETS).rows
    assert [row.consent for row in rows] == [None, "addressee"]


def test_hidden_column_that_was_saved_as_the_listing_restricts():
    rows = [["Title", "Shelf"], ["Fog", "Recipient only"], ["Mist", "Public"]]
    saved = {build_saved_key("Shelf", rows[0]): WorkField.consent}
    result = read(build_hidden_columns((1, rows)), remembered=saved)
    assert [row.consent for row in result.rows] == ["addressee", None]


@pytest.mark.variation
def test_error_report_keeps_rows_and_columns_left_out():
    def report(data):
        return write_error_report(data, open_table(data, max_rows=9).read_options, 0, (), "en").data

    assert read(report(build_hidden_columns((1, ROWS)))).rows[0].creators == ()
    marked = build_marked_sheet(["Title"], [("hidden", "Tide"), ("struck", "Kite"), ("", "Moon")])
    assert [row.title for row in read(report(marked)).rows] == ["Moon"]


@pytest.mark.variation
@pytest.mark.parametrize("header", [[["Company", "Name", "Name", "Email"]], []])
def test_member_and_contact_lists_skip_a_hidden_column(header):
    rows = [*header, ["Alder Ltd", "Old Signer", "Ida Lee", "ida@alder.example"]]
    data = build_hidden_columns((1, rows))
    contacts, members = read_contacts(data, SIGNERS_SCHEMA, None), read_members_csv(data)
    assert [row.values["name"] for row in contacts.rows] == ["Ida Lee"]
    assert "Old Signer" not in contacts.text + repr(members.rows)
    assert "Ida Lee" in repr(members.rows)
    for report in (contacts.report, members.report):
        assert list_notices(report).count("hidden-columns") == 1
    included = read_members_csv(data, ImportChoices(answers={"hidden-columns": "include"}))
    assert "Old Signer" in repr(included.report.top)
