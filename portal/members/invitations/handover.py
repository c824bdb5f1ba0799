"""Handing a seat over: a colleague is invited with the same roles; when the colleague accepts, it ends.

Until then nothing changes. What was signed from the seat stays with the name of who signed; what is open
belongs to the company and goes on with whoever sits there next. An authority is nobody's to hand on: it is
claimed for the colleague and verified anew.
"""

from __future__ import annotations

from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, about_typed, step_up_binding
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission, Role
from portal.identity.people.email_addresses import address_key
from portal.members.dto import InvitationView
from portal.members.invitations.service import offer
from portal.members.models import Invitation, InvitationState
from portal.members.seats.service import managed, seat

HAND_OVER: Final = "hand over"
"""What the proof is bound to, beside the seat and the colleague's address."""


def hand_over(session: Session, act: Actor, *, seat_id: str, email: str, name: str) -> InvitationView:
    """Invite the colleague who takes a seat over, with its roles and titles; by whoever manages it.

    One's own seat too: who leaves hands over. Needs a proof for this seat and colleague. Raises `ValidationError`
    for the address or one's own, `Conflict` where somebody has been asked to take it over already.
    """
    about = about_typed(step_up_binding(HAND_OVER, seat_id), [email])
    row = managed(session, act, Permission.seat_manage, seat_id, about)
    here = seat(session, seat_id)
    if address_key(email) == address_key(here.email):
        raise ValidationError(
            [FieldError("email", msg("Give the address of the colleague, not of the person who leaves."))]
        )
    if pending(session, act, seat_id=seat_id) is not None:
        raise Conflict(msg("Somebody has been asked to take this seat over. Withdraw that invitation first."))
    sent = offer(
        session,
        act,
        email=email,
        name=name,
        roles={Role(one) for one in row.roles},
        member_id=row.member_id,
        title=row.title,
        by_staff=act.is_staff,
        instead_of=row.id,
    )
    log.append(session, act, "members:seat:handed", row.id, {"invitation": sent.id})
    return sent


def pending(session: Session, act: Actor, *, seat_id: str) -> str | None:
    """The address of who has been asked to take the seat over and can still accept; None if nobody has."""
    query = sa.select(Invitation.email).where(
        Invitation.instead_of == seat_id,
        Invitation.state == InvitationState.pending,
        Invitation.expires_at > act.at,
    )
    return session.scalar(query)
