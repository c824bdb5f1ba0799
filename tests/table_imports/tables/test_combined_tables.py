"""Headers in two languages, and sheets that are imported together."""

from dataclasses import replace
from fractions import Fraction

import pytest

from portal.core.i18n.messages import msg
from portal.members.registry.cells import parse_row
from portal.members.registry.columns import MEMBERS_SCHEMA
from portal.sending.signers import SIGNERS_SCHEMA, read_signer_table
from portal.table_imports.spreadsheets.reader import open_table
from portal.table_imports.spreadsheets.table import ReadError, ReadOptions
from portal.table_imports.tables.choices import ImportChoices
from portal.table_imports.tables.values.numbers import expand_exponent, parse_share
from portal.works.fields.schema import WORKS_SCHEMA
from portal.works.formats.error_report import write_error_report
from portal.works.formats.row_validation import RowProblem
from tests.support.table_imports import read_table
from tests.support.workbooks import build_xlsx

pytestmark = pytest.mark.usefixtures("read_workbooks_in_process")


def select(sheet):
    return ImportChoices(file=ReadOptions(sheet=sheet))


@pytest.mark.parametrize(
    ("schema", "text", "lines"),
    [
        (WORKS_SCHEMA, "Title,Shelf\n題名,棚\n灯,上", [3]),
        (WORKS_SCHEMA, "題名,棚\nTitle,上\n灯,下", [2, 3]),
        (WORKS_SCHEMA, "題名,種別\nTitle,film\n灯,book", [2, 3]),
        (MEMBERS_SCHEMA, "会社名,支部\nCompany name,Branch\n株式会社白樺,東", [3]),
        (SIGNERS_SCHEMA, "Firma,E-Mail-Adresse\nCompany,Email\nOtter,i@o.example", [3]),
    ],
)
def test_header_in_a_second_language_is_not_a_row(schema, text, lines):
    table = read_table(text.encode(), schema)
    assert (list(table.lines), table.missing) == (lines, ())


def test_sheets_with_the_same_headings_are_read_together():
    data = build_xlsx(
        [["Title", "Year"], ["Ash", 2001]],
        [["Spring list"], ["Second half"], ["Year", "Title"], [2002, "Elm"], [2001, "Ash"]],
        [["Title", "ISBN"], ["Oak"]],
    )
    selection = "/".join(read_table(data, WORKS_SCHEMA).layout.matching_sheets)
    table = read_table(data, WORKS_SCHEMA, select(selection))
    report = table.build_report(failed=0)
    assert (selection, list(table.cells["title"])) == ("Sheet1/Sheet2", ["Ash", "Elm"])
    assert report.total == report.imported + len(report.skipped) == 7
    assert {"added-sheet", "other-sheets", "duplicate-rows"} <= {notice.code for notice in report.notices}
    table = read_table(data, replace(WORKS_SCHEMA, skips_duplicates=False), select(selection))
    assert "repeated-rows" in {notice.code for notice in table.layout.notices}


@pytest.mark.integration
def test_signers_are_read_from_several_sheets_and_unknown_sheet_is_rejected():
    header = ["Company", "Name", "Email"]
    data = build_xlsx([header, ["Otter", "Ida", "i@o.example"]], [header, ["Tal", "Bo", "b@t.example"]])
    parsed = read_signer_table(data, select("Sheet1/Sheet2/Sheet1"))
    assert ([signer.name for signer in parsed.signers], parsed.problems) == (["Ida", "Bo"], ())
    with pytest.raises(ReadError, match="Other"):
        read_signer_table(data, select("Sheet1/Other"))


@pytest.mark.integration
def test_error_report_of_combined_sheets_marks_the_right_row():
    data = build_xlsx([["Title", "Year"], ["Ash", 2001]], [["Title", "Year"], [None, 2002], ["Elm", 2003]])
    options = ReadOptions("xlsx", "", "Sheet1/Sheet2")
    report = write_error_report(data, options, 0, [RowProblem(line=4, column="", message=msg("Name"))], "en")
    assert open_table(report.data, max_rows=9).grid.rows(3, 4) == (("Name", "", "2002"),)


def test_small_exponents_and_no_break_spaces_are_normalized():
    assert (parse_share("2.50E-01"), expand_exponent("1.23E+05")) == (Fraction(1, 4), "1.23E+05")
    row = parse_row({"name_en": "Otter\xa0Press", "weight": "2.00E+01"}, {}, {}, detect_language=False)
    assert (row.values["name_en"], row.values["weight"]) == ("Otter Press", "20")
