"""Build the attachments and default note with which one edition of a letter is emailed."""

from __future__ import annotations

from dataclasses import dataclass
from math import ceil

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import Conflict
from portal.core.i18n.messages import (
    msg,
)
from portal.correspondence.cover_note import build_cover_note
from portal.correspondence.edition_files import EditionFile, list_edition_files, split_later_files
from portal.letters import service as letters
from portal.letters.dto import EditionView, IssueView
from portal.letters.file_names import build_file_name
from portal.letters.record.editions import is_confidential
from portal.letters.record.schema import EditionKind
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
        note=build_cover_note(
            issue,
            addenda,
            any(one.is_confidential for one in enclosures),
            is_copy=is_copy,
            is_further=is_further,
        ),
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
