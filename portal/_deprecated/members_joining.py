"""Find who proposed a company's name, and who has joined. Signing and drafts no longer need either."""

from __future__ import annotations

from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.members.dto import MemberView
from portal.members.models import Invitation, Member
from portal.members.registry.service import member_view


def find_proposer(session: Session, member_id: str, proposed_at: datetime) -> str | None:
    """Return the email address that proposed a name at that time, unless the contact has changed since."""
    return session.scalar(sa.select(Member.contact_email).filter_by(id=member_id, joined_at=proposed_at))


def list_joined_members(session: Session, since: datetime) -> list[tuple[MemberView, str]]:
    """Return each member whose contact has joined *since*, with the name invited. No access check."""
    is_accepted = (Invitation.member_id == Member.id) & (Invitation.answered_at == Member.joined_at)
    query = sa.select(Member, Invitation.name).join(Invitation, is_accepted).where(Member.joined_at >= since)
    return [(member_view(row), name) for row, name in session.execute(query)]
