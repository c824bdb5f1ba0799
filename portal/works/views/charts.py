"""The chart of works by kind and year."""

from __future__ import annotations

from flask_babel import gettext, ngettext

from portal.lib.charts import bars
from portal.lib.charts.shapes import ChartLabels
from portal.web.components.charts import ChartFigure, drawings, table
from portal.web.context import language
from portal.works.fields.work import KIND_WORDS
from portal.works.stats import WorksFigures


def kinds_and_years(figures: WorksFigures) -> ChartFigure:
    """Chart works by kind and year of first publication. Its data table uses the same year ranges."""
    kind_labels = {kind: KIND_WORDS[kind].render(language()) for kind in figures.kinds}
    counts = {kind_labels[kind]: years for kind, years in figures.kinds.items()}
    unknown = gettext("year not known")
    bins, rows = bars.binned(counts)
    title = gettext("Works by kind and year")
    chart_labels = ChartLabels(
        "works",
        title,
        ngettext("%(num)s work:", "%(num)s works:", figures.total)
        + " "
        + ", ".join(f"{label} {sum(row) + other}" for label, (row, other) in rows.items()),
    )
    return ChartFigure(
        "works",
        title,
        drawings(lambda width: bars.years(counts, said=chart_labels, unknown=unknown, width=width))
        if counts
        else (),
        table(
            [gettext("Kind"), gettext("Year"), gettext("Works")],
            [
                (label, years, n)
                for label, (row, other) in rows.items()
                for years, n in zip((*map(bars.span_words, bins), unknown), (*row, other), strict=True)
                if n
            ],
        ),
        gettext("No works have been given yet."),
    )
