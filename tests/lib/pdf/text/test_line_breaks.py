"""Line breaking follows the Japanese rules (禁則), keeps Latin words whole and loses no text."""

import unicodedata
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.lib.pdf.text.characters import is_full_width, split_clusters
from portal.lib.pdf.text.font_fallback import get_font_family
from portal.lib.pdf.text.line_breaks import (
    NO_LINE_END,
    NO_LINE_START,
    break_lines,
    split_unbreakable,
    wrap_to_width,
)


def columns(text: str) -> float:
    """Return the width in columns: 2 per full-width character, 0 per combining mark, otherwise 1."""
    return sum(0 if unicodedata.combining(c) else 2 if is_full_width(c) else 1 for c in text)


MIXED = st.text(
    st.sampled_from("あいうアイ漢字東京、。「」『』（）ーっゃ々…―！？abcDEF123 .,()-/“”’é\u3000 "),
    max_size=120,
)


@pytest.mark.parametrize(
    ("text", "width", "expected"),
    [
        ("", 10, [""]),
        ("あいうえお。", 10, ["あいうえ", "お。"]),  # 。 cannot start a line, so お moves too
        ("あいうえ「お」", 10, ["あいうえ", "「お」"]),  # an opening bracket does not end one
        ("ああああー", 8, ["あああ", "あー"]),
        ("あああキャ", 8, ["あああ", "キャ"]),
        ("あああ――い", 7, ["あああ", "――い"]),  # the two dashes stay together
        ("a letter for you", 8, ["a letter ", "for you"]),
        ("株式会社Example", 10, ["株式会社", "Example"]),
        ("unbelievably", 5, ["unbel", "ievab", "ly"]),  # longer than the line: cut
        ("FCA-2026-0001", 8, ["FCA-2026", "-0001"]),  # a number is cut only because it must be
        ("see FCA-2026-0001", 13, ["see ", "FCA-2026-0001"]),
        ("well-known fact", 12, ["well-known ", "fact"]),
        ("a well-known", 7, ["a well-", "known"]),
        ("dit « oui » et", 9, ["dit ", "« oui » ", "et"]),  # French spacing: marks stay with their word
        ("ああああ 、い", 8, ["あああ", "あ 、い"]),
        ("one\ntwo", 10, ["one\n", "two"]),
        ("one\n\ntwo", 10, ["one\n", "\n", "two"]),
        ("１００％です", 8, ["１００％", "です"]),
        ("か\u3099き\u3099く", 4, ["か\u3099き\u3099", "く"]),
    ],
)
def test_lines_break_at_expected_positions(text, width, expected):
    assert break_lines(text, columns, width) == expected


@given(MIXED, st.integers(6, 60))
def test_line_breaking_preserves_all_text(text, width):
    assert "".join(break_lines(text, columns, width)) == text
    assert "".join(split_unbreakable(text)) == text


@given(MIXED, st.integers(6, 60))
def test_no_line_exceeds_the_width(text, width):
    for line in break_lines(text, columns, width):
        visible = line.rstrip(" \u3000\n")
        assert columns(visible) <= width or len(split_clusters(visible)) == 1


@given(MIXED, st.integers(12, 60))
def test_lines_obey_kinsoku_rules_and_keep_latin_words_whole(text, width):
    """The rules do not apply if an unbreakable unit is longer than a line."""
    lines = break_lines(text, columns, width)
    too_long = {atom for atom in split_unbreakable(text) if columns(atom.rstrip(" \u3000\n")) > width}
    if too_long:
        return
    for before, after in pairwise(lines):
        assert after[0] not in NO_LINE_START
        assert before.rstrip(" \u3000")[-1:] not in NO_LINE_END or not before.rstrip(" \u3000")
        # a Latin word is whole
        assert not (
            before[-1].isascii() and before[-1].isalnum() and after[0].isascii() and after[0].isalnum()
        )


@given(st.text(st.sampled_from("）」、。"), min_size=1, max_size=60), st.integers(4, 10))
def test_run_of_closing_punctuation_is_force_broken_to_fit(text, width):
    lines = break_lines(text, columns, width)
    assert "".join(lines) == text
    assert all(columns(line) <= width for line in lines)


@pytest.mark.variation
def test_very_long_text_is_broken_without_loss():
    text = "あ、" * 50_000
    assert sum(map(len, break_lines(text, columns, 80))) == len(text)


def test_wrap_cache_distinguishes_font_size_and_width():
    text, sans = "Harbour of Glass", get_font_family("sans", "en")
    assert wrap_to_width(text, sans, 10, 75) == [text]
    for other in ((get_font_family("serif-bold", "en"), 10, 75), (sans, 12, 75), (sans, 10, 60)):
        assert wrap_to_width(text, *other) == ["Harbour of", "Glass"]
