"""A picture on a page: its drawings, the words beside it, and the table of its figures behind it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from markupsafe import Markup

from portal.lib.charts.bars import NARROW, WIDE
from portal.lib.charts.shapes import Picture
from portal.lib.charts.svg import svg

Cell = str | int | datetime


@dataclass(frozen=True)
class Table:
    """The figures of a picture: headings, and rows of as many cells; numbers stand at the right."""

    head: tuple[str, ...]
    rows: tuple[tuple[Cell, ...], ...]

    def plain(self) -> list[list[str | int]]:
        """Headings and rows as they go into a file: times in ISO 8601, UTC."""
        return [list(self.head), *([_plain(cell) for cell in row] for row in self.rows)]


@dataclass(frozen=True)
class ChartFigure:
    """One figure of a page: `drawings` are its pictures for wide and narrow places; none without data.

    `name` is the last part of its addresses; `note` says what cannot be seen in the picture; `nothing`
    stands in its place where there is no data.
    """

    name: str
    title: str
    drawings: tuple[Markup, ...]
    table: Table
    nothing: str
    note: str = ""


def drawings(draw: Callable[[float], Picture]) -> tuple[Markup, ...]:
    """The picture for a desk and for a phone; the style sheet shows that for which there is room."""
    return one_drawing(draw(WIDE), "wide") + one_drawing(draw(NARROW), "narrow")


def one_drawing(picture: Picture, variant: str = "") -> tuple[Markup, ...]:
    """The picture as it is put into a page."""
    return (Markup(svg(picture, variant)),)  # noqa: S704 - made by portal.lib.charts.svg, which escapes every text


def table(head: Sequence[str], rows: Sequence[Sequence[Cell]]) -> Table:
    """A table of any sequences."""
    return Table(tuple(head), tuple(tuple(row) for row in rows))


def _plain(cell: Cell) -> str | int:
    if isinstance(cell, datetime):
        return cell.astimezone(UTC).isoformat(timespec="seconds").replace("+00:00", "Z")
    return cell
