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
from portal.letters.pdf.labels import kind, multilingual_label, short_day, western
from portal.letters.pdf.labels import label as word
from portal.letters.pdf.page_template import WIDTH, LayoutContext, heading, small
from portal.letters.pdf.signatories import both_texts
from portal.lib.charts import bars, maps, timelines
from portal.lib.charts.bars import Meter, Stack
from portal.lib.charts.shapes import ChartLabels, Picture
from portal.lib.charts.timelines import Approvals, Event, Rung, Words
from portal.lib.pdf import chart_renderer
from portal.lib.pdf.canvas import sans
from portal.lib.pdf.pagination import Block
from portal.lib.pdf.text.font_fallback import unprintable

_WIDE: Final = 640.0
"""Chart width in chart units, which makes its text about as large as that of the tables."""


def pictures(letter: LayoutContext) -> Iterator[Block]:
    """Yield a heading and chart for each part of the vote summary. Older records have no summary."""
    summary = letter.record.get("counted")
    if not summary:
        return
    charts = (
        ("picture_quorum", "conditions", _quorum),
        ("picture_categories", "categories", _categories),
        ("picture_approvals", "approvals", _approvals),
        ("picture_works", "works", _works),
        ("picture_territories", "territories", _territories),
        ("picture_stages", "stages", _stages),
        ("picture_timeline", "timeline", _timeline),
    )
    style = sans(letter.main)
    for name, part, draw in charts:
        if not summary.get(part):
            continue
        yield heading(multilingual_label(name, letter.languages), letter.main, level=3)
        if part == "territories":
            for language in letter.languages:
                yield small(
                    word("territories_key", language, n=summary[part]["worldwide"]), language, keep=True
                )
        for rows in _on_pages(part, summary[part]) if part in _MOST else [summary[part]]:
            picture = draw(letter, {**summary, part: rows}, name)
            yield chart_renderer.block(picture, style, WIDTH, language=letter.main)


_MOST: Final = {"conditions": 8, "categories": 16, "works": 9, "timeline": 10}
"""Maximum rows per chart. A chart cannot be split, so it must fit on one page."""


def _on_pages(part: str, rows: Sequence[Mapping[str, Any]]) -> Iterator[Sequence[Mapping[str, Any]]]:
    """Split the rows into page-sized groups, keeping the rows for one kind of work together."""
    names = list(dict.fromkeys(row.get("kind", number) for number, row in enumerate(rows)))
    for start in range(0, len(names), _MOST[part]):
        chosen = set(names[start : start + _MOST[part]])
        yield [row for number, row in enumerate(rows) if row.get("kind", number) in chosen]


def _said(letter: LayoutContext, name: str, description: str) -> ChartLabels:
    return ChartLabels(name, word(name, letter.main), description)


def printable(text: str) -> str:
    """Replace characters that no font has with "?", so that old input cannot block rendering."""
    if not unprintable(text, "sans"):
        return text
    return "".join(char if not unprintable(char, "sans") else "?" for char in text)


def _quorum(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> Picture:
    meters = [
        Meter(
            printable(" / ".join(text for _, text in letter.said(condition["sentence"]))),
            condition["have"],
            condition["need"],
            condition["have"],
            f"{condition['have']} / {condition['need']}",
            condition["depth"],
        )
        for condition in summary["conditions"]
    ]
    description = "; ".join(
        f"{letter.one(condition['sentence'], letter.main)}: {condition['have']} / {condition['need']}"
        for condition in summary["conditions"]
    )
    return bars.meters(
        meters,
        said=_said(letter, name, description),
        have=multilingual_label("tally_approved", letter.languages),
        possible="",
        need=multilingual_label("picture_need", letter.languages),
        width=_WIDE,
    )


def _category(letter: LayoutContext, typed: str) -> str:
    """Return a category's name in the letter's languages if it is well known, otherwise as entered."""
    return " / ".join(dict.fromkeys(get_category_name(typed, language) for language in letter.languages))


_PARTS = ("approved", "other", "unanswered")


def _categories(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> Picture:
    rows = summary["categories"]
    names = [multilingual_label(f"part_{part}", letter.languages) for part in _PARTS]
    part_labels = [word(f"part_{part}", letter.main) for part in _PARTS]
    description = "; ".join(
        f"{get_category_name(row['category'], letter.main)}: "
        + ", ".join(f"{label} {row[part]}" for label, part in zip(part_labels, _PARTS, strict=True))
        for row in rows
    )
    stacks = [
        Stack(printable(_category(letter, row["category"])), tuple(row[part] for part in _PARTS))
        for row in rows
    ]
    return bars.stacked(stacks, said=_said(letter, name, description), names=names, width=_WIDE)


def _approvals(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> Picture:
    acts = [
        (datetime.fromisoformat(change["at"]), int(change["standing"])) for change in summary["approvals"]
    ]
    needed, standing = summary["needed"], acts[-1][1]
    deadline = datetime.fromisoformat(summary["deadline"])
    languages, main = letter.languages, letter.main

    def day(at: datetime) -> str:
        return short_day(at.astimezone(UTC).date(), main)

    approvals = Approvals(
        acts=acts,
        opened=datetime.fromisoformat(summary["opened_at"]),
        deadline=deadline,
        until=max(acts[-1][0], deadline),
        needed=needed,
        roll=int(letter.record["quorum"]["tally"]["roll"]),
    )
    words = Words(
        approvals=f"{multilingual_label('tally_approved', languages)} {standing}",
        quorum=f"{multilingual_label('picture_quorum_line', languages)} {needed}",
        deadline=f"{multilingual_label('picture_deadline', languages)} {day(deadline)}",
        day=day,
    )
    daily_counts = "; ".join(f"{day(at)}: {count}" for at, count in _last_of_days(acts))
    chart_labels = _said(
        letter, name, f"{daily_counts}. {words.deadline}" + (f". {words.quorum}" if needed else "")
    )
    return timelines.signoffs_over_time(approvals, said=chart_labels, words=words, width=_WIDE)


def _last_of_days(acts: list[tuple[datetime, int]]) -> list[tuple[datetime, int]]:
    """Return the final count for each day (UTC) on which it changed."""
    days = {at.astimezone(UTC).date(): (at, count) for at, count in acts}
    return list(days.values())


def _works(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> Picture:
    counts: dict[str, dict[int | None, int]] = defaultdict(dict)
    for row in summary["works"]:
        label = " / ".join(dict.fromkeys(kind(row["kind"], language) for language in letter.languages))
        counts[label][row["year"]] = row["works"]
    bins, rows = bars.binned(counts)
    descriptions = []
    for label, (row, other) in rows.items():
        years = [f"{bars.span_words(span)} {n}" for span, n in zip(bins, row, strict=True) if n]
        years += [f"{word('year_unknown', letter.main)} {other}"] if other else []
        descriptions.append(f"{label}: {', '.join(years)}")
    chart_labels = _said(letter, name, "; ".join(descriptions))
    unknown = multilingual_label("year_unknown", letter.languages)
    return bars.years(counts, said=chart_labels, unknown=unknown, width=_WIDE)


def _territories(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> Picture:
    works, members = summary["territories"]["works"], summary["territories"]["members"]
    description = "; ".join(
        word(
            "territory",
            letter.main,
            name=get_territory_name(code, letter.main),
            works=works.get(code, 0),
            members=members.get(code, 0),
        )
        for code in sorted({*works, *members})
    )
    return maps.territories(works, members, said=_said(letter, name, description))


def _day(letter: LayoutContext, at: str | None) -> str:
    return western(datetime.fromisoformat(at).date(), letter.main) if at else ""


def _stages(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> Picture:
    rungs = [
        Rung(stage["words"][letter.main], _day(letter, stage["at"]), stage["here"])
        for stage in summary["stages"]
    ]
    description = "; ".join(f"{rung.when}: {rung.label}" for rung in rungs if rung.when)
    return timelines.ladder(rungs, said=_said(letter, name, description), width=_WIDE)


def _timeline(letter: LayoutContext, summary: Mapping[str, Any], name: str) -> Picture:
    events = [
        Event(
            datetime.fromisoformat(event["at"]), _day(letter, event["at"]), both_texts(letter, event["words"])
        )
        for event in summary["timeline"]
    ]
    description = "; ".join(f"{event.when}: {event.text}" for event in events)
    return timelines.timeline(events, said=_said(letter, name, description), width=_WIDE)
