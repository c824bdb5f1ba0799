"""Charts for the certificate of approval: the vote, the works, territories and campaign history.

They are the same charts as on the portal's pages, drawn from the full record's vote summary. Each is tagged
as a figure whose alternative text contains its numbers.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

from portal.letters.pdf.certificate_names import get_category_name, get_territory_name
from portal.letters.pdf.labels import (
    format_short_date,
    format_western_date,
    get_work_kind_label,
    multilingual_label,
)
from portal.letters.pdf.labels import label as word
from portal.letters.pdf.page_template import WIDTH, LayoutContext, build_heading, build_small_text
from portal.letters.pdf.v3.signatories import join_translations
from portal.lib.charts import bars, maps, timelines
from portal.lib.charts.bars import QuorumMeter, StackedBar
from portal.lib.charts.shapes import ChartDrawing, ChartLabels
from portal.lib.charts.timelines import ApprovalCaptions, ApprovalHistory, StageMarker, TimelineEvent
from portal.lib.pdf import chart_renderer
from portal.lib.pdf.canvas import get_sans_family
from portal.lib.pdf.pagination import FlowBlock
from portal.lib.pdf.text.font_fallback import find_unprintable_char

_CHART_WIDTH: Final = 640.0
"""Chart width in chart units, which makes its text about as large as that of the tables."""


def layout_certificate_charts(letter: LayoutContext) -> Iterator[FlowBlock]:
    """Yield a heading and chart for each part of the vote summary. Older records have no summary."""
    summary = letter.record.get("counted")
    if not summary:
        return
    charts = (
        ("picture_quorum", "conditions", _build_quorum_chart),
        ("picture_categories", "categories", _build_categories_chart),
        ("picture_approvals", "approvals", _build_approvals_chart),
        ("picture_works", "works", _build_works_chart),
        ("picture_territories", "territories", _build_territories_map),
        ("picture_stages", "stages", _build_stages_chart),
        ("picture_timeline", "timeline", _build_timeline_chart),
    )
    style = get_sans_family(letter.main_language)
    for name, section, build_chart in charts:
        if not summary.get(section):
            continue
        if section == "categories" and not any(row["category"] for row in summary[section]):
            continue
        yield build_heading(multilingual_label(name, letter.languages), letter.main_language, level=3)
        if section == "territories":
            for language in letter.languages:
                yield build_small_text(
                    word("territories_key", language, n=summary[section]["worldwide"]), language, keep=True
                )
                if summary[section].get("basis") == "submitted_rows":
                    yield build_small_text(word("territories_basis", language), language, keep=True)
        for rows in _split_rows(section, summary[section]) if section in _MAX_ROWS else [summary[section]]:
            chart = build_chart(letter, {**summary, section: rows}, name)
            yield chart_renderer.build_chart_block(chart, style, WIDTH, language=letter.main_language)


_MAX_ROWS: Final = {"conditions": 8, "categories": 16, "works": 9, "timeline": 10}
"""Maximum rows per chart. A chart cannot be split, so it must fit on one page."""


def _split_rows(section: str, rows: Sequence[Mapping[str, Any]]) -> Iterator[Sequence[Mapping[str, Any]]]:
    """Split the rows into page-sized groups, keeping the rows for one kind of work together."""
    keys = list(dict.fromkeys(row.get("kind", number) for number, row in enumerate(rows)))
    for start in range(0, len(keys), _MAX_ROWS[section]):
        page_keys = set(keys[start : start + _MAX_ROWS[section]])
        yield [row for number, row in enumerate(rows) if row.get("kind", number) in page_keys]


def _build_chart_labels(letter: LayoutContext, name: str, description: str) -> ChartLabels:
    return ChartLabels(name, word(name, letter.main_language), description)


def replace_unprintable(text: str) -> str:
    """Replace characters that no font has with "?", so that old input cannot block rendering."""
    if not find_unprintable_char(text, "sans"):
        return text
    return "".join(char if not find_unprintable_char(char, "sans") else "?" for char in text)


def _build_quorum_chart(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> ChartDrawing:
    meters = [
        QuorumMeter(
            replace_unprintable(
                " / ".join(text for _, text in letter.list_translations(condition["sentence"]))
            ),
            condition["have"],
            condition["need"],
            condition["have"],
            f"{condition['have']} / {condition['need']}",
            condition["depth"],
        )
        for condition in summary["conditions"]
    ]
    description = "; ".join(
        f"{letter.get_localized(condition['sentence'], letter.main_language)}: "
        f"{condition['have']} / {condition['need']}"
        for condition in summary["conditions"]
    )
    return bars.draw_meters(
        meters,
        said=_build_chart_labels(letter, name, description),
        have=multilingual_label("tally_approved", letter.languages),
        possible="",
        need=multilingual_label("picture_need", letter.languages),
        width=_CHART_WIDTH,
    )


def _get_category_name(category: str, language: str) -> str:
    return get_category_name(category, language) if category else word("no_category", language)


def _format_category(letter: LayoutContext, category: str) -> str:
    """Return a category's name in the letter's languages if it is well known, otherwise as entered."""
    return " / ".join(dict.fromkeys(_get_category_name(category, language) for language in letter.languages))


_PARTS = ("approved", "other", "unanswered")


def _build_categories_chart(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> ChartDrawing:
    rows = summary["categories"]
    names = [multilingual_label(f"part_{part}", letter.languages) for part in _PARTS]
    part_labels = [word(f"part_{part}", letter.main_language) for part in _PARTS]
    description = "; ".join(
        f"{_get_category_name(row['category'], letter.main_language)}: "
        + ", ".join(f"{label} {row[part]}" for label, part in zip(part_labels, _PARTS, strict=True))
        for row in rows
    )
    stacks = [
        StackedBar(
            replace_unprintable(_format_category(letter, row["category"])),
            tuple(row[part] for part in _PARTS),
        )
        for row in rows
    ]
    return bars.draw_stacked_bars(
        stacks, said=_build_chart_labels(letter, name, description), names=names, width=_CHART_WIDTH
    )


def _build_approvals_chart(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> ChartDrawing:
    changes = [
        (datetime.fromisoformat(change["at"]), int(change["standing"])) for change in summary["approvals"]
    ]
    needed, approved = summary["needed"], changes[-1][1]
    deadline = datetime.fromisoformat(summary["deadline"])
    languages, main = letter.languages, letter.main_language

    def format_day(at: datetime) -> str:
        return format_short_date(at.astimezone(UTC).date(), main)

    approvals = ApprovalHistory(
        acts=changes,
        opened=datetime.fromisoformat(summary["opened_at"]),
        deadline=deadline,
        until=max(changes[-1][0], deadline),
        needed=needed,
        roll=int(letter.record["quorum"]["tally"]["roll"]),
    )
    captions = ApprovalCaptions(
        approvals=f"{multilingual_label('tally_approved', languages)} {approved}",
        quorum=f"{multilingual_label('picture_quorum_line', languages)} {needed}",
        deadline=f"{multilingual_label('picture_deadline', languages)} {format_day(deadline)}",
        day=format_day,
    )
    daily_counts = "; ".join(f"{format_day(at)}: {count}" for at, count in _get_daily_counts(changes))
    chart_labels = _build_chart_labels(
        letter, name, f"{daily_counts}. {captions.deadline}" + (f". {captions.quorum}" if needed else "")
    )
    return timelines.draw_approvals_over_time(
        approvals, said=chart_labels, words=captions, width=_CHART_WIDTH
    )


def _get_daily_counts(changes: list[tuple[datetime, int]]) -> list[tuple[datetime, int]]:
    """Return the final count for each day (UTC) on which it changed."""
    days = {at.astimezone(UTC).date(): (at, count) for at, count in changes}
    return list(days.values())


def _build_works_chart(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> ChartDrawing:
    counts: dict[str, dict[int | None, int]] = defaultdict(dict)
    for row in summary["works"]:
        label = " / ".join(
            dict.fromkeys(get_work_kind_label(row["kind"], language) for language in letter.languages)
        )
        counts[label or "—"][row["year"]] = row["works"]
    bins, rows = bars.bin_by_year(counts)
    descriptions = []
    for label, (row, undated) in rows.items():
        years = [
            f"{bars.format_year_range(span)} {count}" for span, count in zip(bins, row, strict=True) if count
        ]
        years += [f"{word('year_unknown', letter.main_language)} {undated}"] if undated else []
        descriptions.append(f"{label}: {', '.join(years)}")
    chart_labels = _build_chart_labels(letter, name, "; ".join(descriptions))
    unknown_label = multilingual_label("year_unknown", letter.languages)
    return bars.draw_year_histograms(counts, said=chart_labels, unknown=unknown_label, width=_CHART_WIDTH)


def _build_territories_map(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> ChartDrawing:
    works, members = summary["territories"]["works"], summary["territories"]["members"]
    description = "; ".join(
        word(
            "territory",
            letter.main_language,
            name=get_territory_name(code, letter.main_language),
            works=works.get(code, 0),
            members=members.get(code, 0),
        )
        for code in sorted({*works, *members})
    )
    return maps.draw_world_map(works, members, said=_build_chart_labels(letter, name, description))


def _format_day(letter: LayoutContext, at: str | None) -> str:
    return format_western_date(datetime.fromisoformat(at).date(), letter.main_language) if at else ""


def _format_stage_day(letter: LayoutContext, at: str | None) -> str:
    """Abbreviate an English month from layout 7 on, so that the year fits in the stage's column."""
    if not at or letter.layout < 7 or letter.main_language == "ja":
        return _format_day(letter, at)
    day = datetime.fromisoformat(at).date()
    return f"{format_short_date(day, letter.main_language)} {day.year}"


def _build_stages_chart(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> ChartDrawing:
    markers = [
        StageMarker(
            stage["words"][letter.main_language], _format_stage_day(letter, stage["at"]), stage["here"]
        )
        for stage in summary["stages"]
    ]
    description = "; ".join(f"{marker.when}: {marker.label}" for marker in markers if marker.when)
    return timelines.draw_stages(
        markers, said=_build_chart_labels(letter, name, description), width=_CHART_WIDTH
    )


def _build_timeline_chart(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> ChartDrawing:
    events = [
        TimelineEvent(
            datetime.fromisoformat(event["at"]),
            _format_day(letter, event["at"]),
            join_translations(letter, event["words"]),
        )
        for event in summary["timeline"]
    ]
    description = "; ".join(f"{event.when}: {event.text}" for event in events)
    return timelines.draw_timeline(
        events, said=_build_chart_labels(letter, name, description), width=_CHART_WIDTH
    )
