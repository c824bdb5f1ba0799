"""Email staff's own message to a case's signatories, and record it in the chronology.

The email has no personal link, so it is safe to forward. Only the outbox stores the addresses, so erasure
and the retention period for emails cover them.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.declines import list_declined_members
from portal.campaigns.participation import list_departed_ids
from portal.campaigns.secrets import MEMBERS, PUBLIC
from portal.campaigns.sharing import require_shareable
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import Conflict, ValidationError
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.correspondence.models import CaseNote
from portal.correspondence.signatories import map_signatures
from portal.correspondence.validators import validate_optional_text
from portal.drafting.service import list_active_letter_ids
from portal.letters.register.case_names import list_sealed_ids
from portal.letters.register.queries import get_issue_row
from portal.members.company_emails import CompanyEmail, email_company
from portal.members.member_merge import map_merged_ids
from portal.members.registry.membership import list_former_ids
from portal.notifications import outbox
from portal.signoffs import tally
from portal.signoffs.dto import RoundView
from portal.signoffs.requests.recipients import list_case_recipients
from portal.signoffs.rounds.outstanding import list_signed_ids, list_unanswered_ids
from portal.signoffs.rounds.queries import list_letter_rounds
from portal.signoffs.rounds.reminders import list_supporters_to_remind

TEMPLATE: Final = "correspondence/message"
LOG_KIND: Final = "correspondence:message:queued"


@dataclass(frozen=True)
class SignatoryMessage:
    """The text by language, and who gets it besides the members that have signed."""

    texts: Mapping[str, str]
    to_unanswered: bool = False
    to_supporters: bool = False


@dataclass(frozen=True)
class _Mailing:
    """The emails that a message would queue, their shared context, and the number of companies they reach.

    Other companies are ``unreachable``, or were ``already_sent`` the same text today.
    """

    emails: list[CompanyEmail]
    context: Mapping[str, Any]
    companies: int
    unreachable: int
    already_sent: int
    is_signing_open: bool


def preview_message(session: Session, act: Actor, *, campaign_id: str, message: SignatoryMessage) -> _Mailing:
    """Return what `send_message` would queue. May raise `NotFound`, or `ValidationError` for a long text."""
    require_permission(act, Permission.round_remind)
    campaign = campaigns.get_campaign(session, act, campaign_id)
    texts = {
        language: text
        for language, typed in message.texts.items()
        if (text := validate_optional_text(f"message_{language}", typed))
    }
    rounds = [
        view
        for letter_id in list_active_letter_ids(session, campaign_id)
        for view in list_letter_rounds(session, letter_id)[:1]
        if view.leads_to_letter
    ]
    company_ids = _select_companies(session, campaign_id, rounds, message, act.at)
    readers = list_case_recipients(session, campaign_id, company_ids)
    context = {"campaign_id": campaign_id, "title": dict(campaign.title), "texts": texts}
    event = digest_of([campaign_id, texts, act.at.date().isoformat()])[-32:]
    emails = [
        (company_id, CompanyEmail(f"{TEMPLATE}:{event}:{reader.id}", reader, context, secret={}))
        for company_id, people in readers.items()
        for reader in people
    ]
    sent = outbox.get_message_statuses(session, keys=(email.key for _, email in emails))
    unsent = [(company_id, email) for company_id, email in emails if email.key not in sent]
    count = len({company_id for company_id, _ in unsent})
    return _Mailing(
        emails=[email for _, email in unsent],
        context=context,
        companies=count,
        unreachable=len(company_ids) - len(readers),
        already_sent=len(readers) - count,
        is_signing_open=any(view.accepts_answers(act.at) for view in rounds),
    )


def _select_companies(
    session: Session, campaign_id: str, rounds: list[RoundView], message: SignatoryMessage, at: datetime
) -> set[str]:
    """Return the current IDs of the companies that get the message."""
    signatures = dict(map_signatures(session, campaign_id))
    if message.to_supporters:
        signatures |= map_signatures(session, campaign_id, supporters=True)
    ids = {key for key, remains in signatures.items() if remains}
    sealed_ids = {get_issue_row(session, key).round_id for key in list_sealed_ids(session, campaign_id)}
    for view in (view for view in rounds if view.id not in sealed_ids):
        signed = set(list_signed_ids(session, view.id, at))
        if message.to_supporters:
            signed.update(one.member_id for one in tally.list_supporter_signoffs(session, view.id, at))
        ids |= signed.difference(one.member_id for one in tally.list_late_withdrawals(session, view.id))
        if message.to_unanswered and view.accepts_answers(at):
            unanswered = set(list_unanswered_ids(session, view.id, at))
            if message.to_supporters:
                unanswered |= list_supporters_to_remind(session, view, at)
            ids |= unanswered - signatures.keys()  # One that withdrew after issue may be asked again.
    merged = map_merged_ids(session)
    return {merged.get(key, key) for key in ids}.difference(
        list_declined_members(session, campaign_id),
        list_departed_ids(session, campaign_id),
        list_former_ids(session),
    )


def send_message(session: Session, act: Actor, *, campaign_id: str, message: SignatoryMessage) -> int:
    """Queue one email per reader, and return the number of companies.

    Nobody gets the same text twice on one day (UTC). Raise `Conflict` if that leaves no reader,
    `ValidationError` without a text, and the errors of `require_shareable` if it may mention a secret.
    """
    require_permission(act, Permission.round_remind)
    campaigns.lock_campaign(session, campaign_id)
    require_text(message)
    mailing = preview_message(session, act, campaign_id=campaign_id, message=message)
    texts = mailing.context["texts"]
    if not mailing.emails:
        raise Conflict(msg("Nothing was sent, because there is nobody left to email."))
    fields = {f"message_{language}": text for language, text in texts.items()}
    require_shareable(session, act, campaign_id, PUBLIC if message.to_supporters else MEMBERS, fields)
    email_company(session, act, TEMPLATE, mailing.emails)
    note = CaseNote(id=new_id(), campaign_id=campaign_id, at=act.at, text="\n\n".join(texts.values()))
    session.add(note)
    log.append(session, act, LOG_KIND, note.id, {"campaign": campaign_id, "companies": mailing.companies})
    return mailing.companies


def require_text(message: SignatoryMessage) -> None:
    """Raise `ValidationError` unless the message has a text in some language."""
    if not any(text.strip() for text in message.texts.values()):
        raise ValidationError([], msg("Enter a message."))


def describe_count(companies: int) -> LazyMessage:
    """Return the confirmation of a message, which also heads its record."""
    return msg_plural("Message sent to %(n)s company.", "Message sent to %(n)s companies.", companies)
