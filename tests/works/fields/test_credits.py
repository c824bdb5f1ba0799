"""Credits and titles keep their characters and roles when cells are split or joined."""

from fractions import Fraction

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from portal.works.fields.cell_text import CellError, add_volume
from portal.works.fields.multi_value_cells import parse_co_owners, parse_creators, parse_other_titles
from portal.works.fields.work import CoOwner, OtherTitle, WorkRow, escape_cell_entries
from portal.works.formats.spreadsheet import read_works_file
from portal.works.formats.spreadsheet_export import write_csv, write_safe_csv
from portal.works.matching.loose_keys import add_loose_keys

PIECES = ["見本花子", "Doe", "著", "訳", "ed.", "Ⅱ", "2", *" 、，,／/：()（）「」&"]


def texts(*extra):
    pieces = st.lists(st.sampled_from([*PIECES, *extra]), max_size=8)
    return pieces.map(lambda some: " ".join("".join(some).split()))


def read_work(headings, cells):
    (work,) = read_works_file(write_safe_csv([["Title", *headings], ["Fog", *cells]])).rows
    return work


@seed(1)
@settings(max_examples=50)
@given(st.lists(texts(), min_size=1, max_size=3), st.sampled_from(["; ", "；", " | ", "\n"]))
def test_each_credit_stays_whole(endings, separator):
    names = tuple(f"{name}{ending}" for name, ending in zip("甲乙丙", endings, strict=False))
    assert parse_creators(separator.join(names)) == names


@seed(1)
@settings(max_examples=50)
@given(texts("[", "]"))
def test_volume_keeps_every_character(text):
    for volume in (f"new{text}", f"(new){text}(old)"):
        assert add_volume("Fog", volume) == f"Fog ({volume})"


@seed(1)
@settings(max_examples=40)
@given(st.lists(texts(*"\\|;；"), min_size=1, max_size=2))
def test_entries_survive_the_editor_and_an_export(endings):
    names = tuple(f"{name}{ending}" for name, ending in zip("甲乙", endings, strict=False))
    owners, titles = tuple(map(CoOwner, names)), tuple(map(OtherTitle, names))
    for parse, entries in ((parse_creators, names), (parse_co_owners, owners), (parse_other_titles, titles)):
        assert parse("\n".join(escape_cell_entries(entries))) == entries
    work = WorkRow("Fog", creators=names, co_owners=owners, other_titles=titles, line=2)
    assert list(read_works_file(write_csv([work], "en")).rows) == [work]


@pytest.mark.parametrize(
    ("headings", "cells", "creators"),
    [
        (["著者"], ["見本花子／著　仮名次郎／訳"], ("見本花子／著 仮名次郎／訳",)),
        (["著者"], ["見本花子、仮名次郎 著"], ("見本花子、仮名次郎 著",)),
        (["Author"], ["Jane Doe\nUnknown"], ("Jane Doe", "Unknown")),
        (["Author", "Illustrator"], ["Jane Doe", "N/A"], ("Jane Doe",)),
        (["Author first name", "Author last name"], ["Jane; Rick", "Doe; Roe"], ("Jane Doe", "Rick Roe")),
        (["Author first name", "Author last name"], ["Jane; Rick", "Doe"], ("Doe", "Jane", "Rick")),
        (["Author first name", "Author last name"] * 2, ["Al", "Doe", "Bo", "Roe"], ("Al Doe", "Bo Roe")),
    ],
)
def test_imported_credits_keep_their_owners(headings, cells, creators):
    assert read_work(headings, cells).creators == creators


def test_creator_escaped_by_an_earlier_export_is_read():
    assert parse_creators(r"春\、北へ\／夏") == ("春、北へ／夏",)


def test_each_name_in_a_credit_can_match_another_list():
    keys = ("title:book:2001:fog",)
    names = ("見本花子", "仮名次郎", "架空一郎")
    assert add_loose_keys(keys, ("見本花子、仮名次郎／著 架空一郎／訳",)) == add_loose_keys(keys, names)


def test_role_is_not_a_co_owner():
    assert parse_co_owners("架空一郎／著、甲社") == (CoOwner("架空一郎／著"), CoOwner("甲社"))


def test_repeated_co_owner_loses_no_details():
    assert parse_co_owners("Alder; Alder [50%]; Alder") == (CoOwner("Alder", Fraction(1, 2)),)
    with pytest.raises(CellError, match="appears twice"):
        parse_co_owners("Alder [agrees]; Alder [disagrees]")


def test_other_title_with_two_types_keeps_both_words():
    assert parse_other_titles("Fog [short, former]") == (OtherTitle("Fog [short, former]"),)


@pytest.mark.parametrize(
    ("title", "volume", "expected"),
    [
        ("Atlas", "2nd ed. (revised)", "Atlas (2nd ed. (revised))"),
        ("町史", "[第1巻] (資料編)", "町史 ([第1巻] (資料編))"),
        ("町史", "（上）", "町史 (上)"),
        ("Release 1.2", "2", "Release 1.2 (2)"),
    ],
)
def test_volume_is_added_whole(title, volume, expected):
    assert add_volume(title, volume) == expected
