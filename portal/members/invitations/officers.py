"""Find the people who have been invited to countersign. The caller checks access."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.permissions import Role
from portal.identity.people.email_addresses import address_key
from portal.members.dto import InvitationView
from portal.members.invitations.dto import build_invitation_views
from portal.members.models import Invitation, InvitationState


def list_invited_officers(session: Session) -> tuple[InvitationView, ...]:
    """Return each address's last unanswered invitation, even if expired, to become a verified officer."""
    query = sa.select(Invitation).filter_by(member_id=None, state=InvitationState.pending, by_staff=True)
    rows = session.scalars(query.order_by(Invitation.expires_at))
    return build_invitation_views(
        session, {row.email_key: row for row in rows if Role.officer in row.roles}.values()
    )


def has_accepted_as_officer(session: Session, email: str) -> bool:
    """Return True if an officer's invitation to the address was accepted, which proves the address."""
    query = sa.select(Invitation.roles).filter_by(
        member_id=None, email_key=address_key(email), state=InvitationState.accepted
    )
    return any(Role.officer in roles for roles in session.scalars(query).all())
