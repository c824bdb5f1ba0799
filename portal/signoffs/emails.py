"""Queue emails about rounds in the transactional outbox."""

from collections.abc import Iterable, Mapping
from typing import Any

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.permissions import Role
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import get_people_by_email
from portal.members.company_emails import CompanyEmail, email_company
from portal.members.dto import Recipient, SeatView
from portal.members.people.appointments import is_former_signer
from portal.members.registry.service import get_association, load_member
from portal.members.seats.service import list_active_seats, list_staff_to_notify
from portal.notifications import outbox
from portal.signoffs.dto import RoundView
from portal.signoffs.receipts.document import format_evidence_time
from portal.signoffs.requests.privacy import list_requested_people
from portal.signoffs.requests.recipients import (
    CONTACT_ID,
    RequestedSigner,
    list_draft_readers,
    list_round_recipients,
)
from portal.signoffs.rounds.frame import list_issuer_ids

_Reader = SeatView | Recipient


def notify_members(
    session: Session,
    actor: Actor,
    *,
    template: str,
    round_: RoundView,
    member_ids: Iterable[str],
    context: Mapping[str, Any] | None = None,
    roles: tuple[Role, ...] = (),
    event_key: str = "",
    only_to: str = "",
) -> None:
    """Queue an email to each user and requested signer of these members, limited to any *roles* or *only_to*.

    Emails are deduplicated per round, template and seat. Use *event_key* to distinguish repeated events.
    """
    recipients = list_round_recipients(session, round_.id, member_ids, *roles, with_copies=not roles)
    shared, issuer_ids = build_round_context(round_), list_issuer_ids(round_.frame)
    emails = [
        CompanyEmail(
            f"{template}:{round_.id}:{event_key}{seat.id}",
            seat,
            {**shared, "is_issuer": member_id in issuer_ids, **(context or {})},
        )
        for member_id, seats in recipients.items()
        for seat in seats
        if not only_to or address_key(seat.email) == address_key(only_to)
    ]
    email_company(session, actor, template, emails)


def list_company_recipients(
    session: Session,
    round_id: str,
    member_id: str,
    roles: tuple[Role, ...] = (),
    *,
    copy_contact: bool = True,
) -> list[Recipient]:
    """Return a member's current signer and its users, limited to *roles*, and its contact.

    Without *copy_contact*, the contact address is only a last resort. It is never used if it was ever sent a
    request for the member, because that person may have been replaced, or if it is a former signer's.
    """
    recipients = list(list_round_recipients(session, round_id, [member_id], *roles).get(member_id, ()))
    member = load_member(session, member_id)
    known = {address_key(person.email) for person in list_requested_people(session, [member_id])}
    known |= {address_key(recipient.email) for recipient in recipients}
    if (
        (copy_contact or not recipients)
        and member.contact_email
        and address_key(member.contact_email) not in known
        and not is_former_signer(session, member_id, member.contact_email)
    ):
        language = get_association(session).language
        recipients.append(RequestedSigner(CONTACT_ID, member.contact_email, language, "", member.names))
    return recipients


def notify_company(
    session: Session,
    actor: Actor,
    *,
    template: str,
    round_: RoundView,
    member_id: str,
    event_key: str,
    context: Mapping[str, Any],
    roles: tuple[Role, ...] = (),
    copy_contact: bool = True,
) -> bool:
    """Email the people of `list_company_recipients`. Return False if there is nobody."""
    recipients = list_company_recipients(session, round_.id, member_id, roles, copy_contact=copy_contact)
    for recipient in recipients:
        values = {**context, "is_contact": recipient.id == CONTACT_ID}
        _queue(session, actor, f"{template}:{event_key}:{recipient.id}", recipient, round_, values)
    return bool(recipients)


def notify_staff(
    session: Session,
    actor: Actor,
    *,
    template: str,
    round_: RoundView,
    roles: tuple[Role, ...],
    event_key: str = "",
    context: Mapping[str, Any] | None = None,
    with_actor: bool = True,
) -> None:
    """Queue an email to `list_staff_to_notify` for *roles*. *event_key* distinguishes repeated events."""
    for seat in list_staff_to_notify(session, *roles):
        if with_actor or seat.person_id != actor.person_id:
            _queue(
                session, actor, f"{template}:{round_.id}:{event_key}:{seat.id}", seat, round_, context or {}
            )


def cancel_countersign_requests(session: Session, actor: Actor, round_: RoundView) -> None:
    """Cancel the requests to countersign that have not been sent yet."""
    for seat in list_active_seats(session, None, Role.officer):
        key = f"signoffs/countersign:{round_.id}:{round_.reopenings or ''}:{seat.id}"
        outbox.cancel_message(session, actor, key=key)


def notify_draft_discarded(
    session: Session, actor: Actor, letter_id: str, subject: Mapping[str, str]
) -> None:
    """Tell each person who was asked to comment on a draft, or to list works for it, once."""
    context = {
        "association_names": dict(get_association(session).names),
        "subject": dict(subject),
        "letter_id": letter_id,
    }
    emails = (
        CompanyEmail(f"signoffs/discarded:{letter_id}:{reader.id}", reader, context, secret={})
        for reader in list_draft_readers(session, letter_id)
    )
    email_company(session, actor, "signoffs/discarded", emails)


def notify_answer_prepared(
    session: Session, actor: Actor, *, round_: RoundView, prepared_id: str, seats: Iterable[_Reader]
) -> None:
    """Notify signatories that an answer has been prepared for them."""
    for seat in seats:
        key = f"signoffs/prepared:{prepared_id}:{seat.id}"
        _queue(session, actor, key, seat, round_, {"person": actor.person_name})


def queue_reminder_emails(
    session: Session,
    actor: Actor,
    *,
    round_: RoundView,
    number: int,
    seats: Iterable[SeatView],
    message: str = "",
    is_outdated: bool = False,
    has_unsigned_list: bool = False,
) -> None:
    """Queue a member's *number*-th reminder to these users."""
    for seat in seats:
        key = f"signoffs/reminder:{round_.id}:{number}:{seat.id}"
        context = {
            "signs": Role.signatory in seat.roles,
            "message": message,
            "is_outdated": is_outdated,
            "has_unsigned_list": has_unsigned_list,
        }
        _queue(session, actor, key, seat, round_, context)


def queue_receipt_emails(
    session: Session,
    actor: Actor,
    *,
    round_: RoundView,
    signoff_id: str,
    context: Mapping[str, Any],
    is_renamed: bool = False,
) -> None:
    """Queue the receipt to every user of the acting member, and to the person who was asked to sign.

    If the actor corrected their name (*is_renamed*), their own copy addresses them under the new one.
    """
    if actor.member_id is None:
        return
    for seat in list_round_recipients(session, round_.id, [actor.member_id]).get(actor.member_id, ()):
        people = get_people_by_email(session, [seat.email]).values() if is_renamed else ()
        is_own = any(person.id == actor.person_id for person in people)
        values = {**context, "reader": actor.person_name, "is_own": True} if is_own else context
        _queue(session, actor, f"signoffs/receipt:{signoff_id}:{seat.id}", seat, round_, values)


def build_link_secret(session: Session, actor: Actor, recipient: _Reader) -> dict[str, str] | None:
    """Return the ``secret`` that gives a requested signer a new personal link, or None for other readers."""
    return build_link_secrets(session, actor, [recipient]).get(recipient.id)


def build_link_secrets(
    session: Session, actor: Actor, readers: Iterable[_Reader]
) -> dict[str, dict[str, str]]:
    """Return `build_link_secret` for each requested signer among the readers, by id, in one statement."""
    signers = [reader for reader in readers if isinstance(reader, RequestedSigner)]
    return RequestedSigner.create_secrets(session, actor, signers)


def _queue(
    session: Session, actor: Actor, key: str, reader: _Reader, round_: RoundView, context: Mapping[str, Any]
) -> None:
    """Queue one email about a round. *key* starts with the name of the template and a colon."""
    email = CompanyEmail(key, reader, {**build_round_context(round_), **context})
    email_company(session, actor, key.partition(":")[0], [email])


def build_round_context(round_: RoundView) -> dict[str, Any]:
    """Return the template context of every email about a round: sender, letter, addressees and deadline."""
    return {
        "association_names": dict(round_.frame["association"]["names"]),
        "subject": dict(round_.subject),
        "addressees": [round_.recipient_names],
        "round_id": round_.id,
        "campaign_id": round_.campaign_id,
        "letter_id": round_.letter_id,
        "revision": round_.revision_number,
        "revision_digest": round_.revision_digest,
        "deadline": format_evidence_time(round_.deadline),
        "is_paused": round_.is_paused,
        "original": round_.frame.get("supplements"),
    }
