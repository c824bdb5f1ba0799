"""Identifiers on pages and in cells: what is known of each, and where it leads."""

from pathlib import Path

import pytest

from portal.works.fields import cell_parsers
from portal.works.fields.cell_parsers import CellError
from portal.works.fields.columns import Column, column_of
from portal.works.fields.identifiers import Scheme, check
from portal.works.fields.work import WorkRow
from tests.application.html_checks import page, text_of
from tests.application.small_app import seated, small_app
from tests.works.sample_lists import set_stage

ISBN = check("isbn", "9784088725093")
SHORT_ISAN, WIKIDATA = check("isan", "0000-0001-8CFA-0000"), check("wikidata", "Q42")


def test_a_page_says_what_is_known_of_a_number_and_leads_outwards_without_a_trace(tmp_path: Path, database):
    with small_app(tmp_path, database) as app:
        stage = set_stage()
        stage.fill(stage.one, WorkRow("霧の灯台守", identifiers=(ISBN, SHORT_ISAN, WIKIDATA)))
        answer = seated(app, stage.one).get(f"/campaigns/{stage.campaign_id}/works")
    text = text_of(page(answer.text))
    assert "ISBN 978-4-08-872509-3 ✓ check character fits" in text
    assert "ISAN 0000-0001-8CFA-0000 form only: check character left out" in text
    assert "Wikidata Q42 form only: no check character" in text
    assert (
        '<a href="https://www.wikidata.org/wiki/Q42" rel="noopener noreferrer nofollow">Wikidata Q42</a>'
        in answer.text
    )


@pytest.mark.parametrize(
    ("column", "text", "found"),
    [
        (Column.isbn, "9784088725093", (ISBN,)),
        (Column.isbn, "4-08-872509-3、978-4-08-872509-3(上)", (ISBN,)),
        (Column.isbn, "9784088725093,9784087250930", (ISBN, check("isbn", "9784087250930"))),
        (Column.isbn, "9784088725093 / 9784087250930", (ISBN, check("isbn", "9784087250930"))),
        (Column.doi, "10.1000/a,b, 10.1000/c", (check("doi", "10.1000/a,b"), check("doi", "10.1000/c"))),
        (Column.identifiers, "ISBN 9784088725093\nhttps://www.wikidata.org/wiki/Q42", (ISBN, WIKIDATA)),
        (Column.isrc, " | ", ()),
        (Column.isrc, "", ()),
    ],
)
def test_several_numbers_in_a_cell(column, text, found):
    assert cell_parsers.identifiers(column, text) == found


def test_one_wrong_number_in_a_cell_is_said():
    with pytest.raises(CellError, match="9784088725094"):
        cell_parsers.identifiers(Column.isbn, "9784088725093; 9784088725094")


@pytest.mark.parametrize(
    ("name", "column"),
    [
        ("ウィキデータ", Column.wikidata),
        ("Wikidata ID", Column.wikidata),
        ("国立国会図書館書誌ID", Column.ndl),
        ("全国書誌番号", Column.jpno),
        ("メディア芸術データベースID", Column.madb),
        ("ISBNコード", Column.isbn),
        ("UPC", Column.gtin),
    ],
)
def test_names_of_their_columns(name, column):
    assert column_of(name) is column


def test_every_scheme_has_a_column():
    assert {scheme.value for scheme in Scheme} <= {column.value for column in Column}
