"""What the sign-in with a company's account asks of seats and invitations (`identity.arriving.Registry`)."""

from __future__ import annotations

from collections.abc import Mapping

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import PortalError
from portal.identity import service as identity
from portal.members.invitations.service import answerable, take_seat
from portal.members.seats.service import seats_of


class Doors:
    """The registry of this installation."""

    def seats(self, session: Session, person_id: str) -> Mapping[str | None, str]:
        """The person's live seats: their ids by member (None: the association)."""
        return {seat.member_id: seat.id for seat in seats_of(session, person_id)}

    def invited(self, session: Session, act: Actor, token_hash: str) -> identity.Invited | None:
        """The invitation of this link, if it can be accepted now."""
        try:
            row = answerable(session, act, token_hash)
        except PortalError:
            return None
        return identity.Invited(row.member_id, row.email, row.name)

    def accept(self, session: Session, act: Actor, token_hash: str) -> str:
        """Accept it for the act's person; the id of the seat."""
        return take_seat(session, act, answerable(session, act, token_hash)).id
