"""Propose the emails that take an issued letter to its recipient."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.i18n.messages import (
    msg,
    multilingual_message,
)
from portal.core.letter.address_blocks import list_block_lines
from portal.core.permissions import Permission
from portal.correspondence.cover_note import Occasion, get_language, get_own_sections
from portal.correspondence.dto import (
    DeliveryView,
    build_delivery_view,
    list_failures,
    list_unknown_outcomes,
    mark_enclosed,
)
from portal.correspondence.earlier_addresses import EarlierAddresses, load_earlier_addresses
from portal.correspondence.edition_email import EditionEmail, build_edition_email
from portal.correspondence.models import Delivery, DeliveryState, Response
from portal.correspondence.service import get_correspondence_issue
from portal.drafting.imports.head_order import list_delivery_emails
from portal.identity.people.email_addresses import address_key
from portal.letters import service as letters
from portal.letters.dto import IssueView
from portal.letters.installation import Installation
from portal.letters.record.schema import EditionKind
from portal.letters.register.queries import get_issue_row
from portal.letters.register.readers import get_original
from portal.notifications import headers
from portal.notifications.content.composition import get_attachment_limit


@dataclass(frozen=True, kw_only=True)
class EmailDraft:
    """The emails that the portal proposes for a letter, and whatever prevents sending them.

    ``main`` is for To and ``copy`` for Cc. ``earlier`` holds the letter's existing deliveries, oldest first.
    """

    issue: IssueView
    language: str
    to: list[str]
    subject: str
    main: EditionEmail
    copy: EditionEmail
    addresses: EarlierAddresses
    has_gone_out: bool
    """Whether any letter of the case has been sent to anyone."""
    earlier: tuple[DeliveryView, ...]
    is_rehearsal: bool
    has_mail_server: bool
    sent_issue_ids: frozenset[str]
    """The letters and supplements of the case that have gone to their recipient, in any way."""
    is_further: bool
    """Whether staff are writing again about a letter that has been sent."""

    @property
    def unknown_outcomes(self) -> tuple[DeliveryView, ...]:
        """The emails that sending this one may duplicate."""
        return list_unknown_outcomes(self.earlier)

    @property
    def version(self) -> str:
        """The number of earlier deliveries, a colon, and a digest of what each reader would get."""
        displayed_values = [
            [
                email.edition,
                email.note.status,
                email.issue_ids,
                sorted(email.current_copy.named) if email.current_copy else None,
                email.warning.render(self.language) if email.warning else None,
                [file.name for file in email.exhibit_pdfs],
            ]
            for email in (self.main, self.copy)
        ]
        return f"{len(self.earlier)}:{digest_of(displayed_values)}"

    def list_unconfirmed(self, to: Sequence[str]) -> list[str]:
        """Return the addresses whose last email held nothing recipient-only, once anything has gone out."""
        readers = self.addresses.confidential_readers
        return [address for address in to if self.has_gone_out and address_key(address) not in readers]

    def list_new_readers(self, to: Sequence[str], exhibits: Collection[int]) -> list[str]:
        """Return the addresses in *to* that staff must confirm before they get anything recipient-only."""
        main = self.main
        if main.edition is EditionKind.public:
            return []
        unconfirmed = self.list_unconfirmed(to)
        files = [file for file in main.exhibit_pdfs if file.exhibit.number in exhibits]
        if any(one.is_confidential for one in main.enclosures) or any(one.is_confidential for one in files):
            return unconfirmed
        if main.withheld_since:
            return [one for one in unconfirmed if not self.addresses.has_sealed_files(one, main.issue_ids)]
        return []


def build_draft(
    session: Session,
    actor: Actor,
    *,
    issue_id: str,
    installation: Installation,
    edition: EditionKind | None = None,
    again: bool = False,
) -> EmailDraft:
    """Return the default emails for a letter. Raise `Conflict` unless the letter is in force.

    The default *edition* is the one that the proposed addresses last got. A statement is public.
    With *again*, a letter that has been sent gets the subject and note of a further email.
    So does the repeat of a further email that failed.
    """
    require_permission(actor, Permission.delivery_record)
    issue = get_correspondence_issue(session, actor, issue_id=issue_id, for_delivery=True)
    letters.require_in_force(issue)
    record = issue.editions[0].projection
    language, settings = get_language(record), installation.current().settings
    has_mail_server = settings.mail != "inbox"
    in_case = letters.list_campaign_issues(session, issue.campaign_id)
    query = sa.select(Delivery).where(Delivery.issue_id.in_([one.id for one in in_case]))
    views = [build_delivery_view(actor, row) for row in session.scalars(query.order_by(Delivery.id))]
    deliveries = [one for one in mark_enclosed(views, in_case) if not one.void_reason]
    attempts = [one for one in deliveries if _was_attempted(one, has_mail_server=has_mail_server)]
    sent_ids = frozenset(
        one.issue_id for one in attempts if not (one.is_copy or one.failed_at or one.is_outcome_unknown)
    )
    earlier = tuple(one for one in deliveries if one.issue_id == issue_id)
    again = again or any(one.is_further for one in _list_unsent(earlier, is_further=False))
    occasion = Occasion(issue_id in sent_ids, again and issue_id in sent_ids, _has_reply(session, issue_id))
    subject = msg(
        "%(subject)s (%(reference)s)",
        subject=multilingual_message(record["subject"]),
        reference=issue.reference,
    )
    if issue.supplements:
        subject = msg("Supplement: %(subject)s", subject=subject)
    if occasion.is_further:
        subject = msg("Further to our letter: %(subject)s", subject=subject)
    addresses = load_earlier_addresses(session, issue, attempts)
    to, default = _propose_to(addresses, _list_unsent(earlier, is_further=occasion.is_further))
    limit = get_attachment_limit(uses_graph=settings.uses_graph)
    build_email = partial(build_edition_email, session, actor, issue, occasion=occasion, size_limit=limit)
    return EmailDraft(
        issue=issue,
        language=language,
        to=to,
        subject=headers.shorten_subject(subject.render(language)),
        main=build_email(EditionKind.public if issue.is_statement else edition or default, is_copy=False),
        copy=build_email(EditionKind.public, is_copy=True),
        addresses=addresses,
        has_gone_out=any(not one.failed_at for one in attempts),
        earlier=earlier,
        is_rehearsal=record["rehearsal"] or settings.rehearsal,
        has_mail_server=has_mail_server,
        sent_issue_ids=sent_ids,
        is_further=occasion.is_further,
    )


def _was_attempted(delivery: DeliveryView, *, has_mail_server: bool) -> bool:
    """Return False for a planned delivery, and for one to the test inbox once there is a mail server."""
    if delivery.state is DeliveryState.prepared:
        return delivery.is_outcome_unknown
    return not (has_mail_server and delivery.state is DeliveryState.test_inbox)


def _has_reply(session: Session, issue_id: str) -> bool:
    issue_ids = {issue_id, get_original(session, get_issue_row(session, issue_id)).id}
    replies = sa.exists().where(Response.issue_id.in_(issue_ids), Response.void_reason.is_(None))
    return bool(session.scalar(sa.select(replies)))


def _list_unsent(earlier: Sequence[DeliveryView], *, is_further: bool) -> list[DeliveryView]:
    """Return the deliveries to repeat: those of the latest email that failed, or may have."""
    unsent = [
        one
        for one in (*list_failures(earlier), *list_unknown_outcomes(earlier))
        if one.subject and not one.is_enclosed and (one.is_further or not is_further)
    ]
    latest = max((one.prepared_at for one in unsent), default=None)
    return [one for one in unsent if one.prepared_at == latest]


def _propose_to(addresses: EarlierAddresses, unsent: Sequence[DeliveryView]) -> tuple[list[str], EditionKind]:
    """Return the default addresses and edition. If their editions differ, the recipient edition's win."""
    known = [addresses.last[key] for key in map(address_key, addresses.to) if key in addresses.last]
    emails = [one for one in unsent if not one.is_copy] if unsent else []
    to = [one.to_text for one in emails] if unsent else addresses.to
    emails = emails or known
    is_public = bool(emails) and all(one.is_public_edition for one in emails)
    left_out = {address_key(one.to_text) for one in emails if one.is_public_edition and not is_public}
    edition = EditionKind.public if is_public else EditionKind.addressee
    return [address for address in to if address_key(address) not in left_out], edition


def find_printed_address(draft: EmailDraft) -> str:
    """Return the email addresses in the letter's head, for a first email. Staff check this guess."""
    record = draft.issue.editions[0].projection
    address, sections = (
        list_block_lines(record["addressee"], draft.language),
        get_own_sections(record, draft.language),
    )
    return "" if draft.earlier or draft.has_gone_out else ", ".join(list_delivery_emails(address, sections))


def propose_email(draft: EmailDraft) -> dict[str, Any]:
    """Return the defaults for the fields of `LetterEmail`, except ``edition``.

    Every enclosure is attached, even if it does not fit, so that none is left out unnoticed.
    After a failure, start from that email, so that only the address needs correcting. A further email goes
    to the first delivery's addresses, with only those of the letter's enclosures that they were not emailed.
    """
    unsent = _list_unsent(draft.earlier, is_further=draft.is_further)
    again = draft.is_further
    cc = [one.to_text for one in unsent if one.is_copy]
    # The recipient edition's note may name companies that the public edition omits.
    notes = {(one.is_copy, one.is_public_edition): one.cover_note for one in unsent}
    note, copy_note = notes.get((False, draft.main.edition is EditionKind.public)), notes.get((True, True))
    to_keys = set(map(address_key, draft.to))
    digests = {file.digest for one in unsent for file in one.exhibit_files}
    emailed = {
        file.digest
        for one in draft.earlier
        if again and address_key(one.to_text) in to_keys and not one.failed_at
        for file in one.exhibit_files
    }
    enclosures = {
        file.exhibit.sha256
        for file in draft.main.exhibit_pdfs
        if file.is_printed and file.exhibit.is_enclosure
    }
    return {
        "to": [address for address in draft.to if again or not was_sent(draft, address)],
        "cc": [address for address in cc if again or not was_sent(draft, address)],
        "subject": unsent[0].subject if unsent else draft.subject,
        "note": draft.main.note.update(note) if note else draft.main.note.text,
        "copy_note": draft.copy.note.update(copy_note) if copy_note else draft.copy.note.text,
        "exhibits": [
            file.exhibit.number
            for file in draft.main.exhibit_pdfs
            if file.exhibit.sha256 in (digests if unsent else enclosures - emailed)
        ],
    }


def was_sent(draft: EmailDraft, address: str, *, is_reviewed: bool = True) -> bool:
    """Return whether the address has this letter. Unless *is_reviewed*, an unknown outcome counts."""
    return address_key(address) in {
        address_key(one.to_text)
        for one in draft.earlier
        if one.subject
        and _was_attempted(one, has_mail_server=draft.has_mail_server)
        and not (one.failed_at or (is_reviewed and one.is_outcome_unknown))
    }
