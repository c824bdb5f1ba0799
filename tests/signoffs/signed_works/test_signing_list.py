"""Titles that are typed or pasted on the signing form."""

import pytest

from portal.signoffs.signed_works.signing_list import parse_titles


@pytest.mark.parametrize(
    "text", ["1. Sun\n\n2. Moon", "1)\tSun\n2)\tMoon", "１．Sun\n２．Moon", "・Sun\n- Moon", "Sun\t\n\tMoon"]
)
def test_list_markers_and_empty_cells_are_removed(text):
    assert [row.title for row in parse_titles(text)] == ["Sun", "Moon"]


@pytest.mark.parametrize("text", ["(500) Days of Rain\nMoon", "1.5 Degrees", "-30-"])
def test_titles_that_only_resemble_a_list_are_unchanged(text):
    assert [row.title for row in parse_titles(text)] == text.splitlines()


@pytest.mark.parametrize("text", ["1. Sun\n3. Moon", "- Sun\nMoon", "1. Sun\n- Moon", "①Sun\n②Moon"])
def test_markers_are_removed_line_by_line(text):
    assert [row.title for row in parse_titles(text)] == ["Sun", "Moon"]


@pytest.mark.parametrize("text", ["「海」「山」", "1. 『海』、『山』", '“海”, "山"', "海\n『海』\n｢山｣"])
def test_each_quoted_title_is_one_work(text):
    assert [row.title for row in parse_titles(text)] == ["海", "山"]


def test_repeated_title_keeps_its_first_spelling():
    assert [row.title for row in parse_titles("The Long Tide\nthe long tide")] == ["The Long Tide"]


def test_quotes_within_a_title_are_kept():
    assert [row.title for row in parse_titles("「海」の歌\n『「山」の歌』")] == ["「海」の歌", "「山」の歌"]
