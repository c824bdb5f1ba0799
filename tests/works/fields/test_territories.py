"""Territories: parsing codes and names in both languages, and compatibility with earlier digests."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.table_imports.tables.values.countries import get_country_codes
from portal.works.fields.columns import WorkField
from portal.works.fields.territories import (
    WORLD,
    UnknownTerritoryError,
    format_territories,
    get_territory_name,
    normalize_territories,
    parse_territory_list,
)
from portal.works.fields.validation import WorkColumns, parse_work_row
from portal.works.fields.work import WorkKind, WorkListing, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.formats.spreadsheet_export import write_csv
from portal.works.repository import STORED_COLUMNS, to_stored_columns, works_from_raw_rows
from portal.works.submissions.service import rows_digest


@pytest.mark.parametrize(
    ("text", "codes"),
    [
        ("", ()),
        ("Japan, France; KR", ("FR", "JP", "KR")),
        ("日本、アメリカ・英国", ("GB", "JP", "US")),
        ("日本および韓国", ("JP", "KR")),
        ("トリニダード・トバゴ", ("TT",)),
        ("Trinidad and Tobago", ("TT",)),
        ("Bosnia & Herzegovina | usa", ("BA", "US")),
        ("FRA/ＣＡＮ", ("CA", "FR")),
        ("U.S.A.", ("US",)),
        ("香港 マカオ", ("HK", "MO")),
        ("全世界", (WORLD,)),
        ("world-wide", (WORLD,)),
        ("jp | worldwide", (WORLD,)),
        ("jp jp JP", ("JP",)),
    ],
)
def test_territory_list_accepts_codes_and_names_in_both_languages(text, codes):
    assert parse_territory_list(text) == codes


@pytest.mark.parametrize("text", ["Atlantis", "Japan, Atlantis", "JP-Atlantis", "UN", "ZZ", "日本と雲の国"])
def test_unknown_territory_is_rejected_and_named_in_error(text):
    with pytest.raises(UnknownTerritoryError) as error:
        parse_territory_list(text)
    problems = []
    row = parse_work_row(
        {WorkField.title_main: "Mist", WorkField.territories: text}, lambda *problem: problems.append(problem)
    )
    assert row is None
    assert [column for column, _ in problems] == [WorkField.territories]
    assert error.value.text in str(problems[0][1])


@pytest.mark.variation
@given(st.sets(st.sampled_from(sorted(get_country_codes()))))
def test_formatted_territories_round_trip(codes):
    assert parse_territory_list(format_territories(normalize_territories(codes))) == tuple(sorted(codes))


@pytest.mark.parametrize("language", ["en", "ja"])
def test_every_displayed_territory_name_parses_to_its_code(language):
    for code in get_country_codes():
        assert parse_territory_list(get_territory_name(code, language)) == (code,), get_territory_name(
            code, language
        )
    assert parse_territory_list(get_territory_name(WORLD, language)) == (WORLD,)


LEGACY_ROW = WorkRow(
    "霧の灯台守",
    title_en="Keeper of the Misty Light",
    kind=WorkKind.tv,
    published="2014-10",
    consent=WorkListing.public,
)


def test_a_row_without_territories_keeps_its_digest():
    """The digest predates territories, and receipts and records refer to it."""
    assert (
        rows_digest([LEGACY_ROW]) == "sha256:61ffd3e86e5ccad61dd522132c7f0bda50244a002b12d3239d6ad906826c952d"
    )
    assert "territories" not in LEGACY_ROW.as_json()


def test_territories_change_row_digest_and_appear_in_json():
    row = WorkRow("霧の灯台守", territories=("FR", "JP"))
    assert row.as_json()["territories"] == ["FR", "JP"]
    assert rows_digest([row]) != rows_digest([WorkRow("霧の灯台守")])


def test_territories_round_trip_through_stored_columns():
    rows = (LEGACY_ROW, WorkRow("A", territories=("FR", "JP"), consent=WorkListing.withheld))
    assert (
        tuple(
            works_from_raw_rows(
                zip(
                    *(to_stored_columns(WorkColumns.from_rows(rows))[name] for name in STORED_COLUMNS),
                    strict=True,
                )
            )
        )
        == rows
    )


@pytest.mark.parametrize(
    "heading",
    ["地域", "権利地域", "Territory", "territories", "Countries licensed", "権利地域 / Territories"],
)
def test_territory_column_headings_are_recognized(heading):
    result = read_works_file(f"題名,{heading}\n霧,日本|FR\n".encode())
    assert result.rows[0].territories == ("FR", "JP")
    assert None not in result.mapping.columns


@pytest.mark.parametrize("language", ["en", "ja"])
def test_territories_round_trip_through_csv_export(language):
    rows = [WorkRow("A", territories=("FR", "JP")), WorkRow("B", territories=(WORLD,)), WorkRow("C")]
    assert [row.territories for row in read_works_file(write_csv(rows, language)).rows] == [
        ("FR", "JP"),
        (WORLD,),
        (),
    ]
