"""Email staff and those who were asked to sign when a letter is published, held back or withdrawn."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sqlalchemy.orm import Session

from portal.campaigns.short_names import load_short_names
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.core.letter.addressee import ShortNames
from portal.core.permissions import Role
from portal.drafting.recipient_names import name_recipients
from portal.identity.people.email_addresses import address_key
from portal.letters.models import Issue
from portal.letters.record.supporters import list_all_named
from portal.members.company_emails import CompanyEmail, email_company
from portal.members.dto import Recipient
from portal.members.registry.service import include_merge_targets
from portal.members.seats.service import list_active_seats
from portal.signoffs import tally
from portal.signoffs.emails import notify_staff
from portal.signoffs.requests.recipients import RequestedSigner, list_round_recipients
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.service import get_round_unchecked


def iter_recipients(session: Session, round_id: str) -> Iterator[tuple[str | None, Recipient]]:
    """Yield everyone who is emailed about a round's letter, with their member's id or None for staff."""
    for seat in list_active_seats(session, None):
        yield None, Recipient(seat.id, seat.email, seat.language, seat.person_name, {})
    roll = include_merge_targets(session, (line.member_id for line in get_roll(session, round_id)))
    supporter_ids = [line.member_id for line in get_roll(session, round_id, supporters=True)]
    history = tally.list_signoff_history(session, round_id) if supporter_ids else ()
    approves = {signoff.member_id: signoff.approves for signoff in history if not signoff.is_after_numbering}
    # A supporter without an answer signed an earlier text, and was asked to sign again.
    supporter_ids = [member_id for member_id in supporter_ids if approves.get(member_id, True)]
    by_member = list_round_recipients(session, round_id, [*roll, *supporter_ids], with_copies=True)
    for member_id, recipients in by_member.items():
        for recipient in recipients:
            yield member_id, recipient


def build_letter_context(issue: Issue, chosen: ShortNames, recipient: Recipient) -> dict[str, Any]:
    """Return the template context that all emails about an issued letter share."""
    return {
        "reference": issue.reference,
        "issue_id": issue.id,
        "subject": issue.record["subject"],
        "addressees": [name_recipients(issue.record["addressee"], chosen)],
        "member": dict(recipient.member_names),
        "reader": recipient.person_name,
        "by_link": isinstance(recipient, RequestedSigner),
    }


def notify_status_change(
    session: Session, actor: Actor, issue: Issue, supplement_round_ids: Sequence[str] = ()
) -> None:
    """Queue one email per recipient, announcing the letter's publication or, if it has ended, withdrawal.

    *supplement_round_ids*, oldest first, adds the recipients of the letter's supplements. Someone who was
    asked more than once for the same company gets the link to the latest round. A company that withdrew is
    not told of the publication.
    """
    template = "letters/published" if issue.ended_at is None else "letters/withdrawn"
    round_ids = (issue.round_id, *supplement_round_ids)
    withdrawn_ids = {round_id: _list_withdrawn_ids(session, round_id) for round_id in round_ids}
    recipients = {
        (member_id, address_key(recipient.email)): (recipient, round_id)
        for round_id in round_ids
        for member_id, recipient in iter_recipients(session, round_id)
        if issue.ended_at or member_id not in withdrawn_ids[round_id]
    }
    chosen = load_short_names(session, issue.campaign_id)
    emails = (
        CompanyEmail(
            f"{template}:{issue.id}:{recipient.id}",
            recipient,
            {
                **build_letter_context(issue, chosen, recipient),
                "reason": issue.end_reason,
                "successor": issue.successor,
                "original": issue.record.get("supplements", {}).get("reference"),
                "has_supplement": round_id != issue.round_id,
                "page": f"/rounds/{round_id}/sign" if member_id else f"/issues/{issue.id}",
            },
        )
        for (member_id, _), (recipient, round_id) in recipients.items()
    )
    email_company(session, actor, template, emails)


def _list_withdrawn_ids(session: Session, round_id: str) -> set[str]:
    latest = {signoff.member_id: signoff for signoff in tally.list_signoff_history(session, round_id)}
    return {member_id for member_id, signoff in latest.items() if signoff.decision == "withdraw"}


def notify_name_withheld(
    session: Session, actor: Actor, issue: Issue, member_id: str, *, was_scheduled: bool, is_elsewhere: bool
) -> None:
    """Tell the case managers that a company withheld its name. An unpublished letter now waits for them."""
    names = next(entry["names"] for entry in list_all_named(issue.record) if entry["member"] == member_id)
    context = {
        "who": dict(names),
        "reference": issue.reference,
        "was_scheduled": was_scheduled,
        "is_elsewhere": is_elsewhere,
        "is_published": issue.published_at is not None,
    }
    notify_managers(session, actor, issue, template="letters/name_removed", context=context)


def notify_managers(
    session: Session, actor: Actor, issue: Issue, *, template: str, context: Mapping[str, Any]
) -> None:
    """Queue an email about an issued letter to each case manager."""
    notify_staff(
        session,
        actor,
        template=template,
        round_=get_round_unchecked(session, issue.round_id),
        roles=(Role.case_manager,),
        event_key=new_id(),
        context=context,
    )
