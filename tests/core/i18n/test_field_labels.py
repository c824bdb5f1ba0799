"""Localized descriptions of the location of an input error."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.errors import FieldError
from portal.core.i18n.field_labels import ERROR_FIELD_LABELS, describe_error_location
from portal.core.i18n.messages import LazyMessage, msg


@pytest.mark.parametrize(
    ("location", "english"),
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
        ("condition.of[2].at_least", "Signatures required (condition.of[2].at_least)"),
        ("works/a.csv, line 2, column name", "works/a.csv, line 2, column name"),
        ("jp-output", "jp-output"),
    ],
)
def test_error_location_is_described_in_english(location, english):
    assert str(describe_error_location(location)) == english


@pytest.mark.parametrize("location", ["reason", "line 3", "line 3, email", "code", "password"])
def test_japanese_error_location_contains_no_english(location):
    description = describe_error_location(location)
    assert isinstance(description, LazyMessage)
    assert not re.search("[a-z]{3}", description.render("ja")), description.render("ja")


@given(st.text())
def test_unknown_error_location_is_shown_unchanged(text):
    description = describe_error_location(text)
    assert str(description) == str(FieldError(text, msg("Wrong.")).location)
    if text not in ERROR_FIELD_LABELS and not re.search(r"[,/.\[]|line|demand", text):
        assert description == text


def test_translatable_error_location_is_used_as_is():
    assert FieldError(msg("Reason"), msg("Wrong.")).location == msg("Reason")
