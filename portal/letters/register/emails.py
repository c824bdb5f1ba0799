"""Email staff, supporters and everyone who was asked to sign when a letter is published or withdrawn."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.identity.people.email_addresses import address_key
from portal.letters.models import Issue
from portal.members import service as members
from portal.notifications import outbox
from portal.signoffs import tally
from portal.signoffs.emails import build_link_secrets
from portal.signoffs.requests.recipients import RequestedSigner, list_round_recipients
from portal.signoffs.rounds.queries import get_roll


def iter_recipients(session: Session, round_id: str) -> Iterator[tuple[str | None, members.Recipient]]:
    """Yield everyone who is emailed about a round's letter, with their member's id or None for staff."""
    for seat in members.list_active_seats(session, None):
        yield None, members.Recipient(seat.id, seat.email, seat.language, seat.person_name, {})
    roll = members.include_merge_targets(session, (line.member_id for line in get_roll(session, round_id)))
    supporter_ids = [line.member_id for line in get_roll(session, round_id, supporters=True)]
    history = tally.list_signoff_history(session, round_id) if supporter_ids else ()
    approves = {signoff.member_id: signoff.approves for signoff in history if not signoff.is_after_numbering}
    # A supporter without an answer signed an earlier text, and was asked to sign again.
    supporter_ids = [member_id for member_id in supporter_ids if approves.get(member_id, True)]
    for member_id, recipients in list_round_recipients(session, round_id, [*roll, *supporter_ids]).items():
        for recipient in recipients:
            yield member_id, recipient


def build_letter_context(issue: Issue, recipient: members.Recipient) -> dict[str, Any]:
    """Return the template context that all emails about an issued letter share."""
    addressee = issue.record["addressee"]
    return {
        "reference": issue.reference,
        "issue_id": issue.id,
        "subject": issue.record["subject"],
        "addressees": [addressee["names"], *addressee.get("recipients", ())],
        "member": dict(recipient.member_names),
        "reader": recipient.person_name,
        "by_link": isinstance(recipient, RequestedSigner),
    }


def notify_status_change(
    session: Session, act: Actor, issue: Issue, supplement_round_ids: Sequence[str] = ()
) -> None:
    """Queue one email per recipient, announcing the letter's publication or, if it has ended, withdrawal.

    *supplement_round_ids*, oldest first, adds the recipients of the letter's supplements. Someone who was
    asked more than once for the same company gets the link to the latest round.
    """
    template = "letters/published" if issue.ended_at is None else "letters/withdrawn"
    recipients = {
        (member_id, address_key(recipient.email)): (recipient, round_id)
        for round_id in (issue.round_id, *supplement_round_ids)
        for member_id, recipient in iter_recipients(session, round_id)
    }
    secrets = build_link_secrets(session, act, (recipient for recipient, _ in recipients.values()))
    messages = [
        outbox.build_message(
            act,
            key=f"{template}:{issue.id}:{recipient.id}",
            to=recipient.email,
            language=recipient.language,
            template=template,
            context={
                **build_letter_context(issue, recipient),
                "reason": issue.end_reason,
                "successor": issue.successor,
                "has_supplement": round_id != issue.round_id,
                "page": f"/rounds/{round_id}/sign" if member_id else f"/issues/{issue.id}",
            },
            secret=secrets.get(recipient.id),
        )
        for (member_id, _), (recipient, round_id) in recipients.items()
    ]
    outbox.enqueue_messages(session, messages)
