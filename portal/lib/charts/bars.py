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
    CHART_LINE_HEIGHT,
    ChartDrawing,
    ChartLabels,
    ChartRect,
    ChartText,
    Polyline,
    Shape,
    draw_bar,
    draw_legend,
    estimate_text_width,
    truncate_to_width,
    wrap_label,
)

DESKTOP_WIDTH: Final = 520.0
PHONE_WIDTH: Final = 280.0
_BAR_HEIGHT: Final = 16.0
_LABEL_COLUMN_WIDTH: Final = 150.0
"""The width of the label column on the left of a wide chart."""


# --- Quorum ---


@dataclass(frozen=True)
class QuorumMeter:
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


def draw_meters(
    given: Sequence[QuorumMeter], *, said: ChartLabels, have: str, possible: str, need: str, width: float
) -> ChartDrawing:
    """Draw a bar per condition with a mark at its threshold. The string arguments label the legend."""
    entries = [("have", have), *([("open", possible)] if possible else []), ("need", need)]
    shapes, y = draw_legend(entries, width) if given else ((), 0.0)
    drawn: list[Shape] = [*shapes]
    for meter in given:
        left = meter.depth * 18.0
        available = width - left
        for number, line in enumerate(wrap_label(meter.label, available, 3)):
            drawn.append(ChartText("label", left, y + 13 + number * CHART_LINE_HEIGHT, line))
        y += len(wrap_label(meter.label, available, 3)) * CHART_LINE_HEIGHT + 6
        drawn += _draw_meter(meter, left, y, available)
        y += _BAR_HEIGHT + 20
    return ChartDrawing(said, width, max(y, 1.0), tuple(drawn))


def _draw_meter(meter: QuorumMeter, x: float, y: float, available: float) -> list[Shape]:
    value_text = truncate_to_width(meter.shown, available * 0.5)
    length = available - estimate_text_width(value_text) - 14
    most = max(meter.have, meter.need, meter.possible, 1)
    have, possible, need = (max(n, 0) / most * length for n in (meter.have, meter.possible, meter.need))
    return [
        ChartRect("track", x, y, length, _BAR_HEIGHT),
        *draw_bar("open", x + have, y, max(possible - have, 0.0), _BAR_HEIGHT),
        *draw_bar("have", x, y, have, _BAR_HEIGHT),
        Polyline("need", (((x + need, y - 4), (x + need, y + _BAR_HEIGHT + 4)),)),
        ChartText("value", x + length + 12, y + 12.5, value_text),
    ]


# --- Stacked bars ---

SEGMENT_STYLES: Final = ("have", "other", "open", "out")
"""The fill styles of a stacked bar's segments, in order."""


@dataclass(frozen=True)
class StackedBar:
    """One bar of up to four non-negative segments."""

    label: str
    parts: tuple[int, ...]

    @property
    def total(self) -> int:
        return sum(self.parts)


def draw_stacked_bars(
    given: Sequence[StackedBar], *, said: ChartLabels, names: Sequence[str], width: float
) -> ChartDrawing:
    """Draw a stacked bar per label, scaled so that the longest fills the width, with segment counts."""
    shapes, y = draw_legend(list(zip(SEGMENT_STYLES, names, strict=False)), width) if given else ((), 0.0)
    drawn: list[Shape] = [*shapes]
    longest = max((stack.total for stack in given), default=0) or 1
    beside = width >= DESKTOP_WIDTH
    left = _LABEL_COLUMN_WIDTH if beside else 0.0
    end = estimate_text_width(str(longest)) + 10
    for stack in given:
        lines = wrap_label(stack.label, left - 12 if beside else width, 2)
        tall = 22.0
        first = y + (tall - (len(lines) - 1) * CHART_LINE_HEIGHT) / 2 + 4.5 if beside else y + 13
        drawn += [
            ChartText(
                "label",
                left - 12 if beside else 0.0,
                first + n * CHART_LINE_HEIGHT,
                line,
                "end" if beside else "start",
            )
            for n, line in enumerate(lines)
        ]
        y += 0.0 if beside else len(lines) * CHART_LINE_HEIGHT + 2
        drawn += _draw_stack(stack, left, y, width - left - end, longest, tall)
        y += tall + 12 + (max(len(lines) - 1, 0) * 6 if beside else 0.0)
    return ChartDrawing(said, width, max(y, 1.0), tuple(drawn))


def _draw_stack(
    stack: StackedBar, x: float, y: float, available: float, longest: int, tall: float
) -> list[Shape]:
    drawn: list[Shape] = []
    for style, part in zip(SEGMENT_STYLES, stack.parts, strict=False):
        wide = part / longest * available
        drawn += draw_bar(style, x, y, wide, tall)
        text = str(part)
        need = estimate_text_width(text) + 6
        if part and wide >= need:
            middle = x + wide / 2
            if style != "have":
                drawn.append(ChartRect("plate", middle - need / 2, y + 3, need, tall - 6))
            drawn.append(
                ChartText("on" if style == "have" else "value", middle, y + tall / 2 + 4.5, text, "middle")
            )
        x += wide
    drawn.append(ChartText("value", x + 8, y + tall / 2 + 4.5, str(stack.total)))
    return drawn


# --- Works by kind and year ---

_SPANS: Final = (1, 2, 5, 10, 20, 25, 50, 100)


def get_year_bins(years: Iterable[int], most: int = 16) -> tuple[tuple[int, int], ...]:
    """Return at most *most* equal (first, last) year ranges that cover *years*, or () if it is empty."""
    ordered = sorted(years)
    if not ordered:
        return ()
    for span in _SPANS:
        first, last = ordered[0] // span * span, ordered[-1] // span * span
        if (last - first) // span < most:
            break
    return tuple((start, start + span - 1) for start in range(first, last + 1, span))


def bin_by_year(
    counts: Mapping[str, Mapping[int | None, int]],
) -> tuple[tuple[tuple[int, int], ...], dict[str, tuple[tuple[int, ...], int]]]:
    """Return the year bins and, for each label, the count per bin and the count with no year."""
    bins = get_year_bins(
        year for years in counts.values() for year, n in years.items() if year is not None and n
    )
    rows = {}
    for label, years in counts.items():
        totals: Counter[int] = Counter()
        for year, n in years.items():
            if year is not None and n:
                totals[(year - bins[0][0]) // (bins[0][1] - bins[0][0] + 1)] += n
        rows[label] = tuple(totals[index] for index in range(len(bins))), years.get(None, 0)
    return bins, rows


def format_year_range(span: tuple[int, int]) -> str:
    """Format a year range as 2014 or 2010–2014."""
    return str(span[0]) if span[0] == span[1] else f"{span[0]}–{span[1]}"


def draw_year_histograms(
    counts: Mapping[str, Mapping[int | None, int]], *, said: ChartLabels, unknown: str, width: float
) -> ChartDrawing:
    """Draw one small histogram per label, stacked vertically on a common scale.

    *counts* is keyed by label and then year. A year of None is counted in a last column labelled *unknown*.
    Each column shows its count if there is space.
    """
    bins, rows = bin_by_year(counts)
    has_unknown = any(unknown_ for _, unknown_ in rows.values())
    beside = width >= DESKTOP_WIDTH
    left = _LABEL_COLUMN_WIDTH if beside else 0.0
    column_count = len(bins) + (1 if has_unknown else 0)
    last = estimate_text_width(unknown) + 8 if has_unknown else 0.0
    available = width - left
    step = min((available - last) / len(bins), 64.0) if bins else 0.0
    most = max((n for row, other in rows.values() for n in (*row, other)), default=0) or 1
    drawn: list[Shape] = []
    y = 0.0
    for label, (row, other) in rows.items():
        total = f"{label} {sum(row) + other}"
        lines = wrap_label(total, left - 12 if beside else width, 2)
        y += 6.0 if beside else len(lines) * CHART_LINE_HEIGHT + 12
        base = y + 52
        first = (
            base - 6 - (len(lines) - 1) * CHART_LINE_HEIGHT
            if beside
            else y - (len(lines) - 1) * CHART_LINE_HEIGHT - 4
        )
        drawn += [
            ChartText(
                "label",
                left - 12 if beside else 0.0,
                first + n * CHART_LINE_HEIGHT,
                line,
                "end" if beside else "start",
            )
            for n, line in enumerate(lines)
        ]
        for index, n in enumerate((*row, other)[:column_count] if has_unknown else row):
            at = left + index * step if index < len(bins) else left + len(bins) * step + 8
            drawn += _draw_column(n, at, base, (step or 40.0) * 0.8, most, width)
        drawn.append(Polyline("axis", (((left, base), (left + len(bins) * step + last, base)),)))
        y = base
    if rows:
        end = left + len(bins) * step + (4 if has_unknown else 40)
        drawn += _draw_year_labels(bins, left, y + CHART_LINE_HEIGHT, step, min(end, width))
        if has_unknown:
            drawn.append(ChartText("label", left + len(bins) * step + 8, y + CHART_LINE_HEIGHT, unknown))
        y += CHART_LINE_HEIGHT + 6
    return ChartDrawing(said, width, max(y, 1.0), tuple(drawn))


def _draw_column(n: int, x: float, base: float, wide: float, most: int, canvas_width: float) -> list[Shape]:
    if not n:
        return []
    tall = max(n / most * 36, 2.0)
    drawn = [*draw_bar("have", x, base - tall, max(wide, 1.5), tall)]
    text = str(n)
    half = estimate_text_width(text) / 2
    if half <= wide * 0.625:
        # A count may be wider than its column, so keep it inside the canvas.
        middle = min(max(x + max(wide, 1.5) / 2, half), canvas_width - half)
        drawn.append(ChartText("value", middle, base - tall - 3, text, "middle"))
    return drawn


def _draw_year_labels(
    bins: Sequence[tuple[int, int]], left: float, y: float, step: float, end: float
) -> list[Shape]:
    """Label every nth bin, so that the labels do not overlap."""
    if not bins:
        return []
    labels = [format_year_range(span) for span in bins]
    every = max(1, -(-int(max(map(estimate_text_width, labels)) + 12) // max(int(step), 1)))
    drawn: list[Shape] = []
    free = 0.0
    for index in range(0, len(bins), every):
        half = estimate_text_width(labels[index]) / 2
        # Centre it under its column, but inside the canvas.
        middle = min(max(left + (index + 0.4) * step, half), end - half)
        if middle - half >= free:
            drawn.append(ChartText("label", middle, y, labels[index], "middle"))
            free = middle + half + 8
    return drawn
