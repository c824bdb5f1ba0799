"""Render a letter's PDF deterministically from its projection and schedule.

The same input gives the same bytes in any process: rendering must not depend on the clock, randomness or set
order. The seal is added later as an incremental update, so the sealed file starts with these bytes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime, time
from typing import Any

from portal.core.digest import canonical
from portal.letters.pdf.annexes import exhibits, schedule
from portal.letters.pdf.body import part, translations
from portal.letters.pdf.labels import label
from portal.letters.pdf.page_template import Furniture, LayoutContext
from portal.letters.pdf.signatories import countersignatures, members
from portal.letters.pdf.verification_page import draft, proof
from portal.letters.record.schedule import ScheduleRow, read_schedule
from portal.letters.record.schema import LAYOUT, OLDEST
from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.images import Image
from portal.lib.pdf.metadata import About, Attachment
from portal.lib.pdf.pagination import Block, NewPage, draw, paginate


def letter_pdf(projection: Mapping[str, Any], schedule_csv: bytes, pictures: Iterable[Image] = ()) -> bytes:
    """Render the unsealed PDF/A-3 of one edition.

    *projection* is the edition's ``rensho/letter/1`` record, and *schedule_csv* is the content of
    ``schedule.<edition>.csv``. Both are embedded unchanged, the record in canonical form. Of *pictures*, only
    those that the record refers to (`portal.letters.record.images`) are used.

    Raise `portal.lib.pdf.text.font_fallback.MissingGlyph` or `UnprintableText` for text that cannot be
    printed; both are `ValueError` subclasses that name the string. Raise `ValueError` for an unsupported
    layout version, a schedule not written by `portal.letters.record.schedule`, or a missing image.
    """
    if projection["layout"] not in range(OLDEST, LAYOUT + 1):
        raise ValueError(f"this record is to be laid out by version {projection['layout']}, not {LAYOUT}")
    letter = LayoutContext(projection, {image.digest: image for image in pictures})
    sheet = PdfCanvas(_about(letter), letter.size)
    pages = paginate(_blocks(letter, read_schedule(schedule_csv)), letter.frame)
    draw(sheet, pages, letter.frame, Furniture(letter))
    del pages  # Free the rows' memory before building the file.
    for attachment in _attachments(letter, schedule_csv):
        sheet.attach(attachment)
    return sheet.finish()


def _blocks(letter: LayoutContext, works: Sequence[ScheduleRow]) -> Iterator[Block | NewPage]:
    """Yield all blocks in reading order."""
    parts = letter.languages[:1] if letter.annexed else letter.languages
    for number, language in enumerate(parts):
        if number:
            yield NewPage()
        yield from part(letter, language)
    yield from members(letter)
    yield from countersignatures(letter)
    yield from schedule(letter, works)
    yield from exhibits(letter, after_schedule=True)
    yield from translations(letter)
    yield from draft(letter, letter.draft) if letter.draft else proof(letter)


def _about(letter: LayoutContext) -> About:
    subject = str(letter.one(letter.record["subject"], letter.main))
    reference = label("letter_of", letter.main, reference=letter.reference)
    title = f"{reference}: {subject}" if letter.reference else subject
    return About(
        title=" ".join((*letter.stamps, title)),
        author=str(letter.one(letter.record["association"]["names"], letter.main)),
        language=letter.main,
        made_at=datetime.combine(letter.day, time(), UTC),
    )


def _attachments(letter: LayoutContext, schedule_csv: bytes) -> list[Attachment]:
    stem, main = letter.file_stem, letter.main
    record = canonical(dict(letter.record))
    return [
        Attachment(f"record.{stem}.json", "application/json", "Data", label("file_record", main), record),
        Attachment(f"schedule.{stem}.csv", "text/csv", "Data", label("file_schedule", main), schedule_csv),
    ]
