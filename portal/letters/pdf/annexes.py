"""Lay out the annexes: the schedule of works and the exhibits."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any

from portal.letters.pdf.labels import counted, instant, kind, label, multilingual_label
from portal.letters.pdf.page_template import WIDTH, LayoutContext, heading, paragraph, small, within
from portal.letters.record.redaction import name_in
from portal.letters.record.schedule import BETWEEN, ScheduleRow
from portal.lib.pdf.canvas import BLACK, GREY, HAIR, PdfCanvas, sans, serif
from portal.lib.pdf.pagination import Block, Drawing, NewPage
from portal.lib.pdf.tables import Cell, Column, Group, Look, Row, Table

# Above this many rows, the schedule is tagged for screen readers by page instead of by cell. A structure
# element for every cell would make the file several times larger than its text.
_TAGGED_ROWS = 300
_PICTURE = (240.0, 135.0)
"""Maximum size of an exhibit's image in points, so that three fit on a page with their text."""


def schedule(letter: LayoutContext, works: Sequence[ScheduleRow]) -> Iterator[Block | NewPage]:
    """Yield Annex A: the totals by kind, then each work of this edition once, grouped by owners."""
    yield NewPage()
    title = multilingual_label("annex_schedule", letter.languages, "\n")
    yield heading(title, letter.main, bookmark=label("annex_schedule", letter.main))
    if not works:
        for language in letter.languages:
            yield paragraph(label("schedule_empty", language), language)
        return
    file = f"schedule.{letter.file_stem}.csv"
    for language in letter.languages:
        intro = label("schedule_intro", language, works=counted(len(works)), file=file)
        yield small(intro, language, size=9, after=2)
    yield _totals(letter, works)
    yield _table(letter, works)


def _totals(letter: LayoutContext, works: Sequence[ScheduleRow]) -> Table:
    """Build the table of totals by kind, most frequent first."""
    counts: dict[str, int] = {}
    for work in works:
        counts[work.kind] = counts.get(work.kind, 0) + 1
    ordered = sorted(counts.items(), key=lambda item: (-item[1], item[0]))
    rows: list[Row] = [[_kind(letter, name), counted(count)] for name, count in ordered]
    rows.append([multilingual_label("total", letter.languages), counted(len(works))])
    columns = [Column(multilingual_label("totals", letter.languages), 190), Column("", 60, "right")]
    return Table(columns, rows, _look(letter, "cells"), before=8, after=12)


def _kind(letter: LayoutContext, name: str) -> str:
    return " / ".join(dict.fromkeys(kind(name, language) for language in letter.languages))


def _look(letter: LayoutContext, tagged: str) -> Look:
    style = sans("ja" if "ja" in letter.languages else letter.main)
    bold = serif("ja" if "ja" in letter.languages else letter.main, bold=True)
    return Look(
        style,
        bold,
        size=8.2,
        leading=10.6,
        pad=1.7,
        gutter=7,
        tagged=tagged,
        continued=multilingual_label("continued", letter.languages, " "),
    )


def _table(letter: LayoutContext, works: Sequence[ScheduleRow]) -> Table:
    languages = letter.languages
    identified = any(work.identifiers for work in works)
    widths = [34.0, 0.0, 0.0, 62.0, 32.0, 96.0 if identified else 0.0]
    rest = WIDTH - sum(widths)
    widths[1] = rest * 0.47
    widths[2] = rest - widths[1]
    heads = ["number", "title", "title_other", "kind", "year", "identifiers"]
    columns = [
        Column(multilingual_label(head, languages, "\n"), width, "left", GREY if head == "number" else BLACK)
        for head, width in zip(heads, widths, strict=True)
        if width
    ]
    rows: list[Row | Group] = []
    kinds = {name: kind(name, letter.main) for name in {work.kind for work in works}}
    foreign = _with_own_forms(letter)
    for (english, japanese), owned in groupby(works, key=lambda work: (work.owners_en, work.owners_ja)):
        group = list(owned)
        spoken = {foreign[name]["language"] if name in foreign else "" for name in english}
        owner_language = spoken.pop() if len(spoken) == 1 else ""
        names = (
            [name_in(foreign[name]["names"], owner_language) for name in english]
            if owner_language
            else japanese
        )
        rows.append(Group(_owners(letter, english, names), _count(letter, len(group)), owner_language))
        rows += [_row(work, kinds[work.kind], owner_language, identified=identified) for work in group]
    return Table(columns, rows, _look(letter, "cells" if len(works) <= _TAGGED_ROWS else "page"))


def _with_own_forms(letter: LayoutContext) -> dict[str, Mapping[str, Any]]:
    """Return the members whose language uses other glyph forms than Japanese, by English name."""
    named = letter.record["signatories"]["named"] if letter.record["layout"] >= 4 else ()
    return {
        name_in(signatory["names"], "en"): signatory
        for signatory in named
        if signatory.get("language") in {"zh", "ko"}
    }


def _owners(letter: LayoutContext, english: Sequence[str], japanese: Sequence[str]) -> str:
    """Format the owners' names in English, preceded by Japanese if the letter has a Japanese text."""
    names = [japanese, english] if "ja" in letter.languages else [english]
    return "   ".join(dict.fromkeys(BETWEEN.join(owner_names) for owner_names in names if any(owner_names)))


def _count(letter: LayoutContext, n: int) -> str:
    key = "works_count_one" if n == 1 else "works_count"
    return multilingual_label(key, letter.languages, " / ", n=counted(n))


def _row(work: ScheduleRow, kind_label: str, owner_language: str, *, identified: bool) -> Row:
    """Build a work's row. The title is set in the owner's language unless it is the Japanese title."""
    japanese = "" if work.title_ja == work.title else work.title_ja
    english = "" if work.title_en in {work.title, work.title_ja} else work.title_en
    others = f"{japanese} / {english}" if japanese and english else japanese or english
    year = "" if work.year is None else str(work.year)
    title = Cell(work.title, owner_language) if owner_language and work.title != work.title_ja else work.title
    row = (str(work.number), title, others, kind_label, year)
    return (*row, BETWEEN.join(work.identifiers)) if identified else row


def exhibits(letter: LayoutContext, *, after_schedule: bool) -> Iterator[Block | NewPage]:
    """Yield Annex B: each exhibit's description, capture time and file digest."""
    records: Sequence[Mapping[str, Any]] = letter.record.get("exhibits") or []
    if not records:
        return
    yield NewPage()
    key = "annex_exhibits" if after_schedule else "annex_exhibits_only"
    yield heading(
        multilingual_label(key, letter.languages, "\n"), letter.main, bookmark=label(key, letter.main)
    )
    for exhibit in records:
        number = multilingual_label("exhibit", letter.languages, " / ", n=exhibit["number"])
        yield heading(number, letter.main, level=3, tag="H2")
        for language, text in letter.said(exhibit.get("title")):
            yield paragraph(text, language, after=1.5, keep=True)
        for language, text in letter.said(exhibit.get("note")):
            yield paragraph(text, language, size=9.5, after=1.5, keep=True)
        details = [exhibit.get("url")]
        if exhibit.get("captured_at"):
            at = exhibit["captured_at"]
            details.append(
                " / ".join(
                    label("captured", language_tag, at=instant(at, language_tag))
                    for language_tag in letter.languages
                )
            )
        details = [detail for detail in details if detail]
        if exhibit.get("picture"):
            yield _picture(letter, exhibit)
        for detail in details:
            yield small(str(detail), letter.main, colour=GREY, after=0, keep=True)
        yield small(str(exhibit["sha256"]), letter.main, colour=GREY, after=6)


def _picture(letter: LayoutContext, exhibit: Mapping[str, Any]) -> Drawing:
    """Build the exhibit's image with a thin border."""
    wide, high = within(exhibit["picture"], *_PICTURE)
    alternative = str(letter.one(exhibit["title"], letter.main) or "")
    alternative = f"{label('exhibit_picture', letter.main, n=exhibit['number'])}: {alternative}"

    def paint(sheet: PdfCanvas, x: float, top: float) -> None:
        with sheet.marked(sheet.tags.root.add("Figure", language=letter.main, alternative=alternative)):
            sheet.picture(x, top - high, wide, high, letter.picture(exhibit["picture"]))
        with sheet.artifact():
            colour = " ".join(f"{part:g}" for part in HAIR)
            sheet.put(f"{colour} RG 0.5 w {x:.2f} {top - high:.2f} {wide:.2f} {high:.2f} re S")

    return Drawing(high, paint, before=3, after=5, keep=True)
