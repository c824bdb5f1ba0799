"""Accounts as an administrator deals with them: disabled, enabled, signed out. Use cases."""

from __future__ import annotations

from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.errors import Conflict, Forbidden, NotFound
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.members.dto import SeatView
from portal.members.models import Seat
from portal.members.seats.service import seats_of


@dataclass(frozen=True)
class AccountView:
    """A person with the seats and how many browsers are signed in."""

    person: identity.PersonView
    seats: tuple[SeatView, ...]
    sessions: int
    has_second: bool


def _require(act: Actor, person_id: str, *, to_look: bool = False) -> None:
    require_permission(act, Permission.person_manage, about=step_up_binding(person_id), to_look=to_look)


def get_account(session: Session, act: Actor, *, person_id: str) -> AccountView:
    """A person's account, for an administrator. Raises `NotFound`."""
    _require(act, person_id, to_look=True)
    person = identity.people(session, [person_id]).get(person_id)
    if person is None:
        raise NotFound
    sessions = identity.count_sessions(session, act, person_id=person_id)
    second = identity.has_second_factor(session, person_id)
    return AccountView(person, seats_of(session, person_id), sessions, second)


def end_sessions(session: Session, act: Actor, *, person_id: str) -> int:
    """Sign a person out everywhere; how many browsers."""
    _require(act, person_id)
    get_account(session, act, person_id=person_id)
    return identity.revoke_all_of(session, act, person_id=person_id)


def disable_person(session: Session, act: Actor, *, person_id: str) -> None:
    """Shut a person's account: sessions end, seats rest. Not one's own, not the last administrator's."""
    _require(act, person_id)
    if person_id == act.person_id:
        raise Forbidden(msg("Nobody disables their own account. Ask another administrator."))
    get_account(session, act, person_id=person_id)
    if not _administrators(session, but=person_id):
        raise Conflict(msg("The association needs an administrator: make somebody else one first."))
    identity.disable(session, act, person_id=person_id)


def enable_person(session: Session, act: Actor, *, person_id: str) -> None:
    """Open a person's account again; the seats are as they were."""
    _require(act, person_id)
    get_account(session, act, person_id=person_id)
    identity.enable(session, act, person_id=person_id)


def forget_factors(session: Session, act: Actor, *, person_id: str) -> None:
    """Take away the second factors of somebody who has lost them all, so that new ones can be set up.

    The administrator has made sure who asks, as when the person was invited (OWASP ASVS 5.0, 6.4.4). Not
    for one's own account. What was verified of the person's authority stays.
    """
    _require(act, person_id)
    if person_id == act.person_id:
        raise Forbidden(msg("Ask another administrator, or change them on your account page."))
    get_account(session, act, person_id=person_id)
    identity.forget_factors(session, act, person_id=person_id)


def _administrators(session: Session, *, but: str) -> bool:
    """Whether the association has an administrator who can sign in, other than *but*.

    The seats are locked, so that two administrators who disable each other at once do not both succeed.
    """
    query = sa.select(Seat).where(Seat.member_id.is_(None), Seat.ended_at.is_(None)).with_for_update()
    seats = [seat for seat in session.scalars(query) if Role.administrator.value in seat.roles]
    people = identity.people(session, {seat.person_id for seat in seats})
    if not seats:
        return True  # the command line, before there is any
    return any(not person.disabled for person in people.values() if person.id != but)
