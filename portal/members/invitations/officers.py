"""Find and remind the people who have been invited to countersign. The caller checks access."""

from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.permissions import Role
from portal.identity.people.email_addresses import address_key
from portal.members.authority_rules import is_same_person_name
from portal.members.dto import InvitationView
from portal.members.invitations.dto import build_invitation_views
from portal.members.invitations.service import renew_invitation
from portal.members.models import Invitation, InvitationLink, InvitationState


def list_invited_officers(session: Session) -> tuple[InvitationView, ...]:
    """Return each address's last unanswered invitation, even if expired, to become a verified officer."""
    query = sa.select(Invitation).filter_by(member_id=None, state=InvitationState.pending, by_staff=True)
    rows = session.scalars(query.order_by(Invitation.expires_at))
    return build_invitation_views(
        session, {row.email_key: row for row in rows if Role.officer in row.roles}.values()
    )


def remind_invited_officers(
    session: Session, actor: Actor, sent_at: datetime, *, needed: int | None = None
) -> None:
    """Renew the invitations that were valid when a letter was sent, now that it is ready to countersign.

    An earlier one may have gone to a mistyped address, so only the newest *needed* count, and none that was
    followed by another in the same name.
    """
    sent = session.scalars(sa.select(Invitation).filter_by(member_id=None)).all()
    named = [row for row in sent if row.name and Role.officer in row.roles]
    latest = [
        invitation
        for invitation in list_invited_officers(session)
        if not any(row.id > invitation.id and is_same_person_name(row.name, invitation.name) for row in named)
    ]
    for invitation in sorted(latest, key=lambda one: one.id, reverse=True)[:needed]:
        row = db.lock_row(session, Invitation, invitation.id)
        if row.state is InvitationState.pending and sent_at < row.expires_at:
            renew_invitation(session, actor, row, is_awaited=True)


def has_proved_address(session: Session, email: str) -> bool:
    """Return True if the address accepted an invitation to be an officer or a company's user.

    One that a letter's link carried does not count: before 0.8, anyone who was forwarded it could accept.
    """
    query = (
        sa.select(Invitation.member_id, Invitation.roles)
        .filter_by(email_key=address_key(email), state=InvitationState.accepted)
        .where(Invitation.id.not_in(sa.select(InvitationLink.invitation_id)))
    )
    rows = session.execute(query).all()
    return any(roles if member_id else Role.officer in roles for member_id, roles in rows)
