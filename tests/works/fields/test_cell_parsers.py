"""Parsing the common ways to write each cell of a works list."""

from fractions import Fraction

import pytest

from portal.table_imports.tables.values.countries import get_country_codes
from portal.works.fields import cell_parsers as parsers
from portal.works.fields import cell_text, identifier_cells, multi_value_cells
from portal.works.fields.cell_text import CellError
from portal.works.fields.columns import WorkField
from portal.works.fields.territories import format_territories
from portal.works.fields.work import CoOwner, WorkKind, WorkListing, escape_cell_entries
from portal.works.formats.spreadsheet import read_works_file


@pytest.mark.parametrize(
    ("cell", "text"),
    [("Salt\u200b Road\ufeff", "Salt Road"), ('="007"', "007"), ("'=1", "=1"), ('\'="a"', '="a"')],
)
def test_cell_text_is_stripped_of_invisible_characters_and_escapes(cell, text):
    assert cell_text.needs_cell_checks(cell, ["a", cell])
    assert cell_text.parse_cell_text(WorkField.title_main, cell) == text


@pytest.mark.parametrize("cell", ["#DIV/0!", "#NAME?", "########", "Err:502"])
def test_spreadsheet_error_values_are_rejected(cell):
    assert cell_text.needs_cell_checks(cell, [cell])
    with pytest.raises(CellError, match="contains the error"):
        cell_text.parse_cell_text(WorkField.title_main, cell)


def test_titles_that_resemble_placeholders_are_preserved():
    titles = ["-", "N/A", "#1", "#Alive", "'71", "同上", "Unknown"]
    assert [cell_text.parse_cell_text(WorkField.title_main, title) for title in titles] == titles
    assert multi_value_cells.parse_other_titles("Unknown")[0].text == "Unknown"


@pytest.mark.parametrize("text", ["―", "n/a", "（不明）", "未定", "?"])
def test_placeholder_cells_parse_as_empty(text):
    assert parsers.parse_work_kind(text) is WorkKind.other
    assert identifier_cells.parse_identifiers(WorkField.isbn, text) == ()
    for parse in (
        parsers.parse_partial_date,
        parsers.parse_work_url,
        multi_value_cells.parse_co_owners,
        multi_value_cells.parse_other_titles,
        parsers.parse_territories,
        parsers.parse_holder_role,
        parsers.parse_rights,
        parsers.parse_reserved,
        parsers.parse_ownership_share,
    ):
        assert not parse(text)


def test_column_of_placeholders_is_left_unmapped():
    mapping = read_works_file("Title,foo,bar\nSalt,-,なし\nRoad,-,なし\nMist,-,なし\n".encode()).mapping
    assert mapping.columns[1:] == (None, None)


def test_none_is_not_a_placeholder_in_opt_out_and_rights_cells():
    assert parsers.parse_reserved("なし") is False
    with pytest.raises(CellError):
        parsers.parse_rights("None")  # An empty value would claim all rights.


@pytest.mark.parametrize(
    "text", ["Perpetual", "期限なし", "12/31/9999", "9999-12-31 00:00:00", "0000-00-00", "2020～"]
)
def test_open_ended_end_dates_parse_as_empty(text):
    assert parsers.parse_partial_date(text, end=True) == ""


@pytest.mark.parametrize("text", ["5/6/2007 - present", "2007/13/45～", "（要確認）"])
def test_ambiguous_date_cell_is_rejected(text):
    with pytest.raises(CellError):
        parsers.parse_partial_date(text)


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("Films", "film"),
        ("アニメ（TV）", "tv"),
        ("漫画（単行本）", "manga"),
        ("E-book", "book"),
        ("ＬＰ", "recording"),
    ],
)
def test_work_kind_synonyms_are_recognized(text, kind):
    assert parsers.parse_work_kind(text) is WorkKind(kind)


def test_check_and_cross_marks_parse_as_public_and_withheld():
    assert {parsers.parse_listing(text) for text in ("✔\ufe0f", "⭕", "Ｙ", "True")} == {WorkListing.public}
    assert {parsers.parse_listing(text) for text in ("❌", "×", "非掲載", "ＮＧ")} == {WorkListing.withheld}


@pytest.mark.parametrize("text", ["-", "未定", "△", "x", "1", "公開×", "yes?", "≠public"])
def test_ambiguous_listing_cell_is_rejected(text):
    with pytest.raises(CellError):
        parsers.parse_listing(text)


@pytest.mark.parametrize(
    ("text", "share"),
    [
        ("7,5 %", "3/40"),
        ("三分の二", "2/3"),
        ("½", "1/2"),
        ("33⅓%", "1/3"),
        ("0.666666666666667", "2/3"),
        ("3割", "3/10"),
    ],
)
def test_share_notations_parse_to_exact_fractions(text, share):
    assert parsers.parse_ownership_share(text) == Fraction(share)


def test_percent_column_scales_decimals_and_ambiguous_comma_is_rejected():
    assert parsers.parse_ownership_share("0.25", percent=True) == Fraction(1, 400)
    with pytest.raises(CellError):
        parsers.parse_ownership_share("1,000")


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("甲社、乙社／丙社", ["甲社", "乙社", "丙社"]),
        ("Alder Co., Ltd. / Birch A/S", ["Alder Co., Ltd.", "Birch A/S"]),
        (
            "「春、北へ」製作委員会、甲社（旧・乙社、丙社）",
            ["「春、北へ」製作委員会", "甲社（旧・乙社、丙社）"],
        ),
        ("甲社 [50%、同意]、Alder Co.、Ltd.", ["甲社", "Alder Co.、Ltd."]),
        ("春、北へ | 甲社", ["春、北へ", "甲社"]),
    ],
)
def test_co_owner_cell_is_split_into_names(text, names):
    assert [owner.name for owner in multi_value_cells.parse_co_owners(text)] == names


def test_co_owners_survive_an_export():
    owners = (CoOwner("春、北へ／夏"), CoOwner("Birch A/S", Fraction(1, 3)))
    assert multi_value_cells.parse_co_owners("\n".join(escape_cell_entries(owners))) == owners


def test_co_owner_share_accepts_decimal_comma():
    assert multi_value_cells.parse_co_owners("Alder [12,5%]") == (CoOwner("Alder", Fraction(1, 8)),)


def test_a_ditto_mark_is_not_a_co_owner():
    with pytest.raises(CellError):
        multi_value_cells.parse_co_owners("〃")


def test_work_urls_are_normalized_and_non_urls_rejected():
    for text in ("www.alder.example/a", "HTTPS://www.alder.example/a", "<https://www.alder.example/a>"):
        assert parsers.parse_work_url(text) == "https://www.alder.example/a"
    for text in ("poster.jpg", "javascript:alert(1)", "info@alder.com", "Official site"):
        with pytest.raises(CellError):
            parsers.parse_work_url(text)


@pytest.mark.parametrize(
    ("column", "text", "key"),
    [
        ("isbn", "'9780306406157", "isbn:9780306406157"),
        ("isbn", "978ｰ0ー306―40615ー7", "isbn:9780306406157"),
        ("gtin", "12345678905", "gtin:012345678905"),
        ("issn", "3178471", "issn:03178471"),
    ],
)
def test_identifiers_mangled_by_spreadsheets_are_recovered(column, text, key):
    assert [identifier.key for identifier in identifier_cells.parse_identifiers(WorkField(column), text)] == [
        key
    ]


@pytest.mark.parametrize(("text", "message"), [("12345678906", "wrong length"), ("4,90123E+12", "shortened")])
def test_invalid_gtin_cell_is_rejected_with_reason(text, message):
    with pytest.raises(CellError, match=message):
        identifier_cells.parse_identifiers(WorkField.gtin, text)


@pytest.mark.parametrize(
    "text",
    [
        "World excluding China, Japan",
        "Worldwide (ex. JP and CN)",
        "全世界（日本・中国を除く）",
        "日本、中国を除く全世界",
        "日本と中国以外",
        "海外（中国除く）",
    ],
)
def test_worldwide_with_exceptions_excludes_named_countries(text):
    codes = parsers.parse_territories(text)
    assert set(codes) == get_country_codes() - {"CN", "JP"}
    assert format_territories(codes) == "worldwide except CN | JP"


@pytest.mark.parametrize(
    ("text", "codes"),
    [
        ("France, Korea, Republic of, Japan", "FR JP KR"),
        ("North America & United Kingdom", "CA GB US"),
        ("日本国内のみ", "JP"),
        ("Benelux (except Luxembourg), Japan", "BE JP NL"),
        ("NA", "NA"),
    ],
)
def test_territory_cell_parses_country_and_region_names(text, codes):
    assert parsers.parse_territories(text) == tuple(codes.split())


@pytest.mark.parametrize(
    "text", ["No", "Asia except Japan, France", "All Asia", "World except Atlantis", "Japan, N/A"]
)
def test_ambiguous_territory_cell_is_rejected(text):
    with pytest.raises(CellError):
        parsers.parse_territories(text)


def test_each_other_title_is_limited_in_length():
    longest = "霧" * cell_text.MAX_TEXT
    assert [title.text for title in multi_value_cells.parse_other_titles(f"Fog|{longest}")] == [
        "Fog",
        longest,
    ]
    with pytest.raises(CellError, match="500 characters or fewer"):
        multi_value_cells.parse_other_titles(f"Fog|{longest}霧")
