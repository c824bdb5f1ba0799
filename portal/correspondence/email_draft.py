"""Propose the emails that take an issued letter to its recipient."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import (
    msg,
    multilingual_message,
)
from portal.core.permissions import Permission
from portal.correspondence.cover_note import get_language, get_own_sections
from portal.correspondence.dto import DeliveryView, build_delivery_view, list_failures, list_unknown_outcomes
from portal.correspondence.earlier_addresses import EarlierAddresses, load_earlier_addresses
from portal.correspondence.edition_email import EditionEmail, build_edition_email
from portal.correspondence.models import Delivery, DeliveryChannel, DeliveryState
from portal.correspondence.service import get_correspondence_issue
from portal.drafting.imports.head_order import find_delivery_email
from portal.identity.people.email_addresses import address_key
from portal.letters import service as letters
from portal.letters.dto import IssueView
from portal.letters.installation import Installation
from portal.letters.record.schema import EditionKind
from portal.notifications import headers
from portal.notifications.content.composition import get_attachment_limit


@dataclass(frozen=True)
class EmailDraft:
    """The emails that the portal proposes for a letter, and whatever prevents sending them.

    ``main`` is for To and ``copy`` for Cc. ``earlier`` holds the letter's existing deliveries, oldest first.
    """

    issue: IssueView
    language: str
    subject: str
    main: EditionEmail
    copy: EditionEmail
    addresses: EarlierAddresses
    is_restricted: bool
    """Whether ``main`` is only for ``addresses.confidential``, so that the rest of To get ``copy``."""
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
        """A value that changes when someone else sends the letter or the attachments change."""
        issue_ids = ",".join(enclosure.issue_id for enclosure in self.main.enclosures)
        return f"{len(self.earlier)}:{self.main.edition}:{issue_ids}"


def build_draft(
    session: Session,
    act: Actor,
    *,
    issue_id: str,
    house: Installation,
    edition: EditionKind | None = None,
    again: bool = False,
) -> EmailDraft:
    """Return the default emails for a letter. Raise `Conflict` unless the letter is in force.

    Without *edition*, each To address keeps its own. A new one gets the public edition if any To address of
    the case did, because that recipient may publish what it gets. A statement has no other edition.
    With *again*, a letter that has been sent gets the subject and note of a request for a reply.
    """
    require_permission(act, Permission.delivery_record)
    issue = get_correspondence_issue(session, act, issue_id=issue_id, for_delivery=True)
    letters.require_in_force(issue)
    edition = EditionKind.public if issue.is_statement else edition
    record = issue.editions[0].projection
    language, settings = get_language(record), house.current().settings
    in_case = [one.id for one in letters.list_campaign_issues(session, issue.campaign_id)]
    rows = session.scalars(
        sa.select(Delivery)
        .where(Delivery.issue_id.in_(in_case), Delivery.void_reason.is_(None))
        .order_by(Delivery.id)
    ).all()
    unsent = {DeliveryState.prepared, *_get_repeatable_states(has_mail_server=settings.mail != "inbox")}
    sent = [row for row in rows if row.state not in unsent and not row.is_copy]
    channels = {row.channel for row in sent if row.issue_id == issue_id}
    is_further = again and bool(channels)
    subject = msg(
        "%(subject)s (%(reference)s)",
        subject=multilingual_message(record["subject"]),
        reference=issue.reference,
    )
    if issue.supplements:
        subject = msg("Supplement: %(subject)s", subject=subject)
    if is_further:
        subject = msg("Further to our letter: %(subject)s", subject=subject)
    addresses = load_earlier_addresses(session, issue)
    # An upload records no edition, and may have been a public filing.
    was_uploaded = is_further and DeliveryChannel.web_form in channels
    is_public = (addresses.is_public_case or was_uploaded) and not addresses.confidential
    default = EditionKind.public if is_public else EditionKind.addressee
    limit = get_attachment_limit(uses_graph=settings.uses_graph)
    build_email = partial(
        build_edition_email,
        session,
        act,
        issue,
        size_limit=limit,
        is_sent=bool(channels),
        is_further=is_further,
    )
    return EmailDraft(
        issue=issue,
        language=language,
        subject=headers.shorten_subject(subject.render(language)),
        main=build_email(edition or default, is_copy=False),
        copy=build_email(EditionKind.public, is_copy=True),
        addresses=addresses,
        is_restricted=edition is None and addresses.is_public_case and not is_public,
        earlier=tuple(build_delivery_view(act, row) for row in rows if row.issue_id == issue_id),
        is_rehearsal=record["rehearsal"] or settings.rehearsal,
        has_mail_server=settings.mail != "inbox",
        sent_issue_ids=frozenset(row.issue_id for row in sent),
        is_further=is_further,
    )


def _get_repeatable_states(*, has_mail_server: bool) -> set[DeliveryState]:
    return {DeliveryState.failed, *([DeliveryState.test_inbox] if has_mail_server else [])}


def find_printed_address(draft: EmailDraft) -> str:
    """Return the email address in the letter's head, for a first email. It is a guess for staff to check."""
    sections = get_own_sections(draft.issue.editions[0].projection, draft.language)
    address = "" if draft.earlier else find_delivery_email(sections)
    return "" if address_key(address) in draft.addresses.copies else address


def propose_email(draft: EmailDraft) -> dict[str, Any]:
    """Return the defaults for the fields of `LetterEmail`, except ``edition``.

    Every enclosure is attached, even if it does not fit, so that none is left out unnoticed.
    After a failure, start from that email, so that only the address needs correcting. A further email goes
    to the addresses that already have the letter, with only those of its enclosures that were not emailed.
    """
    unsent = [
        one
        for one in (*list_failures(draft.earlier), *draft.unknown_outcomes)
        if one.subject and (one.is_further or not draft.is_further)
    ]
    again = draft.is_further or any(one.is_further for one in unsent)
    to = [one.to_text for one in unsent if not one.is_copy] if unsent else draft.addresses.to
    cc = [one.to_text for one in unsent if one.is_copy] if unsent else draft.addresses.cc
    # The recipient edition's note may name companies that the public edition omits.
    notes = {(one.is_copy, one.is_public_edition): one.cover_note for one in unsent}
    digests = {file.digest for one in unsent for file in one.exhibit_files}
    emailed = {
        file.digest
        for one in draft.earlier
        if again and not (one.is_copy or one.failed_at)
        for file in one.exhibit_files
    }
    enclosures = {
        file.exhibit.sha256
        for file in draft.main.exhibit_pdfs
        if file.is_printed and file.exhibit.is_enclosure
    }
    return {
        "to": [address for address in to if again or not was_sent(draft, address)],
        "cc": [address for address in cc if again or not was_sent(draft, address)],
        "subject": unsent[0].subject if unsent else draft.subject,
        "note": notes.get((False, draft.main.edition is EditionKind.public), draft.main.note),
        "copy_note": notes.get((True, True), draft.copy.note),
        "exhibits": [
            file.exhibit.number
            for file in draft.main.exhibit_pdfs
            if file.exhibit.sha256 in (digests if unsent else enclosures - emailed)
        ],
    }


def was_sent(draft: EmailDraft, address: str, *, is_reviewed: bool = True) -> bool:
    repeatable = _get_repeatable_states(has_mail_server=draft.has_mail_server)
    return address_key(address) in {
        address_key(delivery.to_text)
        for delivery in draft.earlier
        if delivery.subject
        and delivery.state not in repeatable
        and not (is_reviewed and delivery.is_outcome_unknown)
    }
