"""Charts on pages: SVG drawings, captions and the underlying data table.

Charts are laid out on the server, because they must work at 320 px without JavaScript. A page holds a wide
and a narrow version, since scaling would give 6 px text. Text width is estimated, so labels can be truncated.
A letter's editions omit chart data, because answer times and small categories are confidential.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from markupsafe import Markup

from portal.lib.charts.bars import DESKTOP_WIDTH, PHONE_WIDTH
from portal.lib.charts.shapes import ChartDrawing
from portal.lib.charts.svg import render_svg

ChartCell = str | int | datetime


@dataclass(frozen=True)
class ChartTable:
    """The data of a chart: a header and rows of the same length. Numbers are right-aligned."""

    head: tuple[str, ...]
    rows: tuple[tuple[ChartCell, ...], ...]

    def to_export_rows(self) -> list[list[str | int]]:
        """Return the header and rows for export, with times in ISO 8601, UTC."""
        return [list(self.head), *([_serialize_cell(cell) for cell in row] for row in self.rows)]


@dataclass(frozen=True, kw_only=True)
class ChartFigure:
    """A chart on a page, with its title and data table.

    ``drawings`` holds the SVGs for wide and narrow layouts, and is empty if there is nothing to show.
    ``name`` is the last segment of the chart's URLs.
    """

    name: str
    title: str
    drawings: tuple[Markup, ...]
    table: ChartTable


def render_responsive_chart(draw: Callable[[float], ChartDrawing]) -> tuple[Markup, ...]:
    """Render a chart at desktop and phone widths. The style sheet shows the one that fits."""
    return tuple(
        Markup(render_svg(draw(width), variant))  # noqa: S704 - portal.lib.charts.svg escapes all text
        for width, variant in ((DESKTOP_WIDTH, "wide"), (PHONE_WIDTH, "narrow"))
    )


def build_chart_table(head: Sequence[str], rows: Sequence[Sequence[ChartCell]]) -> ChartTable:
    """Build a `ChartTable` from arbitrary sequences."""
    return ChartTable(tuple(head), tuple(tuple(row) for row in rows))


def _serialize_cell(cell: ChartCell) -> str | int:
    if isinstance(cell, datetime):
        return cell.astimezone(UTC).isoformat(timespec="seconds").replace("+00:00", "Z")
    return cell
