"""A hidden column gets a notice if it is imported."""

import io

import pytest
import xlsxwriter

from portal.works.fields.schema import WORKS_SCHEMA
from tests.support.mapped_tables import read_table
from tests.works.workbooks import build_ods, ods_sheet

ROWS = [["Title", "Alias", "Shelf"], ["Fog", "Project Nine", "top"]]


def read_notices(data):
    return [notice.code for notice in read_table(data, WORKS_SCHEMA).layout.notices]


@pytest.mark.variation
@pytest.mark.parametrize(("hidden", "expected"), [("C:C", ["hidden-columns"]), ("D:D", [])])
def test_hidden_xlsx_column_gets_notice_only_if_imported(hidden, expected):
    out = io.BytesIO()
    with xlsxwriter.Workbook(out, {"in_memory": True}) as book:
        sheet = book.add_worksheet()
        sheet.set_column(hidden, None, None, {"hidden": True})
        for line, row in enumerate(ROWS):
            sheet.write_row(line, 1, row)
    assert read_notices(out.getvalue()) == expected


def test_hidden_ods_column_gets_notice():
    columns = '<table:table-column/><table:table-column table:visibility="collapse"/>'
    assert read_notices(build_ods(ods_sheet(*ROWS).replace(">", ">" + columns, 1))) == ["hidden-columns"]
