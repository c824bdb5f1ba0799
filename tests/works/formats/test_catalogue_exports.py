"""Quirks of exported catalogues that must not stop an import."""

import pytest

from portal.table_imports.spreadsheets.table import ReadError
from portal.works.formats.spreadsheet import read_works_file


@pytest.mark.parametrize("title", ['Quay 12" Mix', 'Quay, 12"'])
def test_inch_mark_in_a_quoted_cell_is_text(title):
    result = read_works_file(f'Title,Artist\n"{title}","Kay Dunn"\n"Salt","Zuri"\n'.encode())
    assert [row.title for row in result.rows] == [title, "Salt"]


def test_inch_mark_in_a_row_of_another_width_is_rejected():
    with pytest.raises(ReadError):
        read_works_file(b'Title,Artist\n"Quay 12" Mix,Kay Dunn"\n')


@pytest.mark.parametrize(
    ("other", "is_skipped"), [("In copyright", True), ("adaptation", False), ("none", False)]
)
def test_rights_column_is_skipped_only_if_no_value_fits(other, is_skipped):
    result = read_works_file(f"Title,Rights\nBoats,In copyright\nMarket,{other}\n".encode())
    assert (len(result.rows) == 2) is is_skipped
    assert ("unused-column" in {notice.code for notice in result.report.notices}) is is_skipped
