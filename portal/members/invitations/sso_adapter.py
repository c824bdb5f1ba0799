"""Give single sign-on access to seats and invitations."""

from __future__ import annotations

from collections.abc import Mapping

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import PortalError
from portal.identity import service as identity
from portal.members.invitations.dto import find_account
from portal.members.invitations.service import grant_invited_seat, lock_open_invitation
from portal.members.seats.service import list_person_seats


class SsoRegistryAdapter:
    """The member registry's implementation of `identity.SsoRegistry`."""

    def seats(self, session: Session, person_id: str) -> Mapping[str | None, str]:
        """Return the person's active seat IDs by member ID (None for the association)."""
        return {seat.member_id: seat.id for seat in list_person_seats(session, person_id)}

    def invited(self, session: Session, act: Actor, token_hash: str) -> identity.SsoInvitation | None:
        """Return the invitation with this token hash, if it can currently be accepted."""
        try:
            row = lock_open_invitation(session, act, token_hash)
        except PortalError:
            return None
        return identity.SsoInvitation(
            row.member_id, row.email, row.name, find_account(session, row.email) is not None
        )

    def accept(self, session: Session, act: Actor, token_hash: str) -> str:
        """Accept the invitation for the actor and return the seat ID."""
        return grant_invited_seat(session, act, lock_open_invitation(session, act, token_hash)).id
