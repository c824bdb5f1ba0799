"""Lay out the annex that says how many of the scheduled works appear in a published list (layout 6)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import date

from portal.core.list_annex import build_list_annex_text
from portal.letters.pdf.page_template import LayoutContext, build_paragraph, build_small_text
from portal.letters.pdf.v5.annex_headings import build_annex_heading
from portal.letters.pdf.v5.conventions import format_date
from portal.letters.record.schedule import ScheduleRow
from portal.lib.pdf.page_balance import OptionalPageBreak
from portal.lib.pdf.pagination import FlowBlock, PageBreak


def layout_list_annex(letter: LayoutContext, works: Sequence[ScheduleRow]) -> Iterator[FlowBlock | PageBreak]:
    """Yield the annex, if the letter has one. It counts the marks in *works*, so the two cannot disagree."""
    if (cited := letter.record.get("published_list")) is None:
        return
    yield OptionalPageBreak()
    yield build_annex_heading(letter, "published_list")
    count = None if letter.draft and not works else sum(work.in_published_list for work in works)
    for language in dict.fromkeys("ja" if tag == "ja" else "en" for tag in letter.languages):
        day = format_date(letter, date.fromisoformat(cited["date"]), language)
        texts = build_list_annex_text(cited, count, language, day)
        yield build_paragraph(texts["finding"], language, keep=True)
        for key in ("source", "date", "rows", "sha256"):
            yield build_small_text(texts[key], language, after=8 if key == "sha256" else 1, keep=True)
        yield build_paragraph(texts["method"], language, size=9.5)
        yield build_paragraph(texts["limits"], language, size=9.5, after=16)
