"""Titles that are typed or pasted on the signing form."""

import pytest

from portal.signoffs.schedule.signing_list import parse_titles
from portal.signoffs.schedule.typed_titles import is_doubtful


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


def test_placeholders_headings_and_notes_are_doubted():
    lines = ["None", "N/A", "-", "etc.", "特になし", "Films:", "【映画】", "All our titles", "(See attached)"]
    lines += ["別紙のとおり", "Ask Jo on 020 7946 0123", "From jo@alder.example"]
    assert [line for line in lines if not is_doubtful(line)] == []


def test_titles_that_begin_like_a_note_are_not_doubted():
    titles = [
        "None the Wiser",
        "See How They Fly",
        "All Our Summers",
        "Ferry: The Return",
        "名もなし",
        "1999",
    ]
    assert list(filter(is_doubtful, titles)) == []
