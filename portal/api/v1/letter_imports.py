"""Import a letter from an API request, and report how it was read."""

from dataclasses import replace
from typing import Annotated

from pydantic import Field
from sqlalchemy.orm import Session

from portal import db
from portal.api.rest.schemas import RequestModel, ResponseModel, Upload
from portal.campaigns.service import load_campaign
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import get_localized_text
from portal.core.permissions import Permission
from portal.document.document import LANGUAGE, MAX_SUBJECT
from portal.drafting import service as drafting
from portal.drafting.address_boxes import format_boxes, read_file_boxes
from portal.drafting.address_edits import parse_block
from portal.drafting.address_fields import derive_addressee
from portal.drafting.finished_pdf import list_pdf_notices
from portal.drafting.imports import reader
from portal.drafting.imports.parts import Part
from portal.drafting.imports.service import (
    describe_default_subject,
    list_import_notices,
    load_letterhead,
    require_parts,
    set_subject,
)
from portal.drafting.readdressing import take_recipient
from portal.lib.pdf.uploads.service import CleanedPdf
from portal.members.registry.service import association_uses_japanese
from portal.notifications.mailer import refresh_mailer

ChosenParts = Annotated[
    list[Part] | None,
    Field(
        description="Overrides the detected role of each text block. Give one value for each of the "
        "`assignments` that an earlier import of the same text returned, in order."
    ),
]


class LetterSource(RequestModel):
    """A letter to import."""

    markdown: Annotated[str | None, Field(description="The letter as Markdown.")] = None
    file: Annotated[Upload | None, Field(description="The letter as a .pdf, .docx, .md or .txt file.")] = None
    language: Annotated[
        str | None,
        Field(
            description="The letter's language (BCP 47). Detected if omitted.",
            pattern=f"^{LANGUAGE.pattern}$",
        ),
    ] = None
    parts: ChosenParts = None
    subject: Annotated[
        str,
        Field(
            max_length=MAX_SUBJECT,
            description="Overrides the subject of `markdown` or `file`. None is read from a PDF.",
        ),
    ] = ""
    confirm_changes: Annotated[
        bool, Field(description="Accepts a PDF’s changed pages and hidden text. See `preview_pdf`.")
    ] = False


class Notice(ResponseModel):
    """A kind of content that an import left out or changed, with a `count` and some `examples`."""

    code: str
    message: str
    count: int
    examples: list[str]


class Assignment(ResponseModel):
    """A block of an imported text, and the part of the letter that it became.

    The date, the association's letterhead, a signature and signatories are removed: Rensho prints its own.
    `is_doubtful` marks a guess that a person should check.
    """

    text: str
    part: Part
    is_doubtful: bool = False


def serialize_notices(letter: drafting.LetterView, language: str) -> list[Notice]:
    """Return what the letter's import could not keep."""
    return [
        Notice.of(notice, code=notice.loss.value, message=notice.message.render(language))
        for notice in list_import_notices(letter)
    ]


def import_letter(actor: Actor, body: LetterSource) -> reader.ImportedLetter | None:
    """Import the request's letter. Return None unless it has exactly one of ``markdown`` and ``file``."""
    if (body.markdown is None) == (body.file is None):
        return None
    require_permission(actor, Permission.text_edit)
    own, parts = db.read(load_letterhead, actor), body.parts
    imported = require_parts(
        reader.import_text(body.markdown or "", body.language, markdown=True, parts=parts, letterhead=own)
        if body.file is None
        else reader.import_file(
            body.file.read(),
            body.file.safe_name,
            body.language,
            parts=parts,
            letterhead=own,
            uses_japanese=db.fetch(association_uses_japanese),
        ),
        parts,
    )
    if subject := " ".join(body.subject.split()):
        # A program expects the subject that it gives to be printed.
        texts = {code: replace(text, subject_style=None) for code, text in imported.texts.items()}
        imported = set_subject(replace(imported, texts=texts), subject)
    return replace(imported, confirm_changes=body.confirm_changes)


def take_written_address(
    session: Session,
    actor: Actor,
    letter: drafting.LetterView,
    imported: reader.ImportedLetter,
    *,
    is_same_recipient: bool | None,
) -> None:
    """Store the address and copies that the file has, as the editor would. Raises `ValidationError`."""
    if written := read_file_boxes(imported, list(imported.texts), letter.brief):
        languages = [code for code in imported.texts if written.keys() & {f"block_{code}", f"cc_{code}"}]
        boxes = format_boxes(load_campaign(session, letter.campaign_id).addressee, languages) | written
        blocks = {code: parse_block(boxes[f"block_{code}"], boxes[f"cc_{code}"]) for code in languages}
        take_recipient(
            session, actor, letter.id, derive_addressee(blocks), is_same_recipient=is_same_recipient
        )


def serialize_pdf_notices(cleaned: CleanedPdf | None, language: str) -> list[Notice]:
    if cleaned is None:
        return []
    return [
        Notice(code="pdf", message=message.render(language), count=1, examples=[])
        for message in list_pdf_notices(cleaned, uses_graph=refresh_mailer().uses_graph)
    ]


def serialize_import_notices(
    letter: drafting.LetterView, imported: reader.ImportedLetter | None, language: str
) -> list[Notice]:
    """Return the letter's notices, and those for a PDF or missing subject that this request *imported*."""
    notices = serialize_notices(letter, language)
    if imported and not all(text.subject for text in imported.texts.values()):
        message = describe_default_subject(get_localized_text(letter.title, letter.prevails))
        notices.append(Notice(code="no_subject", message=message.render(language), count=1, examples=[]))
    return notices + serialize_pdf_notices(imported.pdf if imported else None, language)


def serialize_assignments(imported: reader.ImportedLetter | None) -> list[Assignment]:
    """Return the part that each block of an imported text became."""
    return [Assignment.of(assignment) for assignment in imported.assignments] if imported else []
