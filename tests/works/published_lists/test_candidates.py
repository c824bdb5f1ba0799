"""The SQL condition keeps every row that can match, and drops plain rows that cannot."""

import json

import duckdb
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from portal.works.fields.work import WorkRow
from portal.works.published_lists.candidates import prepare_condition
from portal.works.published_lists.matching import WorkIndex, compare
from portal.works.published_lists.reading import RowParser

pytestmark = pytest.mark.variation

TITLE_PIECES = [
    "The ", "a ", "An ", "Salt", "road", " ", ": ", ", the", ", or ", " - ", "-", ".", "'", "!", "2", " Vol. 2",
    " book2", " No 2", " S2", " II", " ix", " Season 2", " part two", ": A Novel", "- a memoir", " (Tides)",
    " & ", ";", "é", "Ｓ", "しお", " - Mira Holt", ".epub", "\n", "x" * 500,
]  # fmt: skip
CELLS = [
    "9780306406157", "978-0-306-40615-7", "0306406152", "306406152", "080442957X", '="9780306406157"',
    "12345,0306406152", "９７８０３０６４０６１５７", "036000291452", "00036000291452", "36000291452", "B01ABCDE23",
    "JP-AB1-24-00017", "jpab12400017", "tt0012345", "12345", "aB-cdefghiQ", " aB-cdefghiQ",
    "https://youtu.be/aB-cdefghiQ", "https://www.youtube.com/watch?v=aB-cdefghiQ", "youtu.be/aB-cdefghiQ?t=1",
    "https://www.imdb.com/title/tt0012345/", "https://www.amazon.co.jp/dp/0306406152",
    "https://doi.org/10.5555/abc", "https://www.wikidata.org/wiki/Q42", "https://id.ndl.go.jp/bib/023456781",
    "https://www.studio.example/a%20b/?utm_x=1", "http://Studio.example:80/a", "https://studio.example",
    '["https://studio.example/a"]',
]  # fmt: skip


def select_candidates(works, columns, rows):
    with duckdb.connect(config={"threads": 1}) as connection:
        condition = prepare_condition(connection, WorkIndex(works), columns)
        cells = "SELECT r[1] c0, r[2] c1, r[3] c2 FROM unnest(?::JSON::VARCHAR[][]) t(r)"
        return connection.execute(f"FROM ({cells}) WHERE {condition}", [json.dumps(rows)]).fetchall()


def assert_no_match_is_lost(works, columns, rows):
    lost = set(rows) - set(select_candidates(works, columns, rows))
    assert compare(works, [RowParser(columns).parse(1, row) for row in lost]) == {}


@settings(max_examples=15, deadline=None)
@given(st.lists(st.sampled_from(TITLE_PIECES), max_size=3).map("".join), st.sampled_from(["", ": Dawn"]))
def test_scan_loses_no_title_match(ending, subtitle):
    # Each title has its own word, so that another work's key cannot select its row.
    titles = [
        title
        for number, piece in enumerate(TITLE_PIECES)
        for title in (f"Q{number}q{piece}{ending}", f"{piece}Z{number}z{ending}", f"K{number}k{piece}tide")
    ]
    works = [WorkRow(title, creators=("Mira Holt",)) for title in [*titles, "Kite (3)"]]
    rows = [(title + subtitle, "Mira Holt", "") for title in titles]
    rows += [("Kite", "Mira Holt", "3"), *((f"Mira Holt - {title}", "", "") for title in titles)]
    assert_no_match_is_lost(works, {0: "title", 1: "creators", 2: "volume"}, rows)


@pytest.mark.parametrize(
    "column", ["isbn", "asin", "gtin", "identifiers", "isrc", "imdb", "youtube", "url", "doi"]
)
def test_scan_loses_no_identifier_or_url_match(column):
    parsed = [RowParser({0: column}).parse(1, [cell]) for cell in CELLS]
    works = [WorkRow("Salt", identifiers=tuple(row.identifiers)) for row in parsed]
    works += [WorkRow("Salt", url=cell) for cell in CELLS if "example" in cell]
    assert compare(works, parsed)
    assert_no_match_is_lost(works, {0: column}, [(cell, "", "") for cell in CELLS])


def test_plain_rows_of_other_works_are_not_selected():
    rows = [(title, "9780306406157", "https://other.example/a") for title in ("The Salt: Dawn", "Low Tide")]
    works = [WorkRow("Salt", published="2001", url="https://studio.example/a")]
    assert select_candidates(works, {0: "title", 1: "isbn", 2: "url"}, rows) == rows[:1]
