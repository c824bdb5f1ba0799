"""Sister companies: members that belong to one group. It is said, and gives nobody a seat or a right."""

from __future__ import annotations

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
from portal.members.invitations.service import refuse_left
from portal.members.models import Member, Sister
from portal.members.registry import service as registry
from portal.members.seats import service as seats


def sisters(session: Session, act: Actor, *, member_id: str) -> tuple[MemberView, ...]:
    """The other members of its group, by reading: for staff, and for the people of the member itself.

    Raises `NotFound` for somebody else's.
    """
    registry.get_member(session, act, member_id=member_id)
    group = _group(session, member_id)
    if group is None:
        return ()
    query = sa.select(Member).join(Sister, Sister.member_id == Member.id)
    rows = session.scalars(query.where(Sister.group_id == group).order_by(Member.reading, Member.id))
    return tuple(registry.member_view(row) for row in rows if row.id != member_id)


def sister_people(session: Session, act: Actor, *, member_id: str) -> tuple[SeatView, ...]:
    """A seat of each person who acts for a sister company and not for this one, for staff to invite.

    A member's manager is shown none: they are another company's people.
    """
    if not act.is_staff:
        return ()
    require_permission(act, Permission.seat_read)
    here = {one.person_id for one in seats.live_seats(session, member_id)}
    found: dict[str, SeatView] = {}
    for sister in sisters(session, act, member_id=member_id):
        for one in seats.live_seats(session, sister.id):
            if one.person_id not in here:
                found.setdefault(one.person_id, one)
    return tuple(found.values())


def add_sister(session: Session, act: Actor, *, member_id: str, sister_id: str) -> None:
    """Say that two members belong to one group. Two groups that meet become one.

    Raises `Conflict` for a member that has left or the member itself, `NotFound` for an unknown one.
    """
    require_permission(act, Permission.member_edit)
    if member_id == sister_id:
        raise Conflict(msg("Choose another company: no company is its own sister."))
    for one in sorted({member_id, sister_id}):
        refuse_left(db.lock(session, Member, one))
    own, other = _group(session, member_id), _group(session, sister_id)
    if own is not None and own == other:
        raise Conflict(msg("These two are sister companies already."))
    group = own or other or new_id()
    if own and other:
        session.execute(sa.update(Sister).where(Sister.group_id == other).values(group_id=own))
    for one, present in ((member_id, own), (sister_id, other)):
        if present is None:
            session.add(Sister(member_id=one, group_id=group))
    session.flush()
    log.append(session, act, "members:sister:added", member_id, {"sister": sister_id})


def remove_sister(session: Session, act: Actor, *, member_id: str) -> None:
    """Take a member out of its group. Raises `NotFound` where it is in none."""
    require_permission(act, Permission.member_edit)
    db.lock(session, Member, member_id)
    group = _group(session, member_id)
    if group is None:
        raise NotFound
    _leave(session, member_id, group)
    log.append(session, act, "members:sister:removed", member_id, {})


def take_over(session: Session, twin_id: str, kept_id: str) -> None:
    """When two entries become one: the group of the one that goes, unless the other has one itself."""
    group = _group(session, twin_id)
    if group is None:
        return
    if _group(session, kept_id) is None:
        session.add(Sister(member_id=kept_id, group_id=group))
        session.flush()
    _leave(session, twin_id, group)


def _group(session: Session, member_id: str) -> str | None:
    return session.scalar(sa.select(Sister.group_id).where(Sister.member_id == member_id))


def _leave(session: Session, member_id: str, group: str) -> None:
    """A group of one is none."""
    session.execute(sa.delete(Sister).where(Sister.member_id == member_id))
    left = session.scalars(sa.select(Sister.member_id).where(Sister.group_id == group)).all()
    if len(left) == 1:
        session.execute(sa.delete(Sister).where(Sister.group_id == group))
