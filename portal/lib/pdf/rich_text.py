"""A paragraph of several styles, with marks of footnotes: broken, justified and read back as one text.

Emphasis is what each script has for it: Latin letters lean, Japanese characters, which have no leaning form,
have a dot above each (圏点; JLREQ §3.3.9).
"""

from __future__ import annotations

import unicodedata
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Final

from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.pagination import Text, stretched
from portal.lib.pdf.text import line_breaks
from portal.lib.pdf.text.bidi import has_right_to_left, visual_places
from portal.lib.pdf.text.font_fallback import Family, Run, family, is_japanese, total_width

_DOT: Final = 0.17
"""The diameter of a dot of emphasis, in ems."""
_ABOVE: Final = 1.04
"""Where its middle is over the baseline, in ems."""
_SUPERIOR: Final = str.maketrans("0123456789", "⁰¹²³⁴⁵⁶⁷⁸⁹")


def superior(number: int) -> str:
    """The number as the mark of a note, in raised digits: copied out it is not taken for a figure."""
    return str(number).translate(_SUPERIOR)


@dataclass(frozen=True)
class Piece:
    """A stretch of a paragraph in one style; with a `note`, its text is the mark that leads there."""

    text: str
    style: Family
    note: Text | None = None

    @property
    def dotted(self) -> bool:
        """Whether its Japanese characters have dots."""
        return self.style.style == "serif-italic"


def emphasis(language: str) -> Family:
    """The style of emphasised words in a text of this language."""
    return family("serif-italic", language)


@dataclass
class Styled(Text):
    """`text` is that of the `pieces`, joined; `style` that of the paragraph itself."""

    pieces: Sequence[Piece] = ()
    _starts: list[int] = field(default_factory=list)
    _parts: list[list[tuple[Piece, tuple[Run, ...]]]] = field(default_factory=list)

    def measure(self, width: float) -> list[float]:
        self._parts = []
        self._starts = [0, *accumulate(len(piece.text) for piece in self.pieces)][:-1]
        for piece in self.pieces:
            if piece.note is not None:
                piece.note.measure(width)
        return super().measure(width)

    def notes(self, start: int, end: int) -> list[Text]:
        return [piece.note for line in self._parts[start:end] for piece, _ in line if piece.note is not None]

    def _check(self) -> None:
        for piece in self.pieces:
            for whole in piece.text.split("\n"):
                piece.style.runs(whole)

    def _filled(self, room: float) -> list[str]:
        marks = {at for at, piece in zip(self._starts, self.pieces, strict=True) if piece.note is not None}
        parts: list[str] = []
        at = 0
        for atom in line_breaks.atoms(self.text):
            if at in marks and parts:
                parts[-1] += atom  # a mark stays with what it is on
            else:
                parts.append(atom)
            at += len(atom)
        return line_breaks.filled(parts, self._width, room)

    def _within(self, start: int, end: int) -> list[tuple[Piece, str]]:
        """What of each piece stands between two places of the text."""
        found: list[tuple[Piece, str]] = []
        for number in range(max(bisect_right(self._starts, start) - 1, 0), len(self.pieces)):
            begins, piece = self._starts[number], self.pieces[number]
            if begins >= end:
                break
            found.append((piece, self.text[max(start, begins) : min(end, begins + len(piece.text))]))
        return found

    def _width(self, start: int, end: int) -> float:
        return sum(piece.style.width(text) for piece, text in self._within(start, end))

    def _set(self, at: int, line: str) -> tuple[Run, ...]:
        if has_right_to_left(line):
            parts = [
                (piece, tuple(piece.style.shaped(text, rightward)))
                for start, end, rightward in visual_places(line)
                for piece, text in self._within(at + start, at + end)[:: 1 if rightward else -1]
            ]
        else:
            parts = [(piece, piece.style.runs(text)) for piece, text in self._within(at, at + len(line))]
        self._parts.append(parts)
        return tuple(run for _, runs in parts for run in runs)

    def draw(self, sheet: PdfCanvas, x: float, top: float, start: int, end: int) -> None:
        node = self._element(sheet, top)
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
                with sheet.marked(node if piece.note is None else node.add("Reference")):
                    sheet.text(left, y, runs, self.size, colour=self.colour, extra=extra)
                    if piece.dotted:
                        self._dots(sheet, left, y, runs, extra)
                left += (total_width(runs) + extra * stretched(runs)) * self.size / 1000

    def _dots(self, sheet: PdfCanvas, x: float, y: float, runs: Sequence[Run], extra: float) -> None:
        """A dot above each Japanese character but punctuation: lines without length, with round ends."""
        red, green, blue = self.colour
        out = [f"q 1 J {self.size * _DOT:.2f} w {red:g} {green:g} {blue:g} RG"]
        for glyph in (glyph for run in runs for glyph in run.glyphs):
            wide = glyph.advance
            if glyph.text and is_japanese(glyph.text[0]) and unicodedata.category(glyph.text[0])[0] in "LN":
                place = f"{x + wide * self.size / 2000:.2f} {y + self.size * _ABOVE:.2f}"
                out.append(f"{place} m {place} l S")
            x += (wide + (extra if glyph.text and wide >= 900 else 0.0)) * self.size / 1000
        sheet.put(" ".join([*out, "Q"]))
