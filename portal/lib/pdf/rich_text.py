"""Paragraphs with mixed styles and footnote marks, which wrap, justify and extract as one text.

Emphasis follows each script's convention. Latin text is italic, and Japanese, which has no italics,
gets a dot above each character (圏点; JLREQ §3.3.9), because a synthetic italic looks like a mistake.
Copied text omits the dots.
"""

import unicodedata
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Final

from portal.lib.pdf.canvas import Colour, PdfCanvas, format_rgb
from portal.lib.pdf.metadata import PdfLink
from portal.lib.pdf.pagination import TextBlock, count_stretchable_glyphs
from portal.lib.pdf.text import line_breaks
from portal.lib.pdf.text.bidi import find_visual_spans, has_right_to_left
from portal.lib.pdf.text.characters import is_full_width
from portal.lib.pdf.text.font_fallback import FontFamily, GlyphRun, get_font_family, total_width

_DOT_DIAMETER: Final = 0.17
"""The diameter of an emphasis dot, in ems."""
_DOT_HEIGHT: Final = 1.04
"""The height of an emphasis dot's centre above the baseline, in ems."""
_SLANT: Final = 0.2
_LINK_COLOUR: Final[Colour] = (0.04, 0.25, 0.55)
_SUPERSCRIPT_DIGITS: Final = str.maketrans("0123456789", "⁰¹²³⁴⁵⁶⁷⁸⁹")


def to_superscript(number: int) -> str:
    """Format a footnote mark in superscript digits, so that it is not extracted as a plain number."""
    return str(number).translate(_SUPERSCRIPT_DIGITS)


@dataclass(frozen=True)
class TextSpan:
    """A span of a paragraph in one style. If `note` is set, the text is that footnote's mark.

    `slanted` emphasizes a style that has no italic font, and `link` is an ASCII URL.
    """

    text: str
    style: FontFamily
    note: TextBlock | None = None
    slanted: bool = False
    link: str = ""

    @property
    def has_emphasis_dots(self) -> bool:
        """Whether its Japanese characters get emphasis dots."""
        return self.style.style == "serif-italic" or self.slanted


def get_emphasis_family(language: str) -> FontFamily:
    """Return the font family for emphasized text in *language*."""
    return get_font_family("serif-italic", language)


@dataclass
class RichTextBlock(TextBlock):
    """A paragraph of styled spans. `text` is the `pieces` joined, and `style` is the base style."""

    pieces: Sequence[TextSpan] = ()
    unbroken: frozenset[int] = field(default=frozenset(), kw_only=True)
    """Offsets in the text at which a line must not start."""
    _starts: list[int] = field(default_factory=list)
    _parts: list[list[tuple[TextSpan, tuple[GlyphRun, ...]]]] = field(default_factory=list)

    def measure(self, width: float) -> list[float]:
        self._parts = []
        self._starts = [0, *accumulate(len(piece.text) for piece in self.pieces)][:-1]
        for piece in self.pieces:
            if piece.note is not None:
                piece.note.measure(width)
        return super().measure(width)

    def notes(self, start: int, end: int) -> list[TextBlock]:
        return [piece.note for line in self._parts[start:end] for piece, _ in line if piece.note is not None]

    def _check_printable(self) -> None:
        for piece in self.pieces:
            for line in piece.text.split("\n"):
                piece.style.runs(line)

    def _fill_lines(self, available: float) -> list[str]:
        return line_breaks.fill_lines(self._split(), self._width, available)

    def _split(self) -> list[str]:
        """Split the text into the pieces between which a line may break."""
        no_break = {
            offset for offset, piece in zip(self._starts, self.pieces, strict=True) if piece.note is not None
        }
        no_break |= self.unbroken
        parts: list[str] = []
        offset = 0
        for atom in line_breaks.split_unbreakable(self.text):
            if offset in no_break and parts and not parts[-1].endswith("\n"):
                parts[-1] += atom  # Keep a footnote mark with the preceding text.
            else:
                parts.append(atom)
            offset += len(atom)
        return parts

    def _slice_spans(self, start: int, end: int) -> list[tuple[TextSpan, str]]:
        """Return each span's part of the text between two offsets."""
        parts: list[tuple[TextSpan, str]] = []
        for number in range(max(bisect_right(self._starts, start) - 1, 0), len(self.pieces)):
            offset, piece = self._starts[number], self.pieces[number]
            if offset >= end:
                break
            parts.append((piece, self.text[max(start, offset) : min(end, offset + len(piece.text))]))
        return parts

    def _width(self, start: int, end: int) -> float:
        number = bisect_right(self._starts, start) - 1
        piece = self.pieces[number]
        if end <= self._starts[number] + len(piece.text):
            return piece.style.width(self.text[start:end])
        return sum(piece.style.width(text) for piece, text in self._slice_spans(start, end))

    def _shape_line(self, at: int, line: str) -> tuple[GlyphRun, ...]:
        if has_right_to_left(line):
            parts = [
                (piece, tuple(piece.style.shaped(text, rightward)))
                for start, end, rightward in find_visual_spans(line)
                for piece, text in self._slice_spans(at + start, at + end)[:: 1 if rightward else -1]
            ]
        else:
            parts = [(piece, piece.style.runs(text)) for piece, text in self._slice_spans(at, at + len(line))]
        self._parts.append(parts)
        return tuple(run for _, runs in parts for run in runs)

    def draw(self, sheet: PdfCanvas, x: float, top: float, start: int, end: int) -> None:
        node = self._get_element(sheet, top)
        for number in range(start, end):
            y = self._baseline(top, number - start)
            _, offset, extra = self._lines[number]
            if number == 0 and self.label:
                with sheet.marked(node):
                    self._draw_label(sheet, x, y)
            left = x + offset
            for piece, runs in self._parts[number]:
                if piece.note is not None:
                    piece.note.parent = lambda _: node
                stretch = extra * count_stretchable_glyphs(runs) if extra else 0.0
                right = left + (total_width(runs) + stretch) * self.size / 1000
                element = (
                    node.add("Link") if piece.link else node if piece.note is None else node.add("Reference")
                )
                with sheet.marked(element):
                    self._draw_span(sheet, piece, runs, (left, y), extra)
                if piece.link:
                    box = (left, y - 0.3 * self.size, right, y + self.size)
                    element.link = PdfLink(sheet.page, box, piece.link, piece.text)
                    sheet.rule(left, y - 0.15 * self.size, right, weight=0.4, colour=_LINK_COLOUR)
                left = right

    def _draw_span(
        self,
        sheet: PdfCanvas,
        piece: TextSpan,
        runs: Sequence[GlyphRun],
        origin: tuple[float, float],
        extra: float,
    ) -> None:
        x, y = origin
        is_skewed = piece.slanted and not any(map(is_full_width, piece.text))
        if is_skewed:
            sheet.put(f"q 1 0 {_SLANT} 1 {-_SLANT * y:.2f} 0 cm")
        sheet.text(x, y, runs, self.size, colour=_LINK_COLOUR if piece.link else self.colour, extra=extra)
        if is_skewed:
            sheet.put("Q")
        elif piece.has_emphasis_dots:
            self._draw_emphasis_dots(sheet, x, y, runs, extra)

    def _draw_emphasis_dots(
        self, sheet: PdfCanvas, x: float, y: float, runs: Sequence[GlyphRun], extra: float
    ) -> None:
        """Draw a dot above each Japanese letter or digit, as a zero-length line with round caps."""
        operators = [f"q 1 J {self.size * _DOT_DIAMETER:.2f} w {format_rgb(self.colour)} RG"]
        for glyph in (glyph for run in runs for glyph in run.glyphs):
            advance = glyph.advance
            if glyph.text and is_full_width(glyph.text[0]) and unicodedata.category(glyph.text[0])[0] in "LN":
                point = f"{x + advance * self.size / 2000:.2f} {y + self.size * _DOT_HEIGHT:.2f}"
                operators.append(f"{point} m {point} l S")
            x += (advance + (extra if glyph.text and advance >= 900 else 0.0)) * self.size / 1000
        sheet.put(" ".join([*operators, "Q"]))
