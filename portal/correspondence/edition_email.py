"""Build the attachments and default note with which one edition of a letter is emailed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from math import ceil
from typing import Any

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import Conflict
from portal.core.i18n.dates import lazy_date
from portal.core.i18n.messages import (
    SOURCE_LANGUAGE,
    get_localized_text,
    match_language,
    msg,
    multilingual_message,
)
from portal.core.i18n.salutations import build_salutation
from portal.correspondence.edition_files import EditionFile, list_edition_files, split_later_files
from portal.document.document import Section, document_from_json
from portal.document.inline import to_plain_text
from portal.drafting.imports.head_order import find_salutation
from portal.letters import service as letters
from portal.letters.dto import EditionView, IssueView
from portal.letters.file_names import build_file_name
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.conventions import format_date, is_american
from portal.letters.record.editions import is_confidential
from portal.letters.record.schema import EditionKind
from portal.letters.register.addenda import LetterAddenda
from portal.notifications import outbox


@dataclass(frozen=True)
class Enclosure:
    """One edition of a letter or supplement. ``size`` is in bytes."""

    issue_id: str
    file: outbox.MailAttachment
    size: int
    is_confidential: bool = True


@dataclass(frozen=True)
class EditionEmail:
    """One edition's attachments and default note. ``exhibit_pdfs`` are those that it may enclose."""

    edition: EditionKind
    note: str
    enclosures: tuple[Enclosure, ...]
    exhibit_pdfs: tuple[EditionFile, ...]
    size_limit: int
    withheld_exhibits: tuple[int, ...]
    """The numbers of the enclosures outside the letter that may not go with this edition."""
    unenclosed_exhibits: tuple[int, ...]
    """The numbers of staff's exhibits outside the letter that are not enclosed PDFs."""

    @property
    def room(self) -> int:
        """The bytes that the letter and its supplements leave for exhibits."""
        return self.size_limit - sum(enclosure.size for enclosure in self.enclosures)

    @property
    def attachable(self) -> dict[int, EditionFile]:
        """The PDFs that fit in the email with the letter, by exhibit number."""
        return {file.exhibit.number: file for file in self.exhibit_pdfs if file.exhibit.size <= self.room}

    @property
    def size_error(self) -> Conflict | None:
        size = self.size_limit - self.room
        message = msg(
            "This letter is too large to email: it is %(size)s KB, and the limit is %(limit)s KB. "
            "Download it and send it another way.",
            size=ceil(size / 1024),
            limit=self.size_limit // 1024,
        )
        return Conflict(message) if size > self.size_limit else None


def build_edition_email(
    session: Session,
    act: Actor,
    issue: IssueView,
    edition: EditionKind,
    *,
    size_limit: int,
    is_copy: bool,
    is_sent: bool,
    is_further: bool,
) -> EditionEmail:
    addenda = letters.get_addenda(session, act, issue_id=issue.id, name=edition)
    supplements = [
        supplement
        for supplement in letters.list_campaign_issues(session, issue.campaign_id)
        if supplement.reference in addenda.active_supplements
    ]
    enclosures = tuple(_build_enclosure(one, edition) for one in (issue, *supplements))
    view = _get_edition(issue, edition)
    later, withheld, unenclosed = (
        split_later_files(session, issue, view, supplements) if is_sent else ([], [], [])
    )
    files = (*list_edition_files(session, issue, view), *later)
    return EditionEmail(
        edition=edition,
        note=build_cover_note(issue, addenda, enclosures, is_copy=is_copy, is_further=is_further),
        enclosures=enclosures,
        exhibit_pdfs=tuple(file for file in files if file.exhibit.is_pdf),
        size_limit=size_limit,
        withheld_exhibits=tuple(withheld),
        unenclosed_exhibits=tuple(unenclosed),
    )


def _get_edition(issue: IssueView, kind: EditionKind) -> EditionView:
    return next(edition for edition in issue.editions if edition.edition == kind)


def _build_enclosure(issue: IssueView, kind: EditionKind) -> Enclosure:
    edition = _get_edition(issue, kind)
    file = outbox.MailAttachment(build_file_name(edition.projection), "application/pdf", edition.file_digest)
    return Enclosure(issue.id, file, edition.size, is_confidential(edition.projection))


def get_language(record: Mapping[str, Any]) -> str:
    preferred = record.get("presentation", {}).get("recipient_language") or record.get("prevails")
    return match_language(preferred or record["languages"][0]) or SOURCE_LANGUAGE


def get_own_sections(record: Mapping[str, Any], language: str) -> Sequence[Section]:
    return () if "pdf" in record else document_from_json(record).sections.get(language, ())


def build_cover_note(
    issue: IssueView,
    addenda: LetterAddenda,
    enclosures: Sequence[Enclosure],
    *,
    is_copy: bool,
    is_further: bool,
) -> str:
    record = issue.editions[0].projection
    language = get_language(record)
    company, person = (
        get_localized_text(record["addressee"].get(key), language) for key in ("names", "person")
    )
    letter, day = LayoutContext(record), date.fromisoformat(record["date"])
    # A Japanese salutation (拝啓) names nobody.
    own = find_salutation(get_own_sections(record, language)) if language != "ja" else None
    salutation = multilingual_message({language: to_plain_text(own.text)}) if own else None
    paragraphs = [
        None if is_copy else salutation or build_salutation(company, person),
        msg(
            "We write further to the letter “%(subject)s” (%(reference)s) from %(association)s. It is "
            "attached again for your convenience.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            reference=record["reference"],
        )
        if is_further
        # A finished PDF prints its own date and number, which may differ from the record's.
        else msg(
            "Please find attached the letter “%(subject)s” from %(association)s. Its verification "
            "number is %(reference)s.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            reference=record["reference"],
        )
        if "pdf" in record
        else msg(
            "Please find attached the letter “%(subject)s” from %(association)s, dated %(day)s. Its "
            "reference number is %(reference)s.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            day=format_date(letter, day, language) if is_american(letter) else lazy_date(day),
            reference=record["reference"],
        ),
        msg("We would be grateful for your reply.")
        if is_further and not (is_copy or issue.is_statement)
        else None,
        msg(
            "The letter is addressed to %(name)s.",
            name=multilingual_message(record["addressee"]["names"]),
        )
        if is_copy and company
        else None,
        msg("This edition may include names or details that are not public. Please do not publish it.")
        if any(enclosure.is_confidential for enclosure in enclosures)
        else None,
        *addenda.omit_name_removals().list_messages(withdrawals=True),
        msg("You can verify that the letter is genuine at:\n%(url)s", url=record["verify_url"]),
        msg("Kind regards,"),
    ]
    return "\n\n".join(paragraph.render(language) for paragraph in paragraphs if paragraph)
