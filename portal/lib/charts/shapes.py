"""A picture as shapes at places: worked out once, written as SVG (`svg`) or onto paper (`drawn`). Pure.

Units are those of the page at natural size: one is a pixel on a screen, and text is `SIZE` high. x runs to
the right, y down. What a shape looks like is said by its *look*, a word that the style sheet and the
paper each know; no shape tells its meaning by colour alone.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

SIZE: Final = 13.0
"""Height of the type in a picture, in its units."""
LINE: Final = 17.0
"""From baseline to baseline."""

Point = tuple[float, float]
Area = tuple[float, float, float, float]
"""Left, top, right, bottom."""


@dataclass(frozen=True)
class ChartLabels:
    """A picture's words, translated by the caller. `name` makes its ids unique on a page ([a-z0-9-]+)."""

    name: str
    title: str
    description: str


@dataclass(frozen=True)
class Line:
    """Polylines drawn with one stroke; `closed` makes them filled areas."""

    look: str
    parts: tuple[tuple[Point, ...], ...]
    closed: bool = False


@dataclass(frozen=True)
class Box:
    """A rectangle."""

    look: str
    x: float
    y: float
    width: float
    height: float


@dataclass(frozen=True)
class Dot:
    """A circle around (x, y)."""

    look: str
    x: float
    y: float
    radius: float


@dataclass(frozen=True)
class Label:
    """One line of text, its baseline at y; `anchor` start, middle or end says which point of it is at x."""

    look: str
    x: float
    y: float
    text: str
    anchor: str = "start"
    size: float = SIZE


@dataclass(frozen=True)
class Outline:
    """A shape given as SVG path data; for screens only."""

    look: str
    data: str


Shape = Line | Box | Dot | Label | Outline


@dataclass(frozen=True)
class Picture:
    """Shapes in the order they are drawn, on a sheet of this width and height."""

    said: ChartLabels
    width: float
    height: float
    shapes: tuple[Shape, ...]

    @property
    def texts(self) -> tuple[str, ...]:
        """Every text in it, in order."""
        return tuple(shape.text for shape in self.shapes if isinstance(shape, Label))


# --- text -----------------------------------------------------------------------------------------

_NARROW = frozenset("ijl.,:;|'!()[]{} fIt/·")
_WIDE = frozenset("mwMW@%—")


def measure(text: str, size: float = SIZE) -> float:
    """About how wide the text is in a sans-serif face; rather too much than too little."""
    return sum(map(_advance, text)) * size


def _advance(char: str) -> float:
    if unicodedata.category(char) in {"Mn", "Me", "Cf"}:
        return 0.0
    if unicodedata.east_asian_width(char) in "WF" or char == "…":
        return 1.0
    if char in _NARROW:
        return 0.34
    if char in _WIDE:
        return 0.95
    return 0.7 if char.isupper() else 0.59


def fit(text: str, width: float, size: float = SIZE) -> str:
    """The text, cut with an ellipsis where it is wider than *width*."""
    if measure(text, size) <= width:
        return text
    while text and measure(text + "…", size) > width:
        text = text[:-1]
    return f"{text.rstrip()}…"


def wrap(text: str, width: float, most: int, size: float = SIZE) -> tuple[str, ...]:
    """The text in at most *most* lines of *width*, broken at spaces and between full-width characters.

    The lines are about equally long, so that no single character stands alone on the last. A label in
    two languages has a line for each.
    """
    lines = _lines(text, width, size)
    languages = text.split(" / ")
    if 1 < len(lines) == len(languages) <= most and all(measure(one, size) <= width for one in languages):
        return tuple(languages)
    for share in (0.6, 0.7, 0.8, 0.9):
        even = _lines(text, width * share, size)
        if len(even) == len(lines) and all(measure(line.rstrip(), size) <= width for line in even):
            lines = even
            break
    if len(lines) > most:
        lines = [*lines[: most - 1], "".join(lines[most - 1 :])]
    return tuple(fit(line.rstrip(), width, size) for line in lines)


def _lines(text: str, width: float, size: float) -> list[str]:
    lines: list[str] = []
    current = ""
    for piece in _pieces(text):
        if current and measure((current + piece).rstrip(), size) > width:
            lines.append(current)
            current = piece.lstrip()
        else:
            current += piece
    return [*lines, current]


# What must not begin a line, as far as short labels need it (JIS X 4051 has many more).
_CLINGS = frozenset("、。，．・：；！？）」』】〕〉》ー々ぁぃぅぇぉっゃゅょァィゥェォッャュョ%)],.;:!?")


def _pieces(text: str) -> list[str]:
    """The text where a line may end: after spaces, and around full-width characters."""
    pieces: list[str] = []
    joined = True
    for char in text:
        wide = unicodedata.east_asian_width(char) in "WF"
        clings = char in _CLINGS or unicodedata.category(char).startswith("M") or char == " "
        opens = bool(pieces) and pieces[-1][-1] in "「『（【〔〈《(["
        if pieces and (clings or opens or (joined and not wide)):
            pieces[-1] += char
        else:
            pieces.append(char)
        joined = not wide and char != " "
    return pieces


def box_of(label: Label) -> Area:
    """About the area a label takes."""
    wide = measure(label.text, label.size)
    left = {"start": label.x, "middle": label.x - wide / 2, "end": label.x - wide}[label.anchor]
    return left, label.y - label.size * 0.85, left + wide, label.y + label.size * 0.25


def overlap(one: Area, other: Area) -> bool:
    """Whether two areas share some ground."""
    return one[0] < other[2] and other[0] < one[2] and one[1] < other[3] and other[1] < one[3]


def first_free(candidates: Sequence[Label], taken: Iterable[Area], within: Area) -> Label | None:
    """The first of the *candidates* that stays within the area and covers nothing taken, if any."""
    ground = list(taken)
    for one in candidates:
        left, top, right, bottom = area = box_of(one)
        inside = left >= within[0] and top >= within[1] and right <= within[2] and bottom <= within[3]
        if inside and not any(overlap(area, other) for other in ground):
            return one
    return None


# --- shapes that several charts draw ----------------------------------------------------------------


def filled(look: str, x: float, y: float, width: float, height: float) -> tuple[Shape, ...]:
    """A bar: "have" solid, "other" hatched, "open" outlined, "out" dotted with a broken outline."""
    if width <= 0 or height <= 0:
        return ()
    box = Box(f"fill-{look}", x, y, width, height)
    if look == "other":
        return box, Line("hatch", _hatching(x, y, width, height, 6.0))
    if look == "out":
        return box, Line("hatch-fine", _hatching(x, y, width, height, 12.0))
    return (box,)


def _hatching(x: float, y: float, width: float, height: float, gap: float) -> tuple[tuple[Point, ...], ...]:
    """Diagonals within a rectangle, *gap* apart: lines, so that no pattern with an id is needed."""
    parts = []
    at = gap
    while at < width + height:
        start = (x + min(at, width), y + max(0.0, at - width))
        end = (x + max(0.0, at - height), y + min(at, height))
        parts.append((start, end))
        at += gap
    return tuple(parts)


def key(entries: Sequence[tuple[str, str]], width: float) -> tuple[tuple[Shape, ...], float]:
    """The key to the fills, (look, words) each, in as many rows as it takes; and its height."""
    shapes: list[Shape] = []
    x, y = 0.0, 0.0
    for look, words in entries:
        text = fit(words, width - 24)
        wide = measure(text) + 24
        if x and x + wide > width:
            x, y = 0.0, y + LINE + 3
        if look == "need":
            shapes.append(Line("need", (((x + 8, y + 1), (x + 8, y + 15)),)))
        else:
            shapes += filled(look, x + 0.5, y + 2.5, 16, 11)
        shapes.append(Label("label", x + 22, y + 12.5, text))
        x += wide + 18
    return tuple(shapes), (y + LINE + 9 if entries else 0.0)


def whole_steps(top: int, most: int = 4) -> tuple[int, ...]:
    """Whole numbers for an axis from 0 to *top* or a little over: at most *most* steps of one size."""
    size = 1
    while True:
        for factor in (1, 2, 3, 4, 5):
            step = factor * size
            if -(-top // step) <= most:
                return tuple(range(0, max(-(-top // step), 1) * step + 1, step))
        size *= 10
