"""Charts of counts: quorum meters, stacked bars, works by kind and year. Pure geometry, see `picture`.

Each takes the width it is drawn for: `WIDE` for a desk, `NARROW` for a phone, where labels stand above
what they name. A label of any length is broken or cut; the table behind a chart has it whole.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from portal.lib.charts.shapes import (
    LINE,
    Box,
    ChartLabels,
    Label,
    Line,
    Picture,
    Shape,
    filled,
    fit,
    key,
    measure,
    wrap,
)

WIDE: Final = 520.0
NARROW: Final = 280.0
_BAR: Final = 16.0
_COLUMN: Final = 150.0
"""Width of the labels at the left of a wide chart."""


# --- quorum -----------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Meter:
    """One condition: what there is, what is needed, and what there would be if all who are left approved.

    `shown` is the state as it is to be read ("5 of 8"). `depth` sets the parts of a condition in.
    """

    label: str
    have: int
    need: int
    possible: int
    shown: str
    depth: int = 0


def meters(
    given: Sequence[Meter], *, said: ChartLabels, have: str, possible: str, need: str, width: float
) -> Picture:
    """A bar for each condition, and a mark where it is met; the other words are those of the key."""
    entries = [("have", have), *([("open", possible)] if possible else []), ("need", need)]
    shapes, y = key(entries, width) if given else ((), 0.0)
    drawn: list[Shape] = [*shapes]
    for one in given:
        left = one.depth * 18.0
        room = width - left
        for number, line in enumerate(wrap(one.label, room, 3)):
            drawn.append(Label("label", left, y + 13 + number * LINE, line))
        y += len(wrap(one.label, room, 3)) * LINE + 6
        drawn += _meter(one, left, y, room)
        y += _BAR + 20
    return Picture(said, width, max(y, 1.0), tuple(drawn))


def _meter(one: Meter, x: float, y: float, room: float) -> list[Shape]:
    shown = fit(one.shown, room * 0.5)
    long = room - measure(shown) - 14
    most = max(one.have, one.need, one.possible, 1)
    have, possible, need = (max(n, 0) / most * long for n in (one.have, one.possible, one.need))
    return [
        Box("track", x, y, long, _BAR),
        *filled("open", x + have, y, max(possible - have, 0.0), _BAR),
        *filled("have", x, y, have, _BAR),
        Line("need", (((x + need, y - 4), (x + need, y + _BAR + 4)),)),
        Label("value", x + long + 12, y + 12.5, shown),
    ]


# --- stacked bars -----------------------------------------------------------------------------------

LOOKS: Final = ("have", "other", "open", "out")
"""How the parts of a stacked bar are filled, in their order."""


@dataclass(frozen=True)
class Stack:
    """One bar of up to four parts, none negative."""

    label: str
    parts: tuple[int, ...]

    @property
    def total(self) -> int:
        return sum(self.parts)


def stacked(given: Sequence[Stack], *, said: ChartLabels, names: Sequence[str], width: float) -> Picture:
    """A bar for each label, the longest over the whole width; each part's number is written in it."""
    shapes, y = key(list(zip(LOOKS, names, strict=False)), width) if given else ((), 0.0)
    drawn: list[Shape] = [*shapes]
    longest = max((one.total for one in given), default=0) or 1
    beside = width >= WIDE
    left = _COLUMN if beside else 0.0
    end = measure(str(longest)) + 10
    for one in given:
        lines = wrap(one.label, left - 12 if beside else width, 2)
        tall = 22.0
        first = y + (tall - (len(lines) - 1) * LINE) / 2 + 4.5 if beside else y + 13
        drawn += [
            Label("label", left - 12 if beside else 0.0, first + n * LINE, line, "end" if beside else "start")
            for n, line in enumerate(lines)
        ]
        y += 0.0 if beside else len(lines) * LINE + 2
        drawn += _stack(one, left, y, width - left - end, longest, tall)
        y += tall + 12 + (max(len(lines) - 1, 0) * 6 if beside else 0.0)
    return Picture(said, width, max(y, 1.0), tuple(drawn))


def _stack(one: Stack, x: float, y: float, room: float, longest: int, tall: float) -> list[Shape]:
    drawn: list[Shape] = []
    for look, part in zip(LOOKS, one.parts, strict=False):
        wide = part / longest * room
        drawn += filled(look, x, y, wide, tall)
        text = str(part)
        need = measure(text) + 6
        if part and wide >= need:
            middle = x + wide / 2
            if look != "have":
                drawn.append(Box("plate", middle - need / 2, y + 3, need, tall - 6))
            drawn.append(
                Label("on" if look == "have" else "value", middle, y + tall / 2 + 4.5, text, "middle")
            )
        x += wide
    drawn.append(Label("value", x + 8, y + tall / 2 + 4.5, str(one.total)))
    return drawn


# --- works by kind and year ---------------------------------------------------------------------------

_SPANS: Final = (1, 2, 5, 10, 20, 25, 50, 100)


def year_bins(years: Iterable[int], most: int = 16) -> tuple[tuple[int, int], ...]:
    """Spans of years (first, last) of one length, at most *most*, that cover all of *years*; () for none."""
    found = sorted(years)
    if not found:
        return ()
    for span in _SPANS:
        first, last = found[0] // span * span, found[-1] // span * span
        if (last - first) // span < most:
            break
    return tuple((start, start + span - 1) for start in range(first, last + 1, span))


def binned(
    counts: Mapping[str, Mapping[int | None, int]],
) -> tuple[tuple[tuple[int, int], ...], dict[str, tuple[tuple[int, ...], int]]]:
    """The spans of years, and by label how many are in each, and of how many the year is not known."""
    bins = year_bins(year for years in counts.values() for year, n in years.items() if year is not None and n)
    rows = {}
    for label, years in counts.items():
        into: Counter[int] = Counter()
        for year, n in years.items():
            if year is not None and n:
                into[(year - bins[0][0]) // (bins[0][1] - bins[0][0] + 1)] += n
        rows[label] = tuple(into[place] for place in range(len(bins))), years.get(None, 0)
    return bins, rows


def span_words(span: tuple[int, int]) -> str:
    """A span as it is written: 2014, or 2010–2014."""
    return str(span[0]) if span[0] == span[1] else f"{span[0]}–{span[1]}"


def years(
    counts: Mapping[str, Mapping[int | None, int]], *, said: ChartLabels, unknown: str, width: float
) -> Picture:
    """Small charts one below the other, one a label, all to one scale; `unknown` names the last column.

    *counts* is by label and year (None: not known). The height of a column is its number, which stands
    on it where there is room.
    """
    bins, rows = binned(counts)
    odd = any(unknown_ for _, unknown_ in rows.values())
    beside = width >= WIDE
    left = _COLUMN if beside else 0.0
    places = len(bins) + (1 if odd else 0)
    last = measure(unknown) + 8 if odd else 0.0
    room = width - left
    step = min((room - last) / len(bins), 64.0) if bins else 0.0
    most = max((n for row, other in rows.values() for n in (*row, other)), default=0) or 1
    drawn: list[Shape] = []
    y = 0.0
    for label, (row, other) in rows.items():
        total = f"{label} {sum(row) + other}"
        lines = wrap(total, left - 12 if beside else width, 2)
        y += 6.0 if beside else len(lines) * LINE + 12
        base = y + 52
        first = base - 6 - (len(lines) - 1) * LINE if beside else y - (len(lines) - 1) * LINE - 4
        drawn += [
            Label("label", left - 12 if beside else 0.0, first + n * LINE, line, "end" if beside else "start")
            for n, line in enumerate(lines)
        ]
        for place, n in enumerate((*row, other)[:places] if odd else row):
            at = left + place * step if place < len(bins) else left + len(bins) * step + 8
            drawn += _column(n, at, base, (step or 40.0) * 0.8, most, width)
        drawn.append(Line("axis", (((left, base), (left + len(bins) * step + last, base)),)))
        y = base
    if rows:
        end = left + len(bins) * step + (4 if odd else 40)
        drawn += _year_labels(bins, left, y + LINE, step, min(end, width))
        if odd:
            drawn.append(Label("label", left + len(bins) * step + 8, y + LINE, unknown))
        y += LINE + 6
    return Picture(said, width, max(y, 1.0), tuple(drawn))


def _column(n: int, x: float, base: float, wide: float, most: int, sheet: float) -> list[Shape]:
    if not n:
        return []
    tall = max(n / most * 36, 2.0)
    drawn = [*filled("have", x, base - tall, max(wide, 1.5), tall)]
    text = str(n)
    half = measure(text) / 2
    if half <= wide * 0.625:
        # a number may be wider than its column, and at the edge it still stands on the sheet
        middle = min(max(x + max(wide, 1.5) / 2, half), sheet - half)
        drawn.append(Label("value", middle, base - tall - 3, text, "middle"))
    return drawn


def _year_labels(
    bins: Sequence[tuple[int, int]], left: float, y: float, step: float, end: float
) -> list[Shape]:
    """The years of every so many spans, so that they do not meet."""
    if not bins:
        return []
    words = [span_words(span) for span in bins]
    every = max(1, -(-int(max(map(measure, words)) + 12) // max(int(step), 1)))
    drawn: list[Shape] = []
    free = 0.0
    for place in range(0, len(bins), every):
        half = measure(words[place]) / 2
        middle = min(max(left + (place + 0.4) * step, half), end - half)  # under its column, and on the sheet
        if middle - half >= free:
            drawn.append(Label("label", middle, y, words[place], "middle"))
            free = middle + half + 8
    return drawn
