"""Whom this room writes to, and with what. Messages go with the transaction (outbox)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.permissions import Role
from portal.members import service as members
from portal.notifications import outbox
from portal.signoffs.dto import RoundView
from portal.signoffs.receipts.document import instant


def to_members(
    session: Session,
    act: Actor,
    *,
    template: str,
    round_: RoundView,
    member_ids: Iterable[str],
    context: Mapping[str, Any] | None = None,
    roles: tuple[Role, ...] = (),
    about: str = "",
) -> None:
    """One message to each person with a seat (of these roles) at these members.

    Once a round and template; *about* keeps apart what happens several times.
    """
    for seats in members.live_seats_of(session, member_ids, *roles).values():
        for seat in seats:
            outbox.add(
                session,
                act,
                key=f"{template}:{round_.id}:{about}{seat.id}",
                to=seat.email,
                language=seat.language,
                template=template,
                context={**_to(seat, round_), **(context or {})},
            )


def to_staff(
    session: Session,
    act: Actor,
    *,
    template: str,
    round_: RoundView,
    roles: tuple[Role, ...],
    about: str = "",
    context: Mapping[str, Any] | None = None,
) -> None:
    """One message to each person of the association with one of *roles*; *about* keeps them apart."""
    for seat in members.live_seats(session, None, *roles):
        outbox.add(
            session,
            act,
            key=f"{template}:{round_.id}:{about}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template=template,
            context={**_to(seat, round_), **(context or {})},
        )


def prepared(
    session: Session, act: Actor, *, round_: RoundView, prepared_id: str, seats: Iterable[members.SeatView]
) -> None:
    """The signatories are told that an answer waits for one of them."""
    for seat in seats:
        outbox.add(
            session,
            act,
            key=f"signoffs/prepared:{prepared_id}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template="signoffs/prepared",
            context={**_to(seat, round_), "person": act.person_name},
        )


def reminder(
    session: Session, act: Actor, *, round_: RoundView, number: int, seats: Iterable[members.SeatView]
) -> None:
    """A reminder to these people of one member, its *number*-th."""
    for seat in seats:
        outbox.add(
            session,
            act,
            key=f"signoffs/reminder:{round_.id}:{number}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template="signoffs/reminder",
            context={**_to(seat, round_), "signs": Role.signatory in seat.roles},
        )


def receipt(
    session: Session, act: Actor, *, round_: RoundView, signoff_id: str, context: Mapping[str, Any]
) -> None:
    """The receipt to everybody with a seat at the acting member: the whole company is told."""
    if act.member_id is None:
        return
    for seat in members.recipients(session, act.member_id):
        outbox.add(
            session,
            act,
            key=f"signoffs/receipt:{signoff_id}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template="signoffs/receipt",
            context={**_to(seat, round_), **context},
        )


def _to(seat: members.SeatView | members.Recipient, round_: RoundView) -> dict[str, Any]:
    """To whom it is addressed, and what it is about."""
    return {**_context(round_), "reader": seat.person_name, "member": dict(seat.member_names or {})}


def _context(round_: RoundView) -> dict[str, Any]:
    return {
        "subject": dict(round_.subject),
        "round_id": round_.id,
        "campaign_id": round_.campaign_id,
        "letter_id": round_.letter_id,
        "revision": round_.revision_number,
        "revision_digest": round_.revision_digest,
        "deadline": instant(round_.deadline),
    }
