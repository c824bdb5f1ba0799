"""Affiliates (sister companies): members of one corporate group. Affiliation grants no seats or rights.

Affiliates are declared, never inferred.
"""

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.members.dto import MemberView, SeatView
from portal.members.invitations.service import require_current_member
from portal.members.models import Member, Sister
from portal.members.registry import service as registry
from portal.members.seats import service as seats


def list_affiliates(session: Session, actor: Actor, *, member_id: str) -> tuple[MemberView, ...]:
    """Return the other members of a member's group, ordered by reading.

    Available to staff and to the member's own users. Raises `NotFound` for anyone else.
    """
    registry.get_member(session, actor, member_id=member_id)
    group = _get_group_id(session, member_id)
    if group is None:
        return ()
    query = sa.select(Member).join(Sister, Sister.member_id == Member.id)
    rows = session.scalars(query.where(Sister.group_id == group).order_by(Member.reading, Member.id))
    return tuple(registry.member_view(row) for row in rows if row.id != member_id)


def list_affiliate_people(session: Session, actor: Actor, *, member_id: str) -> tuple[SeatView, ...]:
    """Return one seat per person who acts for an affiliate but not this member, for staff to invite.

    Returns nothing to a member's manager, because these are another company's people.
    """
    if not actor.is_staff:
        return ()
    require_permission(actor, Permission.seat_read)
    seated = {seat.person_id for seat in seats.list_active_seats(session, member_id)}
    candidates: dict[str, SeatView] = {}
    for affiliate in list_affiliates(session, actor, member_id=member_id):
        for seat in seats.list_active_seats(session, affiliate.id):
            if seat.person_id not in seated:
                candidates.setdefault(seat.person_id, seat)
    return tuple(candidates.values())


def add_affiliate(session: Session, actor: Actor, *, member_id: str, sister_id: str) -> None:
    """Record that two members belong to one group. If both already have groups, merge the groups.

    Raises `Conflict` if the two are the same or one has left the association, and `NotFound` for an unknown
    member.
    """
    require_permission(actor, Permission.member_edit)
    if member_id == sister_id:
        raise Conflict(msg("Select a different company as the affiliate."))
    for company_id in sorted({member_id, sister_id}):
        require_current_member(db.lock_row(session, Member, company_id))
    member_group, affiliate_group = _get_group_id(session, member_id), _get_group_id(session, sister_id)
    if member_group is not None and member_group == affiliate_group:
        raise Conflict(msg("These companies are already affiliates."))
    group = member_group or affiliate_group or new_id()
    if member_group and affiliate_group:
        session.execute(
            sa.update(Sister).where(Sister.group_id == affiliate_group).values(group_id=member_group)
        )
    for company_id, current_group in ((member_id, member_group), (sister_id, affiliate_group)):
        if current_group is None:
            session.add(Sister(member_id=company_id, group_id=group))
    session.flush()
    log.append(session, actor, "members:sister:added", member_id, {"sister": sister_id})


def remove_affiliate(session: Session, actor: Actor, *, member_id: str) -> None:
    """Remove a member from its group. Raises `NotFound` if it has none."""
    require_permission(actor, Permission.member_edit)
    db.lock_row(session, Member, member_id)
    group = _get_group_id(session, member_id)
    if group is None:
        raise NotFound
    _leave_group(session, member_id, group)
    log.append(session, actor, "members:sister:removed", member_id, {})


def transfer_affiliation(session: Session, twin_id: str, kept_id: str) -> None:
    """Pass the group of a merged duplicate (*twin_id*) to the survivor (*kept_id*), unless it has its own."""
    group = _get_group_id(session, twin_id)
    if group is None:
        return
    if _get_group_id(session, kept_id) is None:
        session.add(Sister(member_id=kept_id, group_id=group))
        session.flush()
    _leave_group(session, twin_id, group)


def _get_group_id(session: Session, member_id: str) -> str | None:
    return session.scalar(sa.select(Sister.group_id).where(Sister.member_id == member_id))


def _leave_group(session: Session, member_id: str, group: str) -> None:
    """Remove a member from its group, and dissolve the group if only one member remains."""
    session.execute(sa.delete(Sister).where(Sister.member_id == member_id))
    remaining = session.scalars(sa.select(Sister.member_id).where(Sister.group_id == group)).all()
    if len(remaining) == 1:
        session.execute(sa.delete(Sister).where(Sister.group_id == group))
