"""Read the language column of a list of people."""

import pytest

from portal.table_imports.contacts.fields import find_language


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("en_US", "en"),
        ("English (UK)", "en"),
        ("英文", "en"),
        ("ＪＰ", "ja"),
        ("和文", "ja"),
        ("Klingon", None),
        ("", None),
    ],
)
def test_language_is_found_by_name_or_tag(text, code):
    assert find_language(text) == code
