"""Charts of what happened when: approvals over time, the ladder of stages, a timeline. Pure geometry."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from portal.lib.charts.bars import WIDE
from portal.lib.charts.shapes import (
    LINE,
    Area,
    ChartLabels,
    Dot,
    Label,
    Line,
    Picture,
    Point,
    Shape,
    box_of,
    first_free,
    fit,
    measure,
    whole_steps,
    wrap,
)


@dataclass(frozen=True)
class Approvals:
    """A vote over time.

    `acts` are (instant, approvals standing from then on) in order of time; the line goes on to `until`
    (now, or when the round closed). `needed` is the count the quorum asks for, None where it is no
    plain count. All instants aware; days are those of the zone that `opened` is in.
    """

    acts: Sequence[tuple[datetime, int]]
    opened: datetime
    deadline: datetime
    until: datetime
    needed: int | None
    roll: int


@dataclass(frozen=True)
class Words:
    """What stands beside the lines, whole: "5 approvals", "quorum 8"; `day` says a date."""

    approvals: str
    quorum: str
    deadline: str
    day: Callable[[datetime], str]


@dataclass(frozen=True)
class _Frame:
    """The plot: its edges, and how instants and counts are placed in it."""

    left: float
    right: float
    top: float
    bottom: float
    opened: datetime
    span: float
    most: int

    def across(self, at: datetime) -> float:
        share = min(max((at - self.opened).total_seconds() / self.span, 0.0), 1.0)
        return self.left + share * (self.right - self.left)

    def up(self, count: float) -> float:
        return self.bottom - min(count, self.most) / self.most * (self.bottom - self.top)


def signoffs_over_time(given: Approvals, *, said: ChartLabels, words: Words, width: float) -> Picture:
    """Approvals standing over time, as steps over an area, against the deadline and the quorum."""
    height = 280.0 if width >= WIDE else 250.0
    end = max(given.deadline, given.until, given.opened)
    steps = whole_steps(max(given.roll, given.needed or 0, *(n for _, n in given.acts), 1))
    frame = _Frame(
        left=measure(str(steps[-1])) + 12,
        right=width - 8,
        top=30.0,
        bottom=height - 28,
        opened=given.opened,
        span=max((end - given.opened).total_seconds(), 1.0),
        most=steps[-1],
    )
    curve = _steps(given, frame)
    shapes: list[Shape] = [*_grid(steps, frame)]
    ground = ((curve[0][0], frame.bottom), *curve, (curve[-1][0], frame.bottom))
    shapes.append(Line("area", (ground,), closed=True))
    shapes += _days(given.opened, end, frame, words.day)
    taken = [_thin(a, b) for a, b in itertools.pairwise(curve)]
    if given.needed is not None:
        shapes.append(level := _level(frame, frame.up(given.needed), "quorum"))
        taken.append(_thin(*level.parts[0]))
    at = frame.across(given.deadline)
    shapes.append(Line("deadline", (((at, frame.top - 4), (at, frame.bottom)),)))
    taken.append((at - 2, frame.top - 4, at + 2, frame.bottom))
    shapes += [Line("series", (curve,)), Dot("point", *curve[-1], 4.5)]
    return Picture(said, width, height, (*shapes, *_named(given, frame, words, curve[-1], taken, width)))


def _named(
    given: Approvals, frame: _Frame, words: Words, last: Point, taken: list[Area], width: float
) -> list[Shape]:
    """The names of deadline, line and quorum, each where it covers nothing."""
    sheet: Area = (0.0, 0.0, width, frame.bottom)
    found: list[Shape] = []

    def put(look: str, text: str, *places: tuple[float, float, str]) -> None:
        text = fit(text, frame.right - frame.left)
        candidates = [Label(look, x, y, text, anchor) for x, y, anchor in places]
        # Where nothing is free the first place is kept that lies on the sheet: a name is worth a crossing.
        label = first_free(candidates, taken, sheet) or first_free(candidates, (), sheet)
        if label is not None:
            found.append(label)
            taken.append(box_of(label))

    at = frame.across(given.deadline)
    put(
        "label-deadline",
        words.deadline,
        (at, 14, "middle"),
        (frame.right, 14, "end"),
        (frame.left, 14, "start"),
    )
    x, y = last
    put(
        "label-series",
        words.approvals,
        (x + 10, y - 8, "start"),
        (x + 10, y + 14, "start"),
        (x - 6, y - 10, "end"),
        (x - 8, y + 20, "end"),
        (x - 10, y - 24, "end"),
        (frame.left + 4, y - 12, "start"),
        (frame.right, y - 12, "end"),
        (frame.right, y + 20, "end"),
        (frame.left + 4, frame.bottom - 8, "start"),
    )
    if given.needed is not None:
        y = frame.up(given.needed)
        put(
            "label-quorum",
            words.quorum,
            (frame.left + 4, y - 6, "start"),
            (frame.right - 4, y - 6, "end"),
            (frame.left + 4, y + 15, "start"),
            (frame.right - 4, y + 15, "end"),
            (at - 8, y - 6, "end"),
            ((frame.left + frame.right) / 2, y - 6, "middle"),
        )
    return found


def _steps(given: Approvals, frame: _Frame) -> tuple[Point, ...]:
    """Level between acts: no count grows between two sign-offs. Of many in half a unit the last is drawn."""
    points = [(frame.across(given.opened), frame.up(0))]
    acts = [(frame.across(at), frame.up(count)) for at, count in given.acts]
    for number, (x, y) in enumerate(acts):
        if number + 1 < len(acts) and int(acts[number + 1][0] * 2) == int(x * 2):
            continue  # the last of each half unit stands for it
        points += [(x, points[-1][1]), (x, y)]
    end = max(frame.across(given.until), points[-1][0])
    return (*points, (end, points[-1][1]))


def _thin(a: Point, b: Point) -> Area:
    return min(a[0], b[0]) - 2, min(a[1], b[1]) - 2, max(a[0], b[0]) + 2, max(a[1], b[1]) + 2


def _level(frame: _Frame, y: float, look: str) -> Line:
    return Line(look, (((frame.left, y), (frame.right, y)),))


def _grid(steps: Sequence[int], frame: _Frame) -> list[Shape]:
    """Whole counts at the left, with a fine line each."""
    shapes: list[Shape] = []
    for count in steps:
        y = frame.up(count)
        shapes.append(_level(frame, y, "axis" if count == 0 else "grid"))
        shapes.append(Label("label", frame.left - 8, y + 4.5, str(count), "end"))
    return shapes


_EVERY: Final = (1, 2, 3, 4, 5, 7, 14, 28, 56, 91, 182, 364)
"""Days between two labels of the axis."""


def _days(opened: datetime, end: datetime, frame: _Frame, day: Callable[[datetime], str]) -> list[Shape]:
    """Midnights of the zone along the axis, as many as can be told apart."""
    midnight = opened.replace(hour=0, minute=0, second=0, microsecond=0)
    midnights = [
        midnight + timedelta(days=n) for n in range(1, (end.astimezone(opened.tzinfo) - midnight).days + 1)
    ] or [opened]
    for every in _EVERY:
        labels = [
            Label("label", frame.across(at), frame.bottom + 19, day(at), "middle")
            for at in midnights[::every]
        ]
        boxes = [box_of(label) for label in labels]
        if all(b[0] - a[2] > 8 for a, b in itertools.pairwise(boxes)):
            break
    else:
        labels = labels[:1]
    shapes: list[Shape] = []
    for label in labels:
        half = measure(label.text) / 2
        x = min(max(label.x, half), frame.right + 8 - half)
        shapes.append(Line("axis", (((label.x, frame.bottom), (label.x, frame.bottom + 4)),)))
        shapes.append(Label("label", x, label.y, label.text, "middle"))
    return shapes


# --- the ladder -------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Rung:
    """A stage: its name, when it was reached as it is to be read ("" if not), whether it is the present."""

    label: str
    when: str
    here: bool = False


def ladder(given: Sequence[Rung], *, said: ChartLabels, width: float) -> Picture:
    """The stages in their order, side by side (wide) or one below the other, the present one marked."""
    return _across(given, said, width) if width >= WIDE else _down(given, said, width)


def _mark(rung: Rung, x: float, y: float) -> list[Shape]:
    """Reached: a full dot; the present: a ring around it; still ahead: an empty one."""
    if rung.here:
        return [Dot("ring", x, y, 11), Dot("point", x, y, 6.5)]
    return [Dot("point" if rung.when else "empty", x, y, 6.5)]


def _across(given: Sequence[Rung], said: ChartLabels, width: float) -> Picture:
    column = width / max(len(given), 1)
    y = 16.0
    shapes: list[Shape] = []
    places = [(number + 0.5) * column for number in range(len(given))]
    last = max((n for n, rung in enumerate(given) if rung.when or rung.here), default=0)
    if given:
        shapes.append(Line("track-line", (((places[0], y), (places[-1], y)),)))
        shapes.append(Line("series", (((places[0], y), (places[last], y)),)))
    lines = [wrap(rung.label, column - 10, 3) for rung in given]
    most = max(map(len, lines), default=0)
    for rung, x, named in zip(given, places, lines, strict=True):
        shapes += _mark(rung, x, y)
        look = "value" if rung.here else "label"
        shapes += [Label(look, x, y + 32 + n * LINE, line, "middle") for n, line in enumerate(named)]
        if rung.when:
            text = fit(rung.when, column - 6)
            shapes.append(Label("label", x, y + 32 + len(named) * LINE, text, "middle"))
    return Picture(said, width, y + 32 + (most + 1) * LINE - 8, tuple(shapes))


def _down(given: Sequence[Rung], said: ChartLabels, width: float) -> Picture:
    shapes: list[Shape] = []
    marks: list[Shape] = []
    y = 16.0
    places = []
    for rung in given:
        places.append(y)
        marks += _mark(rung, 14, y)
        look = "value" if rung.here else "label"
        lines = wrap(rung.label, width - 36, 2)
        shapes += [Label(look, 36, y + 4.5 + n * LINE, line) for n, line in enumerate(lines)]
        y += len(lines) * LINE
        if rung.when:
            shapes.append(Label("label", 36, y + 4.5, fit(rung.when, width - 36)))
            y += LINE
        y += 14
    last = max((n for n, rung in enumerate(given) if rung.when or rung.here), default=0)
    rails: list[Shape] = []
    if given:
        rails = [
            Line("track-line", (((14, places[0]), (14, places[-1])),)),
            Line("series", (((14, places[0]), (14, places[last])),)),
        ]
    return Picture(said, width, max(y, 1.0), (*rails, *marks, *shapes))


# --- the timeline -----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Event:
    """Something that happened: the instant, the day as it is to be read, and what it was."""

    at: datetime
    when: str
    text: str


def timeline(given: Sequence[Event], *, said: ChartLabels, width: float) -> Picture:
    """Events from the first to the last, one below the other; the space between them grows with the time."""
    beside = width >= WIDE
    left = max((measure(one.when) for one in given), default=0.0) + 22 if beside else 14.0
    shapes: list[Shape] = []
    y, before = 14.0, None
    for one in given:
        if before is not None:
            days = (one.at - before).total_seconds() / 86_400
            y += min(max(days, 0.0), 30.0) * 0.8
        before = one.at
        shapes.append(Dot("point", left, y, 5))
        lines = wrap(one.text, width - left - 18, 3)
        if beside:
            shapes.append(Label("label", left - 18, y + 4.5, one.when, "end"))
        else:
            shapes.append(Label("label", left + 18, y + 4.5, fit(one.when, width - left - 18)))
        first = y + 4.5 + (0.0 if beside else LINE)
        shapes += [Label("text", left + 18, first + n * LINE, line) for n, line in enumerate(lines)]
        y += len(lines) * LINE + (0.0 if beside else LINE) + 10
    dots = [shape for shape in shapes if isinstance(shape, Dot)]
    rail = [Line("track-line", (((left, dots[0].y), (left, dots[-1].y)),))] if dots else []
    return Picture(said, width, max(y, 1.0), (*rail, *shapes))
