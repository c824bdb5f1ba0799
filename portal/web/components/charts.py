"""Charts on pages: SVG drawings, captions and the underlying data table."""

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
    """The data of a chart: a header and rows of the same length. Numbers are right-aligned."""

    head: tuple[str, ...]
    rows: tuple[tuple[Cell, ...], ...]

    def plain(self) -> list[list[str | int]]:
        """Return the header and rows for export, with times in ISO 8601, UTC."""
        return [list(self.head), *([_plain(cell) for cell in row] for row in self.rows)]


@dataclass(frozen=True)
class ChartFigure:
    """A chart on a page, with its title and data table.

    ``drawings`` holds the SVGs for wide and narrow layouts, and is empty if there is no data; the text
    ``nothing`` is then shown instead. ``name`` is the last segment of the chart's URLs. ``note`` explains
    what the chart itself cannot show.
    """

    name: str
    title: str
    drawings: tuple[Markup, ...]
    table: Table
    nothing: str
    note: str = ""


def drawings(draw: Callable[[float], Picture]) -> tuple[Markup, ...]:
    """Render a chart at desktop and phone widths. The style sheet shows the one that fits."""
    return one_drawing(draw(WIDE), "wide") + one_drawing(draw(NARROW), "narrow")


def one_drawing(picture: Picture, variant: str = "") -> tuple[Markup, ...]:
    """Render a chart as inline SVG."""
    return (Markup(svg(picture, variant)),)  # noqa: S704 - portal.lib.charts.svg escapes all text


def table(head: Sequence[str], rows: Sequence[Sequence[Cell]]) -> Table:
    """Build a `ChartTable` from arbitrary sequences."""
    return Table(tuple(head), tuple(tuple(row) for row in rows))


def _plain(cell: Cell) -> str | int:
    if isinstance(cell, datetime):
        return cell.astimezone(UTC).isoformat(timespec="seconds").replace("+00:00", "Z")
    return cell
