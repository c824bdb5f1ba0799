"""Font selection by character, rejection of unprintable text, and text extraction."""

import unicodedata
from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.metadata import PdfMetadata
from portal.lib.pdf.text.bidi import has_right_to_left
from portal.lib.pdf.text.characters import (
    MissingGlyphError,
    UnprintableTextError,
    escape_for_message,
    split_clusters,
)
from portal.lib.pdf.text.font_fallback import get_font_family, require_renderable, total_width
from tests.support.pdf.poppler import extract_pdf_text

METADATA = PdfMetadata("Test", "Fictional", "en", datetime(2026, 11, 21, tzinfo=UTC))
DIFFICULT_TEXTS = ["株式会社", "髙橋", "山﨑", "𠮷田", "Café é", "葛󠄀城", "辻󠄀", "ⅷ㈱ ㍿№ ㎡", "こんにちは〜ー", "ﾊﾝｶｸ", "Ўkraina Ж", "Đặng", "Ωmega ő ș"]  # fmt: skip


def list_font_names(text, style="serif", language="ja"):
    return [run.face.name for run in get_font_family(style, language).runs(text)]


def render_pdf(lines, style="serif", language="ja"):
    canvas = PdfCanvas(METADATA)
    for number, line in enumerate(lines):
        with canvas.marked(canvas.tags.root.add("P")):
            canvas.draw_text(60, 780 - 20 * number, line, 11, style=get_font_family(style, language))
    return canvas.finish()


@pytest.mark.integration
@pytest.mark.parametrize("style", ["serif", "serif-bold", "sans"])
@pytest.mark.parametrize("text", DIFFICULT_TEXTS)
def test_difficult_characters_are_extracted_from_pdf_unchanged(style, text):
    assert extract_pdf_text(render_pdf([text], style)).split("\n")[0] == text


@pytest.mark.integration
def test_characters_sharing_a_glyph_are_extracted_distinctly():
    # Hyphens, unit signs and compatibility ideographs share outlines with other characters.
    lines = ["-‐‑", "塚塚", "⼀一", "ΩΩ", "神神", "µμ"]
    text = extract_pdf_text(render_pdf(lines, "sans")).split("\n")
    assert [line for line in text if line.strip()][: len(lines)] == lines


@pytest.mark.integration
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("חברת סרטים", "חברת סרטים"),
        ("شركة الأفلام", "شركة الأفلام"),
        ("한국영상", "한국영상"),
        ("บริษัท น้ำ", "บริษัท น้ำ"),
    ],
)
def test_shaped_scripts_are_extracted_from_pdf_unchanged(text, expected):
    extracted = extract_pdf_text(render_pdf([text])).replace("\u202b", "").replace("\u202c", "").strip()
    assert extracted == expected


def test_right_to_left_glyphs_are_in_visual_order():
    runs = get_font_family("serif", "en").runs("Alef א-ב")
    assert "".join(glyph.text for run in runs for glyph in run.glyphs) == "Alef ב-א"


def test_ambiguous_width_marks_use_japanese_font_only_in_japanese():
    assert list_font_names("“", language="ja") == ["NotoSerifJP-Regular"]
    assert list_font_names("“", language="en") == ["SourceSerif4-Regular"]
    assert list_font_names("Ж", language="ja") == ["SourceSerif4-Regular"]


def test_han_character_uses_font_of_text_language():
    assert list_font_names("直", language="ja") == ["NotoSerifJP-Regular"]
    assert list_font_names("直", language="zh") == ["NotoSerifSC-Regular"]
    assert list_font_names("直", language="ko") == ["NotoSansKR-Regular"]
    assert list_font_names("这", language="ja") == ["NotoSerifSC-Regular"]


def test_a_variation_selector_is_kept_and_changes_the_glyph():
    plain, selected = (get_font_family("serif", "ja").runs(text)[0].glyphs for text in ("辻", "辻\U000e0100"))
    assert selected[0].text == "辻\U000e0100"
    assert plain[0].gid != selected[0].gid


@pytest.mark.integration
def test_variation_selector_without_own_glyph_is_preserved():
    lines = ["渡\U000e0100辺 渡辺", "渡辺 渡\U000e0100辺"]
    assert extract_pdf_text(render_pdf(lines)).split("\n")[:2] == lines


@pytest.mark.parametrize(
    ("text", "codes"),
    [("名前𠀀", "U+20000"), ("辻\U000e01ef", "U+8FBB U+E01EF"), ("A\ufe0f", "U+0041 U+FE0F"), ("ꦲ", "U+A9B2"), ("ཀ", "U+0F40")],
)  # fmt: skip
@pytest.mark.parametrize("style", ["serif", "sans"])
def test_missing_glyph_error_names_text_and_code_points(style, text, codes):
    with pytest.raises(MissingGlyphError) as caught:
        get_font_family(style, "ja").width(f"株式会社 {text}")
    assert codes in str(caught.value)
    assert caught.value.text.startswith("株式会社")


@pytest.mark.parametrize(
    "char", list("\0\t\r\x85\u00ad\u200b\u200e\u202e\u2066\u2028\ufeff\ufffe\ue000\U000e0041")
)
@pytest.mark.parametrize("style", ["serif", "sans"])
def test_control_or_invisible_character_raises_unprintable_error(style, char):
    with pytest.raises(UnprintableTextError) as caught:
        get_font_family(style, "ja").width(f"Aoba{char}Inc.")
    assert f"U+{ord(char):04X}" in str(caught.value)
    assert char not in str(caught.value)


def test_require_renderable_allows_newlines_but_not_control_characters():
    require_renderable("第一行\nsecond line")
    with pytest.raises(UnprintableTextError):
        require_renderable("第一行\nsecond\x07line")


def test_escape_for_message_escapes_invisible_and_truncates():
    assert escape_for_message("a\u202eb") == "a<U+202E>b"
    assert len(escape_for_message("長" * 500)) == 80


@pytest.mark.variation
@given(st.text(max_size=40))
def test_any_string_is_typeset_or_rejected_with_code_point(text):
    for style in ("serif", "sans"):
        family = get_font_family(style, "ja")
        error = get_render_error(family, text)
        assert error is None or "U+" in error
        if error is None:
            runs = family.runs(text)
            glyph_texts = [glyph.text for run in runs for glyph in run.glyphs]
            assert sorted("".join(glyph_texts)) == sorted(text)
            assert all(glyph.gid for run in runs for glyph in run.glyphs)
            assert family.width(text) == total_width(runs)


def get_render_error(family, text):
    """Return the error message, or None if the text can be printed."""
    try:
        family.runs(text)
    except (MissingGlyphError, UnprintableTextError) as error:
        return str(error)
    return None


@pytest.mark.variation
@given(st.text(max_size=60))
def test_splitting_into_clusters_preserves_text(text):
    assert "".join(split_clusters(text)) == text


@pytest.mark.parametrize("style", ["serif", "serif-bold", "sans"])
def test_ambiguous_width_marks_use_font_of_adjacent_word(style):
    latin, japanese = (
        get_font_family(style, "ja").runs("A")[0].face,
        get_font_family(style, "ja").runs("漢")[0].face,
    )
    for text in ("Publishers’", "“Yoru”", "1990–2000", "A…"):
        assert {run.face for run in get_font_family(style, "ja").runs(text)} == {latin}
    for text in ("“夜”", "夜……", "――夜"):
        assert {run.face for run in get_font_family(style, "ja").runs(text)} == {japanese}


@pytest.mark.variation
def test_every_right_to_left_character_is_detected():
    right_to_left = (
        c for c in map(chr, range(0x110000)) if unicodedata.bidirectional(c) in {"R", "AL", "AN"}
    )
    assert all(map(has_right_to_left, right_to_left))
