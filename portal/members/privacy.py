"""What the registry forgets: invitations that are over, and the people behind erased accounts."""

from __future__ import annotations

from collections.abc import Collection
from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.identity.people.email_addresses import address_key
from portal.members.models import Authority, Invitation, Member, Seat


def _over(before: datetime) -> tuple[sa.ColumnElement[bool], ...]:
    followed = sa.select(Invitation.follows_id).where(Invitation.follows_id.is_not(None))
    return (
        sa.func.coalesce(Invitation.answered_at, Invitation.expires_at) < before,
        Invitation.id.not_in(followed),  # one that another takes up goes after that one
    )


def has_over(session: Session, *, before: datetime) -> bool:
    """Whether there is an invitation that was answered, or expired, *before*."""
    return session.scalar(sa.select(Invitation.id).where(*_over(before)).limit(1)) is not None


def forget_over(session: Session, *, before: datetime) -> int:
    """Delete such invitations; how many. That one was accepted is told by the seat, and by the log."""
    return len(session.scalars(sa.delete(Invitation).where(*_over(before)).returning(Invitation.id)).all())


def _invitations_to(session: Session, emails: Collection[str]) -> list[Invitation]:
    """Invitations to these addresses, or in which somebody named one."""
    to = Invitation.email_key.in_([address_key(one) for one in emails])
    named = sa.func.lower(Invitation.named_email).in_([one.lower() for one in emails])
    return list(session.scalars(sa.select(Invitation).where(sa.or_(to, named))))


def count_invitations(session: Session, emails: Collection[str]) -> int:
    """How many invitations know these addresses. For other rooms, which have checked that the act may."""
    return len(_invitations_to(session, emails))


def erase_person(
    session: Session, *, person_id: str, emails: Collection[str], name: str, instead: str, signed: bool
) -> None:
    """Take name and addresses of a person out of the registry; *name* and *instead* (an address) stand in.

    Of who has *signed*, title and authority stay: letters rest on them. For other rooms, which have checked
    that the act may. The person holds no seat any more.
    """
    keys, lower = {address_key(one) for one in emails}, {one.lower() for one in emails}
    for row in _invitations_to(session, emails):
        if row.email_key in keys:
            row.email, row.email_key, row.name = instead, instead, name
        if (row.named_email or "").lower() in lower:
            row.named_email, row.named_name = instead, name
    if not signed:
        _empty_seats(session, person_id, name)
    session.execute(
        sa.update(Member).where(sa.func.lower(Member.contact_email).in_(lower)).values(contact_email="")
    )
    session.flush()


def _empty_seats(session: Session, person_id: str, name: str) -> None:
    session.execute(sa.update(Seat).where(Seat.person_id == person_id).values(title={}))
    seats = sa.select(Seat.id).where(Seat.person_id == person_id)
    session.execute(
        sa.update(Authority)
        .where(Authority.seat_id.in_(seats), Authority.verified_name.is_not(None))
        .values(verified_name=name)
    )
