"""Reading a published list."""

import pytest

from portal.table_imports.spreadsheets.table import ReadError
from portal.works.published_lists import reading
from portal.works.published_lists.matching import ListRow
from portal.works.published_lists.reading import read_list
from tests.support.workbooks import build_xlsx


def test_rows_beyond_the_sample_are_read_on_every_iteration(monkeypatch):
    monkeypatch.setattr(reading, "_TOP_ROWS", 3)
    text = '目録\n書名,著者\n塩の道,星野葵\n\n"潮\n騒",森川凛\n"灯" の町,星野葵\n合計\n'
    rows = read_list(text.encode("cp932"))
    expected = [
        ListRow(3, ["塩の道"], ["星野葵"], []),
        ListRow(5, ["潮\n騒"], ["森川凛"], []),
        ListRow(7, ['"灯" の町'], ["星野葵"], []),
        ListRow(8, ["合計"], [], []),
    ]
    assert (len(rows), list(rows), list(rows)) == (4, expected, expected)


def test_notices_name_the_columns_and_count_invalid_identifiers():
    rows = read_list(b"Title,Book Author,ISBN13,ISBN10,ISSN\nSalt,M. Holt,9.78E+12,0306406152,0378-5955\n")
    assert [identifier.key for row in rows for identifier in row.identifiers] == ["isbn:9780306406157"]
    assert [str(notice.message) for notice in rows.notices] == [
        "Column 1 (Title) was read as “Work title”.",
        "Column 2 (Book Author) was read as “Creators”.",
        "Column 3 (ISBN13) was read as “ISBN”.",
        "Column 4 (ISBN10) was read as “ISBN”.",
        "These columns were not compared: 5 (ISSN).",
        "Rows with an invalid identifier: 1 (the first is on line 2). Their other cells were compared.",
    ]


def test_bare_isbns_need_no_header():
    assert [len(row.identifiers) for row in read_list(b"9780306406157\n0306406152\n")] == [1, 1]


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"", "empty"),
        (b"Title,Author\n", "empty"),
        (b"%PDF-1.7", "PDF files"),
        (b"Title,Price\nSalt,20\n", "needs a column"),
        (b"Title,Author\n" + b"Salt,M. Holt\n" * 6, "up to 1,000,000 rows"),
        (b"Title,Author\n" + b"Salt,M. Holt\n" * 200, "up to 1,000,000 rows"),
        (b"Title,Author\n" + b"Salt,M. Holt\n" * 4 + b'"Tide,T. Reed\n', "line 6"),
        (b"x" * 5_000, "larger than"),
    ],
    ids=range(8),
)
def test_unusable_list_is_rejected_before_any_comparison(data, message, monkeypatch):
    for name, value in {"_TOP_ROWS": 3, "MAX_LIST_ROWS": 5, "MAX_LIST_BYTES": 4_000}.items():
        monkeypatch.setattr(reading, name, value)
    with pytest.raises(ReadError, match=message):
        read_list(data)


@pytest.mark.integration
def test_workbook_is_read_up_to_its_own_limit():
    rows = [["Title", "Author"], ["Salt", "Mira Holt"]]
    assert list(read_list(build_xlsx(rows))) == [ListRow(2, ["Salt"], ["Mira Holt"], [])]
    with pytest.raises(ReadError, match="100,000 rows as a workbook"):
        read_list(build_xlsx([*rows, *[[]] * 200_000, ["Tide"]]))
