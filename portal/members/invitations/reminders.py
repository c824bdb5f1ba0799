"""What is done about invitations that nobody answers: reminders, and another address. Use cases."""

from __future__ import annotations

from datetime import datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, about_typed, step_up_binding
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission, Role
from portal.core.state_machine import transition
from portal.identity.people.email_addresses import address_key
from portal.members.dto import InvitationView
from portal.members.invitations.dto import message_key, views_of
from portal.members.invitations.schedule import next_reminder, schedule
from portal.members.invitations.service import called, managed, offer, remind, require_reading
from portal.members.models import INVITATION_MOVES, Association, Invitation, InvitationState
from portal.notifications import outbox

ADDRESS: Final = "address"
"""What the proof for another address is bound to, beside the invitation and that address."""
BATCH = 200
"""Reminders that one call sends at most: the worker has other work too."""


# --- reminders ------------------------------------------------------------------------------------


def due_reminders(session: Session, act: Actor) -> tuple[str, ...]:
    """Ids of the invitations to remind of now: open, not expired, the last mail sent, the day come."""
    association = session.get(Association, 1)
    days = schedule(association.settings if association else {})
    query = sa.select(Invitation).where(
        Invitation.state == InvitationState.pending,
        Invitation.remind.is_(True),
        Invitation.expires_at > act.at,
    )
    rows = [row for row in session.scalars(query.order_by(Invitation.id)) if _is_due(row, days, act.at)]
    keys = {row.id: message_key(row.id, row.sendings) for row in rows}
    # Where the last mail came back, or has not gone out yet, another one would do no better.
    sent = outbox.outcomes(session, keys=keys.values())
    return tuple(id_ for id_, key in keys.items() if key in sent and sent[key].state == "sent")


def _is_due(row: Invitation, days: tuple[int, ...], at: datetime) -> bool:
    due = next_reminder(days, sent_at=row.sent_at, reminded_at=row.reminded_at, expires_at=row.expires_at)
    return due is not None and due <= at


def send_reminder(session: Session, act: Actor, *, invitation_id: str) -> bool:
    """Remind once, if it is still due: of two workers that found it at once, one does. A system act."""
    if Role.system not in act.roles:
        raise NotFound
    row = db.lock(session, Invitation, invitation_id)
    association = session.get(Association, 1)
    days = schedule(association.settings if association else {})
    waiting = row.state is InvitationState.pending and row.remind and act.at < row.expires_at
    if not waiting or not _is_due(row, days, act.at):
        return False
    remind(session, act, row)
    return True


def remind_due(act: Actor) -> int:
    """Send the reminders that are due, each in a transaction of its own; how many."""
    due = db.read(due_reminders, act)[:BATCH]
    return sum(db.run(send_reminder, act, invitation_id=one) for one in due)


def set_reminders(session: Session, act: Actor, *, invitation_id: str, remind: bool) -> InvitationView:
    """Switch the reminders of one invitation on or off."""
    row = managed(session, act, Permission.invitation_follow, invitation_id)
    if row.state is not InvitationState.pending:
        raise Conflict(msg("This invitation has been answered or withdrawn."))
    if row.remind != remind:
        row.remind = remind
        session.flush()
        log.append(session, act, "members:invitation:changed", row.id, {"remind": remind})
    return views_of(session, [row])[0]


# --- another address ------------------------------------------------------------------------------


def correct_address(
    session: Session, act: Actor, *, invitation_id: str, email: str, name: str | None = None
) -> InvitationView:
    """Withdraw an open invitation and send it to another address; the old one stays in the history.

    What the association vouched for goes along only if the association itself corrects: else a manager
    could have an authority that staff vouched for sent to a mailbox of their own. Needs a proof for this
    invitation and address.
    """
    about = about_typed(step_up_binding(ADDRESS, invitation_id), [email])
    row = managed(session, act, Permission.invitation_send, invitation_id, about)
    if address_key(email) == row.email_key:
        raise ValidationError(
            [FieldError("email", msg("The invitation went to this address; give another one."))]
        )
    row.state = transition(INVITATION_MOVES, row.state, InvitationState.revoked, called(row))
    session.flush()
    outbox.withdraw(session, act, key=message_key(row.id, row.sendings))
    log.append(session, act, "members:invitation:revoked", row.id, {})
    return offer(
        session,
        act,
        email=email,
        name=row.name if name is None else name,
        roles=[Role(role) for role in row.roles],
        member_id=row.member_id,
        language=row.language,
        title=row.title,
        authority=row.authority,
        by_staff=row.by_staff and act.is_staff,
        follows=row,
        instead_of=row.instead_of,
    )


def get_invitation(session: Session, act: Actor, *, invitation_id: str) -> tuple[InvitationView, ...]:
    """An invitation that the act may see, followed by those that it took up, the newest first."""
    member_id = session.execute(sa.select(Invitation.member_id).where(Invitation.id == invitation_id)).first()
    if member_id is None:
        raise NotFound
    require_reading(act, member_id[0])
    rows: list[Invitation] = []
    next_id: str | None = invitation_id
    while next_id is not None and (row := session.get(Invitation, next_id)) is not None:
        rows.append(row)
        next_id = row.follows_id
    return views_of(session, rows)
