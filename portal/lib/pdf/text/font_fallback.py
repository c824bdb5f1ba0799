"""Font fallback: try a list of faces for each character, so that a PDF never has a missing glyph.

`get_font_family` returns the fallback chain, and `FontFamily.runs` the glyphs of a line in visual order. A
character that no face has raises `MissingGlyphError`, and a forbidden one raises `UnprintableTextError`. The
letter is then rejected with the string named, instead of being printed with a gap.

`FontFamily` is typesetter 1, whose output must not change. `FontFamilyV2` extends it.

A new script's font goes last in the chain, and verification also tries a receipt without it.
"""

import re
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache, lru_cache
from itertools import chain, groupby
from operator import attrgetter
from typing import Literal

from portal.lib.pdf.text import sequences
from portal.lib.pdf.text.bidi import has_right_to_left, split_visual_runs
from portal.lib.pdf.text.characters import (
    SELECTORS,
    MissingGlyphError,
    UnprintableTextError,
    check_printable,
    describe_cluster,
    format_code_points,
    needs_shaping,
    split_clusters,
)
from portal.lib.pdf.text.font_files import FontFace, Glyph, load_face
from portal.lib.pdf.text.ideographs import choose_ideograph_faces, is_ideograph
from portal.lib.pdf.text.typesetter import Typesetter, get_typesetter
from portal.lib.pdf.text.unicode_additions import get_category, get_stand_in

FontStyle = Literal["serif", "serif-bold", "serif-italic", "sans"]

_LATIN: dict[FontStyle, str] = {
    "serif": "SourceSerif4-Regular",
    "serif-bold": "SourceSerif4-Bold",
    "serif-italic": "SourceSerif4-Italic",
    "sans": "SourceSans3-Regular",
}
_JAPANESE: dict[FontStyle, str] = {
    "serif": "NotoSerifJP-Regular",
    "serif-bold": "NotoSerifJP-Bold",
    "serif-italic": "NotoSerifJP-Regular",  # Japanese has no italics; see `portal.lib.pdf.rich_text`.
    "sans": "NotoSansJP-Regular",
}
_FALLBACK_FACES = (
    "NotoSans-Regular",
    "NotoSansArabic-Regular",
    "NotoSansHebrew-Regular",
    "NotoSansThai-Regular",
)
_KOREAN = "NotoSansKR-Regular"
_CHINESE = "DroidSansFallback"

# The faces that typesetter 2 adds.
_SCRIPT_FACES = tuple(
    f"NotoSans{script}-Regular"
    for script in ("Devanagari", "Bengali", "Tamil", "Khmer", "Georgian", "Armenian")
)
_EMOJI = "NotoEmoji-Regular"
_APPENDED_FACES = tuple(
    f"NotoSans{script}-Regular"
    for script in (
        *("CanadianAboriginal", "Ethiopic", "Telugu", "Malayalam"),
        *("Gurmukhi", "Sinhala", "Myanmar", "Cherokee"),
    )
)
"""Added in release 2.0. They must come last, so that they change no text that could already be printed."""
_SIMPLIFIED_CHINESE: dict[FontStyle, str] = {
    "serif": "NotoSerifSC-Regular",
    "serif-bold": "NotoSerifSC-Bold",
    "serif-italic": "NotoSerifSC-Regular",
    "sans": _CHINESE,
}
_KANJI_VARIANTS: dict[FontStyle, str] = {
    "serif": "RenshoVariantsSerif-Regular",
    "serif-bold": "RenshoVariantsSerif-Bold",
    "serif-italic": "RenshoVariantsSerif-Regular",
    "sans": "RenshoVariantsSans-Regular",
}

_TOKEN = re.compile(r" +|[^ ]+")


_DASHES = frozenset("―—")
_get_advance: Callable[[Glyph], int] = attrgetter("advance")
_get_width: Callable[[GlyphRun], int] = attrgetter("width")


@dataclass(frozen=True, slots=True, eq=False)
class GlyphRun:
    """Consecutive glyphs of one face, in visual order. `width` is in thousandths of the font size.

    Runs compare by identity, so that they are cheap to use as cache keys.
    """

    face: FontFace
    glyphs: tuple[Glyph, ...]
    width: int = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "width", sum(map(_get_advance, self.glyphs)))


def _layout_plain_glyphs(piece: str, face: FontFace) -> Iterator[Glyph]:
    """Yield the glyphs of unshaped characters, closing the gap within a double dash (――)."""
    for char, following in zip(piece, [*piece[1:], ""], strict=True):
        glyph = face.get_plain_glyph(char)
        if char == following and char in _DASHES:
            glyph = Glyph(glyph.gid, char, glyph.advance - face.get_side_bearings(glyph.gid))
        yield glyph


class NeedsShapingError(Exception):
    """The character's glyph depends on its context."""


class CharacterCache[T](dict[str, T]):
    """A per-character cache of *find*. A dictionary lookup is faster than `functools.cache`."""

    def __init__(self, find: Callable[[str], T]) -> None:
        self._find = find

    def __missing__(self, char: str) -> T:
        value = self[char] = self._find(char)
        return value


class FontFamily:
    """The fallback chain for one style and language. It is shared, and only its caches change."""

    def __init__(self, style: FontStyle, language: str) -> None:
        self.style, self.language = style, language
        primary = [_LATIN[style], _JAPANESE[style]]
        self._names = [*primary, *_FALLBACK_FACES, _KOREAN, _CHINESE]
        self._latin = load_face(primary[0])
        self._plain: dict[str, tuple[FontFace, Glyph]] = {}
        self._advance = CharacterCache(lambda char: self.plain(char)[1].advance).__getitem__
        # Cached because each line is checked, measured and drawn, and headers repeat on every page.
        self._line = lru_cache(1024)(self._shape_line)
        self._line_width = lru_cache(4096)(lambda text: total_width(self._line(text)))
        self._tokens: dict[str, tuple[GlyphRun, ...]] = {}
        # For speed, schedules (sans) are measured per character, without kerning.
        self._kerned = style != "sans"

    # --- Characters ---

    def _faces(self, char: str, *, latin: bool = False) -> Iterator[FontFace]:
        """Yield the faces to try for *char*, best first. *latin* means it is next to a Latin word."""
        names = self._names
        width_class = unicodedata.east_asian_width(get_stand_in(char))
        if self._has_ambiguous_width(char) and not latin:
            names = [names[1], names[0], *names[2:]]
        elif self.language in {"zh", "ko"} and width_class in "WF" and get_category(char) == "Lo":
            # Prefer the Chinese or Korean form of a character that is shared with Japanese.
            preferred = _CHINESE if self.language == "zh" else _KOREAN
            names = [preferred, *(name for name in names if name != preferred)]
        for name in names:
            yield load_face(name)

    def _has_ambiguous_width(self, char: str) -> bool:
        """Return whether *char* (a quote, dash or dot) is full-width in Japanese but narrow by Latin."""
        return (
            self.language == "ja"
            and unicodedata.east_asian_width(get_stand_in(char)) == "A"
            and not get_category(char).startswith("L")
        )

    def plain(self, char: str) -> tuple[FontFace, Glyph]:
        """Return the face and glyph of a character that needs no context. Raises `MissingGlyphError`."""
        entry = self._plain.get(char)
        if entry is None:
            if needs_shaping(char) or self._has_ambiguous_width(char):
                raise NeedsShapingError
            check_printable(char)  # Some forbidden characters, such as the soft hyphen, do have a glyph.
            entry = self._plain[char] = self._look_up(char)
        return entry

    def remove_known(self, text: str) -> str:
        """Return *text* without the characters for which `plain` has already found a glyph."""
        return "".join(char for char in text if char not in self._plain)

    def _look_up(self, char: str) -> tuple[FontFace, Glyph]:
        for candidate in self._faces(char):
            if candidate.gids.get(ord(char)):
                return candidate, candidate.get_plain_glyph(char)
        raise MissingGlyphError(char, char)

    # --- Lines ---

    def width(self, text: str) -> int:
        """Return the width of *text* on one line, in thousandths of the font size."""
        if not self._kerned:
            try:
                return sum(map(self._advance, text))
            except NeedsShapingError:
                pass
            except MissingGlyphError as missing:
                raise MissingGlyphError(text, missing.missing) from None
            except UnprintableTextError as unprintable:
                raise UnprintableTextError(text, unprintable.char) from None
        return self._line_width(text)

    def runs(self, text: str) -> tuple[GlyphRun, ...]:
        """Return a line's glyph runs from left to right.

        Raises `MissingGlyphError` or `UnprintableTextError`.
        """
        return self._line(text)

    def _shape_line(self, text: str) -> tuple[GlyphRun, ...]:
        try:
            check_printable(text)
            if has_right_to_left(text):
                return tuple(
                    run
                    for piece, rightward in split_visual_runs(text)
                    for run in self.shaped(piece, rightward)
                )
            return tuple(chain.from_iterable(map(self._token, _TOKEN.findall(text))))
        except MissingGlyphError as missing:
            raise MissingGlyphError(text, missing.missing) from None

    def _token(self, token: str) -> tuple[GlyphRun, ...]:
        runs = self._tokens.get(token)
        if runs is None:
            if len(self._tokens) > 50_000:  # Bound the cache's memory in a long-lived worker.
                self._tokens.clear()
            runs = self._tokens[token] = tuple(self.shaped(token, rightward=True))
        return runs

    def shaped(self, text: str, rightward: bool) -> Iterator[GlyphRun]:
        """Shape *text*, which has a single direction, and yield its runs from left to right."""
        pieces = list(self._pieces(text))
        for piece, face in pieces if rightward else reversed(pieces):
            if self._kerns(face) or self._has_shaped_char(piece):
                variant = self._find_variant_glyph(piece, face)
                glyphs = variant if variant is not None else face.shape(piece, rightward=rightward)
                if any(glyph.gid == 0 for glyph in glyphs):
                    raise MissingGlyphError(text, piece)
                yield GlyphRun(face, tuple(glyphs))
            else:
                yield GlyphRun(face, tuple(_layout_plain_glyphs(piece, face)))

    def _has_shaped_char(self, piece: str) -> bool:
        return any(map(needs_shaping, set(piece).difference(self._plain)))

    def _kerns(self, face: FontFace) -> bool:
        return self._kerned and face is self._latin

    def _find_variant_glyph(self, piece: str, face: FontFace) -> list[Glyph] | None:
        """Return the glyph for a character with a variation selector (辻 U+E0100), otherwise None."""
        if len(piece) != 2 or ord(piece[1]) not in SELECTORS:
            return None
        gid = face.sequences[ord(piece[0]), ord(piece[1])]
        return [Glyph(gid, piece, face.advances[gid])]

    def _pieces(self, text: str) -> Iterator[tuple[str, FontFace]]:
        """Split *text* into pieces of one face each."""
        if self._plain.keys() >= set(text):  # The fast path: no character depends on its context.
            groups = groupby(text, key=lambda char: self._plain[char][0])
            return (("".join(chars), face) for face, chars in groups)
        return self._group_clusters(text)

    def _group_clusters(self, text: str) -> Iterator[tuple[str, FontFace]]:
        """Group consecutive clusters by face. A character with a variation selector stays separate."""
        joined, last_face = "", None
        parts = split_clusters(text)
        for before, cluster, after in zip(["", *parts], parts, [*parts[1:], ""], strict=False):
            if cluster in self._plain:
                face = self._plain[cluster][0]
            else:
                face = self._choose_face(cluster, latin=_is_latin(before[-1:]) or _is_latin(after[:1]))
            is_variant = len(cluster) == 2 and ord(cluster[1]) in SELECTORS
            if joined and (face is not last_face or is_variant or ord(joined[-1]) in SELECTORS):
                assert last_face is not None
                yield joined, last_face
                joined = ""
            joined, last_face = joined + cluster, face
        if joined and last_face is not None:
            yield joined, last_face

    def _choose_face(self, cluster: str, *, latin: bool) -> FontFace:
        """Return the first face that covers the whole cluster, so a letter and its marks share a face."""
        if len(cluster) == 1 and not needs_shaping(cluster):
            if not self._has_ambiguous_width(cluster):
                return self.plain(cluster)[0]
            for candidate in self._faces(cluster, latin=latin):
                if ord(cluster) in candidate.gids:
                    return candidate
            raise MissingGlyphError(cluster, cluster)
        if len(cluster) == 2 and ord(cluster[1]) in SELECTORS:
            for candidate in self._faces(cluster[0]):
                if (ord(cluster[0]), ord(cluster[1])) in candidate.sequences:
                    return candidate
            raise MissingGlyphError(cluster, cluster)
        composed = unicodedata.normalize("NFC", cluster)
        for candidate in self._faces(cluster[0]):
            if all(ord(c) in candidate.gids for c in cluster) or all(
                ord(c) in candidate.gids for c in composed
            ):
                return candidate
        raise MissingGlyphError(cluster, cluster)


class FontFamilyV2(FontFamily):
    """Typesetter 2: more scripts, emoji, kanji variants, mirrored brackets, and one face per Chinese name."""

    def __init__(self, style: FontStyle, language: str) -> None:
        super().__init__(style, language)
        japanese, simplified = _JAPANESE[style], _SIMPLIFIED_CHINESE[style]
        self._names = [_LATIN[style], japanese, *_FALLBACK_FACES, *_SCRIPT_FACES, _KOREAN, _CHINESE, _EMOJI]
        if get_typesetter() is not Typesetter.V2_FEWER_SCRIPTS:
            self._names += _APPENDED_FACES
        preferred = {"zh": [simplified], "ko": [_KOREAN]}.get(language, [])
        self._ideograph_names = list(dict.fromkeys([*preferred, japanese, simplified, _CHINESE, _KOREAN]))
        self._is_rare = CharacterCache(self._changes_face_of_name).__getitem__

    def _faces(self, char: str, *, latin: bool = False) -> Iterator[FontFace]:
        if is_ideograph(char):
            return map(load_face, self._ideograph_names)
        return super()._faces(char, latin=latin)

    def plain(self, char: str) -> tuple[FontFace, Glyph]:
        if char not in self._plain and (sequences.has_contextual_forms(char) or self._is_rare(char)):
            raise NeedsShapingError
        return super().plain(char)

    def _changes_face_of_name(self, char: str) -> bool:
        """Return whether *char* is an ideograph that makes its whole name change to another face."""
        return is_ideograph(char) and ord(char) not in load_face(self._ideograph_names[0]).gids

    def _shape_line(self, text: str) -> tuple[GlyphRun, ...]:
        if has_right_to_left(text):
            # Reordering can split a mark from a base that it cannot be printed on. The line would then pass
            # validation, and fail once it is wrapped.
            check_printable(text)
            self.shaped(text, rightward=True)
            return super()._shape_line(text)
        if not any(map(self._is_rare, text)):
            return super()._shape_line(text)
        check_printable(text)
        return tuple(self.shaped(text, rightward=True))  # Not word by word, as a name may contain spaces.

    def shaped(self, text: str, rightward: bool) -> Iterator[GlyphRun]:
        try:
            pieces = list(self._pieces(text))
            runs = [GlyphRun(face, tuple(self._glyphs(piece, face, rightward))) for piece, face in pieces]
        except MissingGlyphError as missing:
            raise MissingGlyphError(text, missing.missing) from None
        return iter(runs) if rightward else reversed(runs)

    def _glyphs(self, piece: str, face: FontFace, rightward: bool) -> Iterable[Glyph]:
        if _is_variation_sequence(piece):
            gid = face.sequences[ord(piece[0]), ord(piece[1])]
            return [Glyph(gid, piece, face.advances[gid])]
        is_contextual = face.name == _EMOJI or sequences.has_contextual_forms(piece)
        # Right-to-left text is always shaped, because that is what reverses and mirrors its punctuation.
        if rightward and not (is_contextual or self._kerns(face) or self._has_shaped_char(piece)):
            return _layout_plain_glyphs(piece, face)
        glyphs = face.shape_sequences(piece, rightward=rightward, ligatures=is_contextual and rightward)
        for glyph in glyphs:
            if glyph.gid == 0:
                raise MissingGlyphError(piece, glyph.text or piece)
        return glyphs

    def _group_clusters(self, text: str) -> Iterator[tuple[str, FontFace]]:
        name_faces = choose_ideograph_faces(text, self._ideograph_names)
        parts, offset = split_clusters(text), 0
        entries: list[tuple[FontFace, int | None, str]] = []
        for before, cluster, after in zip(["", *parts], parts, [*parts[1:], ""], strict=False):
            if len(cluster) == 1 and offset in name_faces:
                face = name_faces[offset]
            elif cluster in self._plain:
                face = self._plain[cluster][0]
            else:
                face = self._choose_face(cluster, latin=_is_latin(before[-1:]) or _is_latin(after[:1]))
            entries.append((face, offset if _is_variation_sequence(cluster) else None, cluster))
            offset += len(cluster)
        for (face, _), group in groupby(entries, key=lambda entry: entry[:2]):
            yield "".join(cluster for *_, cluster in group), face

    def _choose_face(self, cluster: str, *, latin: bool) -> FontFace:
        if len(cluster) == 1:
            with suppress(NeedsShapingError):
                return self.plain(cluster)[0]
        visible = sequences.remove_invisible(cluster)
        if _is_variation_sequence(cluster):
            for face in map(load_face, (_JAPANESE[self.style], _KANJI_VARIANTS[self.style])):
                if (ord(cluster[0]), ord(cluster[1])) in face.sequences:
                    return face
            return super()._choose_face(cluster, latin=latin)
        if visible and not _has_stray_selector(cluster, visible):
            is_emoji = sequences.is_emoji_sequence(cluster)
            composed = unicodedata.normalize("NFC", visible) if len(visible) > 1 else visible
            for face in chain([load_face(_EMOJI)] if is_emoji else [], self._faces(visible[0], latin=latin)):
                if any(all(ord(char) in face.gids for char in form) for form in (visible, composed)):
                    return face
        raise MissingGlyphError(cluster, cluster)


def _has_stray_selector(cluster: str, visible: str) -> bool:
    """Return whether *cluster* has a selector that HarfBuzz would skip, making two texts look the same."""
    if not SELECTORS.isdisjoint(map(ord, visible)):
        return True
    if SELECTORS.isdisjoint(map(ord, cluster)):
        return False
    if visible[0].isascii():
        return not visible.endswith("\u20e3")  # A digit is an emoji only as a keycap.
    return get_category(visible[0]) != "So" and ord(visible[0]) not in load_face(_EMOJI).gids


def _is_variation_sequence(text: str) -> bool:
    """Return whether *text* is one character and a selector other than those for text or emoji style."""
    return len(text) == 2 and ord(text[1]) in SELECTORS and text[1] not in "\ufe0e\ufe0f"


def _is_latin(char: str) -> bool:
    """Return whether *char* can be part of a Latin word: a letter or digit that is not full-width."""
    return char.isalnum() and unicodedata.east_asian_width(get_stand_in(char)) not in "WFA"


def get_font_family(style: FontStyle, language: str) -> FontFamily:
    """Return the fallback chain for a style and a language ("en", "ja", "zh", "ko", …).

    The result belongs to the typesetter in use (`portal.lib.pdf.text.typesetter`), so do not store it.
    """
    return _load_font_family(style, language if language in {"ja", "zh", "ko"} else "en", get_typesetter())


@cache
def _load_font_family(style: FontStyle, language: str, version: Typesetter) -> FontFamily:
    return (FontFamily if version is Typesetter.V1 else FontFamilyV2)(style, language)


def require_renderable(text: str, style: FontStyle = "serif", language: str = "ja") -> None:
    """Raise `MissingGlyphError` or `UnprintableTextError` if any line of *text* cannot be printed."""
    for line in text.split("\n"):
        get_font_family(style, language).runs(line)


def find_unprintable_char(text: str, style: FontStyle = "serif", language: str = "ja") -> str:
    """Return the first character that cannot be printed, as ``U+1F600``, or "" if there is none.

    Use it to validate input: the text is easy to fix when it is entered, but not when the letter is issued.
    """
    return format_code_points(_find_unprintable_cluster(text, style, language))


def are_chars_printable(characters: str, style: FontStyle) -> bool:
    """Return whether any text made of *characters* can be printed, whatever their order.

    False means that each text must be checked: a mark, joiner or skin tone is valid only in some contexts.
    """
    if any(get_category(char) in {"Mn", "Mc", "Me", "Cf"} for char in characters):
        return False
    if sequences.has_contextual_forms(characters):
        return False
    unknown = get_font_family(style, "ja").remove_known(characters)
    return not find_unprintable_char(unknown, style)


def describe_unprintable_char(text: str, style: FontStyle = "serif") -> str:
    """Like `find_unprintable_char`, but for an error message: ``𠀀 (U+20000)``."""
    return describe_cluster(_find_unprintable_cluster(text, style, "ja"))


def _find_unprintable_cluster(text: str, style: FontStyle, language: str) -> str:
    try:
        require_renderable(text, style, language)
    except MissingGlyphError as error:
        return error.missing
    except UnprintableTextError as error:
        return error.char
    return ""


def total_width(runs: Sequence[GlyphRun]) -> int:
    """Return the width of shaped runs, in thousandths of the font size."""
    return sum(map(_get_width, runs))
