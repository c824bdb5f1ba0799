"""Build the attachments and default note with which one edition of a letter is emailed."""

from collections.abc import Sequence
from dataclasses import dataclass
from math import ceil

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import Conflict
from portal.core.i18n.messages import (
    LazyMessage,
    join_messages,
    msg,
    multilingual_message,
)
from portal.correspondence.cover_note import CoverNote, Occasion, build_cover_note
from portal.correspondence.edition_files import (
    EditionFile,
    list_edition_files,
    list_missing_numbers,
    split_later_files,
)
from portal.correspondence.service import get_demands
from portal.letters import service as letters
from portal.letters.current_copy import CurrentCopy, find_copy_to_email
from portal.letters.dto import EditionView, IssueView
from portal.letters.file_names import build_file_name
from portal.letters.preflight.publication import list_narrowed_exhibits
from portal.letters.record.schema import EditionKind
from portal.letters.record.supporters import list_all_named
from portal.letters.register.queries import find_removed_names, get_issue_row
from portal.letters.register.readers import get_original
from portal.notifications import outbox


@dataclass(frozen=True)
class Enclosure:
    """One edition of a letter or supplement. ``size`` is in bytes."""

    issue_id: str
    file: outbox.MailAttachment
    size: int
    is_confidential: bool


@dataclass(frozen=True, kw_only=True)
class EditionEmail:
    """One edition's attachments and default note. ``exhibit_pdfs`` are those that it may enclose."""

    edition: EditionKind
    note: CoverNote
    issue_ids: tuple[str, ...]
    """The letter, then its supplements."""
    enclosures: tuple[Enclosure, ...]
    current_copy: CurrentCopy | None
    """The copy that is attached in place of ``enclosures``."""
    withheld_since: LazyMessage | None
    """The names and exhibits that ``enclosures`` show, although they were withheld after sealing."""
    exhibit_pdfs: tuple[EditionFile, ...]
    size_limit: int
    missing_exhibits: tuple[int, ...]
    """The numbers of the enclosures that the letter lists, but that were since removed or withheld."""
    withheld_exhibits: tuple[int, ...]
    """The numbers of the enclosures outside the letter that may not go with this edition."""
    unenclosed_exhibits: tuple[int, ...]
    """The numbers of staff's exhibits outside the letter that are not enclosed PDFs."""

    @property
    def warning(self) -> LazyMessage | None:
        """Why the public edition's sealed files need a confirmation, if they do."""
        if self.edition is not EditionKind.public or self.withheld_since is None:
            return None
        return msg(
            "The sealed PDF still shows what was withheld after it was issued: %(items)s.",
            items=self.withheld_since,
        )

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
    actor: Actor,
    issue: IssueView,
    edition: EditionKind,
    occasion: Occasion,
    *,
    size_limit: int,
    is_copy: bool,
) -> EditionEmail:
    """Return the email for To or, with *is_copy*, for Cc, which gets only what is still public."""
    addenda = letters.get_addenda(session, actor, issue_id=issue.id, name=edition)
    issues = [issue] + [
        supplement
        for supplement in letters.list_campaign_issues(session, issue.campaign_id)
        if supplement.reference in addenda.active_supplements
    ]
    view, withheld_since = _get_edition(issue, edition), _describe_withheld_since(session, issues)
    takes_copy = is_copy and withheld_since and "pdf" not in view.projection
    copy = find_copy_to_email(session, actor, issue_id=issue.id) if takes_copy else None
    enclosures = () if copy else tuple(_build_enclosure(one, edition) for one in issues)
    later, withheld, unenclosed = (
        split_later_files(session, issue, view) if occasion.is_sent and not is_copy else ([], [], [])
    )
    files = (*list_edition_files(session, issue, view), *later)
    return EditionEmail(
        edition=edition,
        note=build_cover_note(
            issue,
            addenda,
            occasion,
            get_demands(session, issue),
            is_copy=is_copy,
            is_confidential=any(one.is_confidential for one in enclosures),
            is_sealed=copy is None,
        ),
        issue_ids=tuple(one.id for one in issues),
        enclosures=enclosures,
        current_copy=copy,
        withheld_since=None if copy else withheld_since,
        exhibit_pdfs=tuple(file for file in files if file.exhibit.is_pdf),
        size_limit=size_limit,
        missing_exhibits=tuple(list_missing_numbers(session, issue, view)),
        withheld_exhibits=tuple(withheld),
        unenclosed_exhibits=tuple(unenclosed),
    )


def _describe_withheld_since(session: Session, issues: Sequence[IssueView]) -> LazyMessage | None:
    """List the names and exhibits in the sealed public editions that are no longer public."""
    rows = [get_issue_row(session, issue.id) for issue in issues]
    items = []
    for row in rows:
        removed = find_removed_names(session, row, "public")
        items += [
            multilingual_message(one["names"])
            for one in list_all_named(row.record)
            if one["member"] in removed
        ]
    exhibits = list_narrowed_exhibits(session, get_original(session, rows[0]))
    items += [msg("Exhibit %(n)s", n=exhibit.number) for exhibit in exhibits]
    return join_messages(items) if items else None


def _get_edition(issue: IssueView, kind: EditionKind) -> EditionView:
    return next(edition for edition in issue.editions if edition.edition == kind)


def _build_enclosure(issue: IssueView, kind: EditionKind) -> Enclosure:
    edition = _get_edition(issue, kind)
    file = outbox.MailAttachment(build_file_name(edition.projection), "application/pdf", edition.file_digest)
    return Enclosure(issue.id, file, edition.size, kind is EditionKind.addressee and issue.editions_differ)
