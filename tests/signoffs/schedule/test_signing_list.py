"""Titles that are typed or pasted on the signing form."""

import pytest

from portal.signoffs.schedule.signing_list import parse_titles


@pytest.mark.parametrize(
    "text", ["1. Sun\n\n2. Moon", "1)\tSun\n2)\tMoon", "１．Sun\n２．Moon", "・Sun\n- Moon", "Sun\t\n\tMoon"]
)
def test_list_markers_and_empty_cells_are_removed(text):
    assert [row.title for row in parse_titles(text)] == ["Sun", "Moon"]


@pytest.mark.parametrize("text", ["1. Sun\n3. Moon", "- Sun\nMoon", "1. Sun\n- Moon", "1.5 Degrees", "-30-"])
def test_titles_that_only_resemble_a_list_are_unchanged(text):
    assert [row.title for row in parse_titles(text)] == text.splitlines()
