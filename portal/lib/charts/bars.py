"""Lay out bar charts: quorum meters, stacked bars, and histograms of works by kind and year.

Each takes a width: `DESKTOP_WIDTH`, or `PHONE_WIDTH`, at which labels go above their bars. Long labels are
wrapped or truncated; the chart's data table has the full text.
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
"""The width of the label column on the left of a wide chart."""


# --- Quorum ---


@dataclass(frozen=True)
class Meter:
    """One quorum condition: the current count, the count needed, and the count still possible.

    `possible` assumes that everyone who has not answered approves. `shown` is the displayed value ("5 of 8").
    `depth` indents nested conditions.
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
    """Draw a bar per condition with a mark at its threshold. The string arguments label the legend."""
    entries = [("have", have), *([("open", possible)] if possible else []), ("need", need)]
    shapes, y = key(entries, width) if given else ((), 0.0)
    drawn: list[Shape] = [*shapes]
    for meter in given:
        left = meter.depth * 18.0
        available = width - left
        for number, line in enumerate(wrap(meter.label, available, 3)):
            drawn.append(Label("label", left, y + 13 + number * LINE, line))
        y += len(wrap(meter.label, available, 3)) * LINE + 6
        drawn += _meter(meter, left, y, available)
        y += _BAR + 20
    return Picture(said, width, max(y, 1.0), tuple(drawn))


def _meter(meter: Meter, x: float, y: float, available: float) -> list[Shape]:
    value_text = fit(meter.shown, available * 0.5)
    length = available - measure(value_text) - 14
    most = max(meter.have, meter.need, meter.possible, 1)
    have, possible, need = (max(n, 0) / most * length for n in (meter.have, meter.possible, meter.need))
    return [
        Box("track", x, y, length, _BAR),
        *filled("open", x + have, y, max(possible - have, 0.0), _BAR),
        *filled("have", x, y, have, _BAR),
        Line("need", (((x + need, y - 4), (x + need, y + _BAR + 4)),)),
        Label("value", x + length + 12, y + 12.5, value_text),
    ]


# --- Stacked bars ---

LOOKS: Final = ("have", "other", "open", "out")
"""The fill styles of a stacked bar's segments, in order."""


@dataclass(frozen=True)
class Stack:
    """One bar of up to four non-negative segments."""

    label: str
    parts: tuple[int, ...]

    @property
    def total(self) -> int:
        return sum(self.parts)


def stacked(given: Sequence[Stack], *, said: ChartLabels, names: Sequence[str], width: float) -> Picture:
    """Draw a stacked bar per label, scaled so that the longest fills the width, with segment counts."""
    shapes, y = key(list(zip(LOOKS, names, strict=False)), width) if given else ((), 0.0)
    drawn: list[Shape] = [*shapes]
    longest = max((stack.total for stack in given), default=0) or 1
    beside = width >= WIDE
    left = _COLUMN if beside else 0.0
    end = measure(str(longest)) + 10
    for stack in given:
        lines = wrap(stack.label, left - 12 if beside else width, 2)
        tall = 22.0
        first = y + (tall - (len(lines) - 1) * LINE) / 2 + 4.5 if beside else y + 13
        drawn += [
            Label("label", left - 12 if beside else 0.0, first + n * LINE, line, "end" if beside else "start")
            for n, line in enumerate(lines)
        ]
        y += 0.0 if beside else len(lines) * LINE + 2
        drawn += _stack(stack, left, y, width - left - end, longest, tall)
        y += tall + 12 + (max(len(lines) - 1, 0) * 6 if beside else 0.0)
    return Picture(said, width, max(y, 1.0), tuple(drawn))


def _stack(stack: Stack, x: float, y: float, available: float, longest: int, tall: float) -> list[Shape]:
    drawn: list[Shape] = []
    for look, part in zip(LOOKS, stack.parts, strict=False):
        wide = part / longest * available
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
    drawn.append(Label("value", x + 8, y + tall / 2 + 4.5, str(stack.total)))
    return drawn


# --- Works by kind and year ---

_SPANS: Final = (1, 2, 5, 10, 20, 25, 50, 100)


def year_bins(years: Iterable[int], most: int = 16) -> tuple[tuple[int, int], ...]:
    """Return at most *most* equal (first, last) year ranges that cover *years*, or () if it is empty."""
    ordered = sorted(years)
    if not ordered:
        return ()
    for span in _SPANS:
        first, last = ordered[0] // span * span, ordered[-1] // span * span
        if (last - first) // span < most:
            break
    return tuple((start, start + span - 1) for start in range(first, last + 1, span))


def binned(
    counts: Mapping[str, Mapping[int | None, int]],
) -> tuple[tuple[tuple[int, int], ...], dict[str, tuple[tuple[int, ...], int]]]:
    """Return the year bins and, for each label, the count per bin and the count with no year."""
    bins = year_bins(year for years in counts.values() for year, n in years.items() if year is not None and n)
    rows = {}
    for label, years in counts.items():
        totals: Counter[int] = Counter()
        for year, n in years.items():
            if year is not None and n:
                totals[(year - bins[0][0]) // (bins[0][1] - bins[0][0] + 1)] += n
        rows[label] = tuple(totals[index] for index in range(len(bins))), years.get(None, 0)
    return bins, rows


def span_words(span: tuple[int, int]) -> str:
    """Format a year range as 2014 or 2010–2014."""
    return str(span[0]) if span[0] == span[1] else f"{span[0]}–{span[1]}"


def years(
    counts: Mapping[str, Mapping[int | None, int]], *, said: ChartLabels, unknown: str, width: float
) -> Picture:
    """Draw one small histogram per label, stacked vertically on a common scale.

    *counts* is keyed by label and then year. A year of None is counted in a last column labelled *unknown*.
    Each column shows its count if there is space.
    """
    bins, rows = binned(counts)
    has_unknown = any(unknown_ for _, unknown_ in rows.values())
    beside = width >= WIDE
    left = _COLUMN if beside else 0.0
    column_count = len(bins) + (1 if has_unknown else 0)
    last = measure(unknown) + 8 if has_unknown else 0.0
    available = width - left
    step = min((available - last) / len(bins), 64.0) if bins else 0.0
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
        for index, n in enumerate((*row, other)[:column_count] if has_unknown else row):
            at = left + index * step if index < len(bins) else left + len(bins) * step + 8
            drawn += _column(n, at, base, (step or 40.0) * 0.8, most, width)
        drawn.append(Line("axis", (((left, base), (left + len(bins) * step + last, base)),)))
        y = base
    if rows:
        end = left + len(bins) * step + (4 if has_unknown else 40)
        drawn += _year_labels(bins, left, y + LINE, step, min(end, width))
        if has_unknown:
            drawn.append(Label("label", left + len(bins) * step + 8, y + LINE, unknown))
        y += LINE + 6
    return Picture(said, width, max(y, 1.0), tuple(drawn))


def _column(n: int, x: float, base: float, wide: float, most: int, canvas_width: float) -> list[Shape]:
    if not n:
        return []
    tall = max(n / most * 36, 2.0)
    drawn = [*filled("have", x, base - tall, max(wide, 1.5), tall)]
    text = str(n)
    half = measure(text) / 2
    if half <= wide * 0.625:
        # A count may be wider than its column, so keep it inside the canvas.
        middle = min(max(x + max(wide, 1.5) / 2, half), canvas_width - half)
        drawn.append(Label("value", middle, base - tall - 3, text, "middle"))
    return drawn


def _year_labels(
    bins: Sequence[tuple[int, int]], left: float, y: float, step: float, end: float
) -> list[Shape]:
    """Label every nth bin, so that the labels do not overlap."""
    if not bins:
        return []
    labels = [span_words(span) for span in bins]
    every = max(1, -(-int(max(map(measure, labels)) + 12) // max(int(step), 1)))
    drawn: list[Shape] = []
    free = 0.0
    for index in range(0, len(bins), every):
        half = measure(labels[index]) / 2
        # Centre it under its column, but inside the canvas.
        middle = min(max(left + (index + 0.4) * step, half), end - half)
        if middle - half >= free:
            drawn.append(Label("label", middle, y, labels[index], "middle"))
            free = middle + half + 8
    return drawn
