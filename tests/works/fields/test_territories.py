"""Territories of rights: told by code and by name in both languages, and in no old digest."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.works.fields.columns import WorkField
from portal.works.fields.territories import (
    WORLD,
    UnknownTerritoryError,
    format_territories,
    get_country_codes,
    get_territory_name,
    normalize_territories,
    parse_territory_list,
)
from portal.works.fields.validation import WorkColumns, parse_work_row
from portal.works.fields.work import WorkKind, WorkListing, WorkRow, work_from_json
from portal.works.formats.spreadsheet import read_works_file, write_csv
from portal.works.repository import STORED_COLUMNS, to_stored_columns, works_from_raw_rows
from portal.works.submissions.service import rows_digest


@pytest.mark.parametrize(
    ("text", "found"),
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
def test_what_people_write(text, found):
    assert parse_territory_list(text) == found


@pytest.mark.parametrize("text", ["Atlantis", "Japan, Atlantis", "JP-Atlantis", "UN", "ZZ", "日本と雲の国"])
def test_what_is_no_country_is_refused_by_name(text):
    with pytest.raises(UnknownTerritoryError) as refused:
        parse_territory_list(text)
    told = []
    row = parse_work_row(
        {WorkField.title_main: "Mist", WorkField.territories: text}, lambda *why: told.append(why)
    )
    assert row is None
    assert [column for column, _ in told] == [WorkField.territories]
    assert refused.value.text in str(told[0][1])


@given(st.sets(st.sampled_from(sorted(get_country_codes()))))
def test_written_and_read_again(found):
    assert parse_territory_list(format_territories(normalize_territories(found))) == tuple(sorted(found))


@pytest.mark.parametrize("language", ["en", "ja"])
def test_every_name_that_we_print_is_understood(language):
    for code in get_country_codes():
        assert parse_territory_list(get_territory_name(code, language)) == (code,), get_territory_name(
            code, language
        )
    assert parse_territory_list(get_territory_name(WORLD, language)) == (WORLD,)


OLD = WorkRow("霧の灯台守", title_en="Keeper of the Misty Light", kind=WorkKind.tv, published="2014-10",
              consent=WorkListing.public)  # fmt: skip


def test_a_row_without_territories_keeps_its_digest():
    """The digest was made before there were territories; receipts and records name it."""
    assert rows_digest([OLD]) == "sha256:61ffd3e86e5ccad61dd522132c7f0bda50244a002b12d3239d6ad906826c952d"
    assert "territories" not in OLD.as_json()


def test_a_row_with_territories_has_another_and_comes_back():
    row = WorkRow("霧の灯台守", territories=("FR", "JP"))
    assert row.as_json()["territories"] == ["FR", "JP"]
    assert work_from_json(row.as_json()) == row
    assert rows_digest([row]) != rows_digest([WorkRow("霧の灯台守")])


def test_stored_and_read_again():
    rows = (OLD, WorkRow("A", territories=("FR", "JP"), consent=WorkListing.withheld))
    assert (
        tuple(
            works_from_raw_rows(
                zip(*(to_stored_columns(WorkColumns.of(rows))[name] for name in STORED_COLUMNS), strict=True)
            )
        )
        == rows
    )


@pytest.mark.parametrize(
    "heading", ["地域", "権利地域", "Territory", "territories", "権利地域 / Territories"]
)
def test_the_column_is_found(heading):
    result = read_works_file(f"題名,{heading}\n霧,日本|FR\n".encode())
    assert result.rows[0].territories == ("FR", "JP")
    assert result.mapping.left_out == ()


@pytest.mark.parametrize("language", ["en", "ja"])
def test_exports_have_it(language):
    rows = [WorkRow("A", territories=("FR", "JP")), WorkRow("B", territories=(WORLD,)), WorkRow("C")]
    assert [row.territories for row in read_works_file(write_csv(rows, language)).rows] == [
        ("FR", "JP"),
        (WORLD,),
        (),
    ]
