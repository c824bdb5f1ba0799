"""Typesetter 2 prints Thai, right-to-left text, Indic scripts, Chinese names, kanji variants and emoji."""

import re
from datetime import UTC, datetime

import pytest

from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.metadata import PdfMetadata
from portal.lib.pdf.text.characters import split_clusters
from portal.lib.pdf.text.font_fallback import (
    _APPENDED_FACES,
    are_chars_printable,
    describe_unprintable_char,
    get_font_family,
)
from portal.lib.pdf.text.font_files import load_face
from portal.lib.pdf.text.font_subsets import DocumentFonts
from portal.lib.pdf.text.line_breaks import break_lines
from portal.lib.pdf.text.typesetter import Typesetter, get_typesetter, use_typesetter
from tests.support.pdf.poppler import extract_pdf_text

STYLES = ("serif", "serif-bold", "serif-italic", "sans")
WALES = "🏴\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f"
EMOJI = (
    "🌙",
    "✨",
    "❤\ufe0f",
    "👩\u200d🚀",
    "👩🏽\u200d🔬",
    "🏳\ufe0f\u200d🌈",
    "👍🏽",
    "🇯🇵",
    "7\ufe0f\u20e3",
    WALES,
)
VARIANTS = ("邉\U000e0104", "邊\U000e0103", "葛\U000e0101")
NEW_SCRIPTS = ("बारिश की क्षति", "ভোরের আলো", "கோடை மழை", "ព្រះខែ", "ზღვის ქარი", "Լուսնի երգը")
APPENDED_SCRIPTS = (
    "ᐊᑕᓈᕐᔪᐊᑦ", "ልዩ ፊልም", "శ్రీ లక్ష్మి", "ഗ്രന്ഥശാല", "ਪ੍ਰਕਾਸ਼ਨ", "ශ්\u200dරී ලංකා", "မြန်မာ ကမ္ဘာ", "ᏣᎳᎩ",
)  # fmt: skip
NEW_SCRIPTS += APPENDED_SCRIPTS


def get_glyphs(text, style="sans"):
    return [glyph for run in get_font_family(style, "ja").runs(text) for glyph in run.glyphs]


def get_letter_faces(text, style, language="ja"):
    runs = get_font_family(style, language).runs(text)
    return [run.face.name for run in runs for glyph in run.glyphs if glyph.text[:1].isalpha()]


def get_bracket_shapes(text):
    """Return the brackets as they are printed, from left to right."""
    shapes = {get_glyphs(char)[0].gid: char for char in "()[]"}
    return "".join(shapes[glyph.gid] for glyph in get_glyphs(text) if glyph.text in shapes.values())


@pytest.mark.parametrize("text", ["เมื่อคืนเรื่องเก่า", "น้ำที่ซึ้ง", "שָׁלוֹם", *NEW_SCRIPTS])
def test_pdf_text_operators_advance_by_measured_width(text):
    for run in get_font_family("sans", "ja").runs(text):
        arrays = " ".join(re.findall(r"\[(.*?)\]TJ", DocumentFonts().show([run], 10)))
        adjustments = [int(number) for number in re.sub(r"<\w+>", " ", arrays).split()]
        assert sum(run.face.advances[glyph.gid] for glyph in run.glyphs) - sum(adjustments) == run.width


@pytest.mark.parametrize(
    ("text", "shapes"),
    [
        ("ليلة المطر (الجزء 3)", "()"),
        ("גשם של קיץ (1998)", "()"),
        ("גשם [חלק (ב)]", "[()]"),
        ("Rain ليلة (المطر)", "()"),
        ("ليلة Rain (Part Two)", "()"),
        ("می\u200cبارد (دو)", "()"),
    ],
)
def test_brackets_are_mirrored_in_right_to_left_text(text, shapes):
    assert get_bracket_shapes(text) == shapes


@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("language", ["en", "ja", "zh"])
def test_chinese_name_is_set_in_one_font(style, language):
    expected = {"sans": "DroidSansFallback", "serif-bold": "NotoSerifSC-Bold"}.get(
        style, "NotoSerifSC-Regular"
    )
    assert set(get_letter_faces("东海光影（上海） 有限公司", style, language)) == {expected}


def test_japanese_next_to_chinese_name_keeps_japanese_font():
    faces = get_letter_faces("直ちに东海光影、骨董", "serif")
    assert faces == ["NotoSerifJP-Regular"] * 3 + ["NotoSerifSC-Regular"] * 4 + ["NotoSerifJP-Regular"] * 2


def test_chinese_name_in_table_cell_is_set_in_one_font():
    fonts = DocumentFonts()
    assert (
        len(set(re.findall(r"/F\d+", fonts.make_text_writer(get_font_family("sans", "ja"), 8)("上海东方"))))
        == 1
    )


@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("sequence", VARIANTS)
def test_a_variation_sequence_gets_its_own_glyph(style, sequence):
    (run,) = get_font_family(style, "ja").runs(sequence)
    assert run.face.name.startswith("RenshoVariantsSans" if style == "sans" else "RenshoVariantsSerif")
    assert run.face.name.endswith("Bold") == (style == "serif-bold")
    assert [(glyph.text, glyph.advance) for glyph in run.glyphs] == [(sequence, 1000)]


def test_variants_of_one_kanji_have_distinct_glyphs():
    assert len({get_glyphs("邉" + chr(0xE0100 + number))[0].gid for number in range(1, 15)}) == 14


def test_devanagari_is_shaped():
    (consonant,) = get_glyphs("क")
    assert get_glyphs("कि")[1].gid == consonant.gid  # The vowel sign comes first.
    assert len(get_glyphs("क्ष")) == 1
    assert len(get_glyphs("क्\u200dष")) == 2


@pytest.mark.parametrize("emoji", EMOJI)
def test_an_emoji_is_one_glyph(emoji):
    assert split_clusters(emoji * 2) == [emoji, emoji]
    (run,) = get_font_family("serif", "ja").runs(emoji)
    assert (run.face.name, [glyph.text for glyph in run.glyphs]) == ("NotoEmoji-Regular", [emoji])


def test_text_presentation_selector_keeps_text_font():
    assert [glyph.gid for glyph in get_glyphs("♥\ufe0e")] == [glyph.gid for glyph in get_glyphs("♥")]


@pytest.mark.parametrize("unit", ["👩\u200d🚀", "🇯🇵", "क्षि", "เก่า"])
def test_a_forced_line_break_keeps_a_sequence_together(unit):
    assert break_lines(unit * 3, get_font_family("sans", "en").width, 1) == [unit] * 3


@pytest.mark.integration
def test_complex_scripts_and_emoji_are_extracted_from_pdf_unchanged():
    lines = ["เมื่อคืนน้ำขึ้น", *NEW_SCRIPTS, *(f"山{text}の家" for text in (*VARIANTS, *EMOJI, "♥\ufe0e"))]
    canvas = PdfCanvas(PdfMetadata("Test", "Fictional", "en", datetime(2026, 11, 21, tzinfo=UTC)))
    for number, line in enumerate(lines):
        canvas.draw_text(50, 800 - 22 * number, line, 12, style=get_font_family("serif", "ja"))
    assert extract_pdf_text(canvas.finish(), "-raw").strip().splitlines() == lines


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("𠀁の森", "𠀁 (U+20001)"),
        ("山\U000e01ef", "山\U000e01ef (U+5C71 U+E01EF)"),
        ("A\ufe0f", "A\ufe0f (U+0041 U+FE0F)"),
        ("山\ufe0e", "山\ufe0e (U+5C71 U+FE0E)"),
        ("邉\U000e0104\U000e0104", "邉\U000e0104\U000e0104 (U+9089 U+E0104 U+E0104)"),
        ("ليل 🌙\u093f", "🌙\u093f (U+1F319 U+093F)"),
        ("\ufe0f", "U+FE0F"),
        ("Ao\u200dba", "U+200D"),
        ("青\u200c葉", "U+200C"),
        ("🌙\u200d", "U+200D"),
        ("🏴\U000e0068\U000e0069\U000e007f", "U+E0068"),
        ("a\u202eb", "U+202E"),
        ("🌙 नदी", ""),
    ],
)
def test_unprintable_character_is_quoted_only_if_visible(text, expected):
    assert describe_unprintable_char(text) == expected


def test_bulk_printability_check_rejects_context_dependent_characters():
    assert are_chars_printable("山🌙", "sans")
    assert not are_chars_printable("山𠀁", "sans")
    assert not are_chars_printable("山邉\U000e0104", "sans")  # The selector might follow 山 in a cell.
    assert not are_chars_printable("\U0001f3fb★", "sans")  # The skin tone might follow the star.


@pytest.mark.parametrize("conjunct", ["క్ష", "ന്ഥ", "ਪ੍ਰ", "ප්\u200dර", "မ္ဘ"])
def test_conjunct_in_an_appended_script_is_shaped_and_never_split(conjunct):
    assert split_clusters(conjunct) == [conjunct]
    (run,) = get_font_family("sans", "ja").runs(conjunct)
    assert run.face.gids[ord(conjunct[1])] not in [glyph.gid for glyph in run.glyphs]  # The virama.


def test_appended_fonts_change_no_character_that_was_printable():
    codes = {code for name in _APPENDED_FACES for code in load_face(name).gids}
    with use_typesetter(Typesetter.V2_FEWER_SCRIPTS):
        assert all(map(describe_unprintable_char, APPENDED_SCRIPTS))
        before = {char: get_glyphs(char) for char in map(chr, codes) if not describe_unprintable_char(char)}
    assert "◌" in before
    assert {char: get_glyphs(char) for char in before} == before


@pytest.mark.parametrize("text", [*EMOJI, *VARIANTS, *NEW_SCRIPTS])
def test_typesetter_1_still_rejects_characters_added_in_version_2(text):
    with use_typesetter(Typesetter.V1):
        assert describe_unprintable_char(text)
    assert get_typesetter() is Typesetter.V2
    assert not describe_unprintable_char(text)
