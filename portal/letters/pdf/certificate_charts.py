"""The pictures of a certificate: the vote, the works and their territories, the campaign's course. Pure.

They are those of the portal's pages, drawn from what the full record says was counted; each is a figure
whose text alternative has its numbers.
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
"""In units of a picture; its type is then about as large as that of the tables."""


def pictures(letter: LayoutContext) -> Iterator[Block]:
    """A heading and a picture for each thing counted; nothing for records of before there was a count."""
    found = letter.record.get("counted")
    if not found:
        return
    given = (
        ("picture_quorum", "conditions", _quorum),
        ("picture_categories", "categories", _categories),
        ("picture_approvals", "approvals", _approvals),
        ("picture_works", "works", _works),
        ("picture_territories", "territories", _territories),
        ("picture_stages", "stages", _stages),
        ("picture_timeline", "timeline", _timeline),
    )
    style = sans(letter.main)
    for name, part, draw in given:
        if not found.get(part):
            continue
        yield heading(multilingual_label(name, letter.languages), letter.main, level=3)
        if part == "territories":
            for language in letter.languages:
                yield small(
                    word("territories_key", language, n=found[part]["worldwide"]), language, keep=True
                )
        for rows in _on_pages(part, found[part]) if part in _MOST else [found[part]]:
            picture = draw(letter, {**found, part: rows}, name)
            yield chart_renderer.block(picture, style, WIDTH, language=letter.main)


_MOST: Final = {"conditions": 8, "categories": 16, "works": 9, "timeline": 10}
"""How many rows one picture has at most: a picture is not cut, so it has to be lower than a page."""


def _on_pages(part: str, rows: Sequence[Mapping[str, Any]]) -> Iterator[Sequence[Mapping[str, Any]]]:
    """The rows in as many pictures as it takes; those of a kind of work stay together."""
    names = list(dict.fromkeys(row.get("kind", number) for number, row in enumerate(rows)))
    for start in range(0, len(names), _MOST[part]):
        chosen = set(names[start : start + _MOST[part]])
        yield [row for number, row in enumerate(rows) if row.get("kind", number) in chosen]


def _said(letter: LayoutContext, name: str, description: str) -> ChartLabels:
    return ChartLabels(name, word(name, letter.main), description)


def printable(text: str) -> str:
    """The text with a question mark for what no typeface has: typed long ago, it must not stop the page."""
    if not unprintable(text, "sans"):
        return text
    return "".join(char if not unprintable(char, "sans") else "?" for char in text)


def _quorum(letter: LayoutContext, found: Mapping[str, Any], name: str) -> Picture:
    given = [
        Meter(
            printable(" / ".join(text for _, text in letter.said(one["sentence"]))),
            one["have"],
            one["need"],
            one["have"],
            f"{one['have']} / {one['need']}",
            one["depth"],
        )
        for one in found["conditions"]
    ]
    words = "; ".join(
        f"{letter.one(one['sentence'], letter.main)}: {one['have']} / {one['need']}"
        for one in found["conditions"]
    )
    return bars.meters(
        given,
        said=_said(letter, name, words),
        have=multilingual_label("tally_approved", letter.languages),
        possible="",
        need=multilingual_label("picture_need", letter.languages),
        width=_WIDE,
    )


def _category(letter: LayoutContext, typed: str) -> str:
    """A category in the letter's languages, where it is a well-known one."""
    return " / ".join(dict.fromkeys(get_category_name(typed, language) for language in letter.languages))


_PARTS = ("approved", "other", "unanswered")


def _categories(letter: LayoutContext, found: Mapping[str, Any], name: str) -> Picture:
    rows = found["categories"]
    names = [multilingual_label(f"part_{part}", letter.languages) for part in _PARTS]
    said = [word(f"part_{part}", letter.main) for part in _PARTS]
    words = "; ".join(
        f"{get_category_name(row['category'], letter.main)}: "
        + ", ".join(f"{label} {row[part]}" for label, part in zip(said, _PARTS, strict=True))
        for row in rows
    )
    stacks = [
        Stack(printable(_category(letter, row["category"])), tuple(row[part] for part in _PARTS))
        for row in rows
    ]
    return bars.stacked(stacks, said=_said(letter, name, words), names=names, width=_WIDE)


def _approvals(letter: LayoutContext, found: Mapping[str, Any], name: str) -> Picture:
    acts = [(datetime.fromisoformat(one["at"]), int(one["standing"])) for one in found["approvals"]]
    needed, standing = found["needed"], acts[-1][1]
    deadline = datetime.fromisoformat(found["deadline"])
    languages, main = letter.languages, letter.main

    def day(at: datetime) -> str:
        return short_day(at.astimezone(UTC).date(), main)

    given = Approvals(
        acts=acts,
        opened=datetime.fromisoformat(found["opened_at"]),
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
    told = "; ".join(f"{day(at)}: {count}" for at, count in _last_of_days(acts))
    said = _said(letter, name, f"{told}. {words.deadline}" + (f". {words.quorum}" if needed else ""))
    return timelines.signoffs_over_time(given, said=said, words=words, width=_WIDE)


def _last_of_days(acts: list[tuple[datetime, int]]) -> list[tuple[datetime, int]]:
    """The count at the end of each day that had an act."""
    days = {at.astimezone(UTC).date(): (at, count) for at, count in acts}
    return list(days.values())


def _works(letter: LayoutContext, found: Mapping[str, Any], name: str) -> Picture:
    counts: dict[str, dict[int | None, int]] = defaultdict(dict)
    for row in found["works"]:
        label = " / ".join(dict.fromkeys(kind(row["kind"], language) for language in letter.languages))
        counts[label][row["year"]] = row["works"]
    bins, rows = bars.binned(counts)
    words = []
    for label, (row, other) in rows.items():
        years = [f"{bars.span_words(span)} {n}" for span, n in zip(bins, row, strict=True) if n]
        years += [f"{word('year_unknown', letter.main)} {other}"] if other else []
        words.append(f"{label}: {', '.join(years)}")
    said = _said(letter, name, "; ".join(words))
    unknown = multilingual_label("year_unknown", letter.languages)
    return bars.years(counts, said=said, unknown=unknown, width=_WIDE)


def _territories(letter: LayoutContext, found: Mapping[str, Any], name: str) -> Picture:
    works, members = found["territories"]["works"], found["territories"]["members"]
    words = "; ".join(
        word(
            "territory",
            letter.main,
            name=get_territory_name(code, letter.main),
            works=works.get(code, 0),
            members=members.get(code, 0),
        )
        for code in sorted({*works, *members})
    )
    return maps.territories(works, members, said=_said(letter, name, words))


def _day(letter: LayoutContext, at: str | None) -> str:
    return western(datetime.fromisoformat(at).date(), letter.main) if at else ""


def _stages(letter: LayoutContext, found: Mapping[str, Any], name: str) -> Picture:
    rungs = [Rung(one["words"][letter.main], _day(letter, one["at"]), one["here"]) for one in found["stages"]]
    words = "; ".join(f"{one.when}: {one.label}" for one in rungs if one.when)
    return timelines.ladder(rungs, said=_said(letter, name, words), width=_WIDE)


def _timeline(letter: LayoutContext, found: Mapping[str, Any], name: str) -> Picture:
    events = [
        Event(datetime.fromisoformat(one["at"]), _day(letter, one["at"]), both_texts(letter, one["words"]))
        for one in found["timeline"]
    ]
    words = "; ".join(f"{one.when}: {one.text}" for one in events)
    return timelines.timeline(events, said=_said(letter, name, words), width=_WIDE)
