"""Places in an input, as people are told them."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.errors import FieldError
from portal.core.i18n.field_labels import ERROR_FIELD_LABELS, describe_error_location
from portal.core.i18n.messages import LazyMessage, msg


@pytest.mark.parametrize(
    ("place", "english"),
    [
        ("", ""),
        ("reason", "Reason"),
        ("line 3", "line 3"),
        ("line 3, email", "line 3, Email address"),
        ("line 3, column email", "line 3, column email"),
        ("line 3, column Mail, of the boss", "line 3, column Mail, of the boss"),
        ("line 12, column 会社名", "line 12, column 会社名"),
        ("ja/line 12", "Japanese, line 12"),
        ("demand 2", "demand 2"),
        ("brief.toml, line 31, facts[2].exhibits", "brief.toml, line 31, Facts (facts[2].exhibits)"),
        ("condition.of[2].at_least", "Approval rule (condition.of[2].at_least)"),
        ("works/a.csv, line 2, column name", "works/a.csv, line 2, column name"),
        ("jp-output", "jp-output"),
    ],
)
def test_places_in_english(place, english):
    assert str(describe_error_location(place)) == english


@pytest.mark.parametrize("place", ["reason", "line 3", "line 3, email", "code", "password"])
def test_places_in_japanese_have_no_english_in_them(place):
    words = describe_error_location(place)
    assert isinstance(words, LazyMessage)
    assert not re.search("[a-z]{3}", words.render("ja")), words.render("ja")


@given(st.text())
def test_any_text_is_a_place(text):
    words = describe_error_location(text)
    assert str(words) == str(FieldError(text, msg("Wrong.")).place)
    if text not in ERROR_FIELD_LABELS and not re.search(r"[,/.\[]|line|demand", text):
        assert words == text


def test_a_sentence_is_a_place_already():
    assert FieldError(msg("Reason"), msg("Wrong.")).place == msg("Reason")
