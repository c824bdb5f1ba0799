"""Everyday ways to write a cell of a works list."""

from fractions import Fraction

import pytest

from portal.works.fields import cell_parsers as parsers
from portal.works.fields.cell_parsers import CellError
from portal.works.fields.columns import WorkField
from portal.works.fields.territories import format_territories, get_country_codes
from portal.works.fields.work import CoOwner, WorkKind, WorkListing, escape_cell_entries
from portal.works.formats.spreadsheet import read_works_file


@pytest.mark.parametrize(
    ("cell", "text"),
    [("Salt\u200b Road\ufeff", "Salt Road"), ('="007"', "007"), ("'=1", "=1"), ('\'="a"', '="a"')],
)
def test_cleans_text(cell, text):
    assert parsers.needs_cell_checks(cell, ["a", cell])
    assert parsers.parse_cell_text(WorkField.title_main, cell) == text


@pytest.mark.parametrize("cell", ["#DIV/0!", "#NAME?", "########", "Err:502"])
def test_rejects_error_values(cell):
    assert parsers.needs_cell_checks(cell, [cell])
    with pytest.raises(CellError, match="contains the error"):
        parsers.parse_cell_text(WorkField.title_main, cell)


def test_keeps_titles_that_look_like_something_else():
    titles = ["-", "N/A", "#1", "#Alive", "'71", "同上", "Unknown"]
    assert [parsers.parse_cell_text(WorkField.title_main, title) for title in titles] == titles
    assert parsers.parse_other_titles("Unknown")[0].text == "Unknown"


@pytest.mark.parametrize("text", ["―", "n/a", "（不明）", "未定", "?"])
def test_placeholders_are_empty(text):
    assert parsers.parse_work_kind(text) is WorkKind.other
    assert parsers.parse_identifiers(WorkField.isbn, text) == ()
    for parse in (
        parsers.parse_partial_date,
        parsers.parse_work_url,
        parsers.parse_co_owners,
        parsers.parse_other_titles,
        parsers.parse_territories,
        parsers.parse_holder_role,
        parsers.parse_rights,
        parsers.parse_reserved,
        parsers.parse_ownership_share,
    ):
        assert not parse(text)


def test_a_column_of_placeholders_is_not_guessed():
    mapping = read_works_file("Title,foo,bar\nSalt,-,なし\nRoad,-,なし\nMist,-,なし\n".encode()).mapping
    assert mapping.left_out == ("foo", "bar")


def test_none_keeps_its_meaning():
    assert parsers.parse_reserved("なし") is False
    with pytest.raises(CellError):
        parsers.parse_rights("None")  # An empty value would claim all rights.


@pytest.mark.parametrize(
    "text", ["Perpetual", "期限なし", "12/31/9999", "9999-12-31 00:00:00", "0000-00-00", "2020～"]
)
def test_no_end_date(text):
    assert parsers.parse_partial_date(text, end=True) == ""


@pytest.mark.parametrize("text", ["5/6/2007 - present", "2007/13/45～", "（要確認）"])
def test_an_unclear_date_is_not_dropped_silently(text):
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
def test_kinds(text, kind):
    assert parsers.parse_work_kind(text) is WorkKind(kind)


def test_listing_marks():
    assert {parsers.parse_listing(text) for text in ("✔\ufe0f", "⭕", "Ｙ", "True")} == {WorkListing.public}
    assert {parsers.parse_listing(text) for text in ("❌", "×", "非掲載", "ＮＧ")} == {WorkListing.withheld}


@pytest.mark.parametrize("text", ["-", "未定", "△", "x", "1", "公開×", "yes?", "≠public"])
def test_unclear_consent_is_never_guessed(text):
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
def test_shares(text, share):
    assert parsers.parse_ownership_share(text) == Fraction(share)


def test_a_small_number_in_a_percent_column():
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
def test_splits_co_owners(text, names):
    assert [owner.name for owner in parsers.parse_co_owners(text)] == names


def test_co_owners_survive_an_export():
    owners = (CoOwner("春、北へ／夏"), CoOwner("Birch A/S", Fraction(1, 3)))
    assert parsers.parse_co_owners("\n".join(escape_cell_entries(owners))) == owners


def test_a_co_owner_with_a_decimal_comma():
    assert parsers.parse_co_owners("Alder [12,5%]") == (CoOwner("Alder", Fraction(1, 8)),)


def test_a_ditto_mark_is_not_a_co_owner():
    with pytest.raises(CellError):
        parsers.parse_co_owners("〃")


def test_urls():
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
def test_identifiers(column, text, key):
    assert [identifier.key for identifier in parsers.parse_identifiers(WorkField(column), text)] == [key]


@pytest.mark.parametrize(("text", "message"), [("12345678906", "wrong length"), ("4,90123E+12", "shortened")])
def test_invalid_identifiers(text, message):
    with pytest.raises(CellError, match=message):
        parsers.parse_identifiers(WorkField.gtin, text)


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
def test_territories_with_exceptions(text):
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
def test_territories(text, codes):
    assert parsers.parse_territories(text) == tuple(codes.split())


@pytest.mark.parametrize(
    "text", ["No", "Asia except Japan, France", "All Asia", "World except Atlantis", "Japan, N/A"]
)
def test_unclear_territories(text):
    with pytest.raises(CellError):
        parsers.parse_territories(text)
