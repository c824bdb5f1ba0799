"""Identifiers on pages and in cells: validation status, links and column headings."""

import pytest

from portal.works.fields import identifier_cells
from portal.works.fields.cell_text import CellError
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import IdentifierScheme, parse_identifier
from portal.works.fields.work import WorkRow
from portal.works.formats.spreadsheet import read_works_file
from tests.support.app import client_with_new_seat
from tests.support.html_checks import page, text_of
from tests.support.works.sample_lists import make_works_scenario

ISBN = parse_identifier("isbn", "9784088725093")
SHORT_ISAN, WIKIDATA = parse_identifier("isan", "0000-0001-8CFA-0000"), parse_identifier("wikidata", "Q42")


@pytest.mark.variation
def test_works_page_shows_identifier_validity_and_noreferrer_links(app):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, WorkRow("霧の灯台守", identifiers=(ISBN, SHORT_ISAN, WIKIDATA)))
    response = client_with_new_seat(app, scenario.one).get(f"/campaigns/{scenario.campaign_id}/works")
    text = text_of(page(response.text))
    assert "ISBN 978-4-08-872509-3 ✓ check digit valid" in text
    assert "ISAN 0000-0001-8CFA-0000 format checked (check digit omitted)" in text
    assert "Wikidata Q42 format checked (this type has no check digit)" in text
    assert (
        '<a href="https://www.wikidata.org/wiki/Q42" rel="noopener noreferrer nofollow">Wikidata Q42</a>'
        in response.text
    )


@pytest.mark.parametrize(
    ("column", "text", "expected"),
    [
        (WorkField.isbn, "9784088725093", (ISBN,)),
        (WorkField.isbn, "4-08-872509-3、978-4-08-872509-3(上)", (ISBN,)),
        (WorkField.isbn, "9784088725093,9784087250930", (ISBN, parse_identifier("isbn", "9784087250930"))),
        (WorkField.isbn, "9784088725093 / 9784087250930", (ISBN, parse_identifier("isbn", "9784087250930"))),
        (
            WorkField.doi,
            "10.1000/a,b, 10.1000/c",
            (parse_identifier("doi", "10.1000/a,b"), parse_identifier("doi", "10.1000/c")),
        ),
        (WorkField.identifiers, "ISBN 9784088725093\nhttps://www.wikidata.org/wiki/Q42", (ISBN, WIKIDATA)),
        (WorkField.isrc, " | ", ()),
        (WorkField.isrc, "", ()),
    ],
)
def test_cell_with_several_identifiers_is_split_and_deduplicated(column, text, expected):
    assert identifier_cells.parse_identifiers(column, text) == expected


def test_cell_error_names_the_invalid_identifier():
    with pytest.raises(CellError, match="9784088725094"):
        identifier_cells.parse_identifiers(WorkField.isbn, "9784088725093; 9784088725094")


@pytest.mark.parametrize(
    ("name", "column"),
    [
        ("ウィキデータ", WorkField.wikidata),
        ("Wikidata ID", WorkField.wikidata),
        ("国立国会図書館書誌ID", WorkField.ndl),
        ("全国書誌番号", WorkField.jpno),
        ("メディア芸術データベースID", WorkField.madb),
        ("ISBNコード", WorkField.isbn),
        ("UPC", WorkField.gtin),
    ],
)
def test_identifier_column_headings_map_to_fields(name, column):
    data = f'"{name}",Romanised title\n-,Kiri\n'.encode()
    assert read_works_file(data).mapping.columns[0] is column


def test_every_identifier_scheme_has_a_column():
    assert {scheme.value for scheme in IdentifierScheme} <= {column.value for column in WorkField}
