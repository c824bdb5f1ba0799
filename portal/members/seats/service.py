"""Manage seats, which define who may act for a member and in which roles."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.audit import log
from portal.core.actor import Actor, about_typed, require_permission, step_up_binding
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import MEMBER_ROLES, STAFF_ROLES, Permission, Role
from portal.identity import service as identity
from portal.members.authority_rules import BINDING, MAX_WORDS, Basis, Standing, effective
from portal.members.dto import Recipient, SeatView
from portal.members.models import Authority, AuthorityState, Member, Seat
from portal.members.seats import authority_store, emails

ROLES: Final = "roles"
"""Step-up binding label for a role change. It is combined with the seat and the roles."""
END: Final = "end"
"""Step-up binding label for ending a seat. It is combined with the seat."""
_AT_ONCE: Final = 5_000
"""Maximum IDs per statement. SQLite allows 32,766 parameters."""
_BASIS: Final = ("kind", "basis", "document_date", "valid_until")
_LIVE: Final = Seat.ended_at.is_(None)


def seat_views(session: Session, rows: Iterable[Seat]) -> tuple[SeatView, ...]:
    """Build the views of seat rows, preserving their order. Private to this package."""
    ids = tuple(row.id for row in rows)
    rows_by_id: dict[str, Any] = {}
    for start in range(0, len(ids), _AT_ONCE):
        rows_by_id.update((row.id, row) for row in _with_ids(session, ids[start : start + _AT_ONCE]))
    return _views(session, (rows_by_id[seat_id] for seat_id in ids))


def _whole(*conditions: sa.ColumnElement[bool]) -> sa.Executable:
    """Select seats with their person, member, and verified and pending claims.

    Unique indexes allow at most one claim in each of those states per seat.
    """
    person, verifier = identity.directory("seated"), identity.directory("verifier")
    verified, pending = aliased(Authority), aliased(Authority)
    columns = (
        Seat,
        person.c.name,
        person.c.email,
        person.c.language,
        person.c.disabled,
        Member.names,
        verified.verified_at,
        verified.verified_name,
        verifier.c.name.label("verifier"),
        *(getattr(verified, name).label(f"stands_{name}") for name in ("id", *_BASIS)),
        *(getattr(pending, name).label(f"waits_{name}") for name in ("id", *_BASIS)),
    )
    return (
        sa.select(*columns)
        .join_from(Seat, person, person.c.id == Seat.person_id)
        .outerjoin(Member, Member.id == Seat.member_id)
        .outerjoin(verified, (verified.seat_id == Seat.id) & (verified.state == AuthorityState.verified))
        .outerjoin(pending, (pending.seat_id == Seat.id) & (pending.state == AuthorityState.claimed))
        .outerjoin(verifier, verifier.c.id == verified.verified_by)
        .where(*conditions)
        .order_by(Seat.id)
    )


def _views(session: Session, rows: Iterable[Any]) -> tuple[SeatView, ...]:
    at = db.time_of(session)
    views = []
    for row in rows:
        granted = frozenset(map(Role, row.roles))
        standing = row.stands_id and Standing(
            row.stands_id, _basis(row, "stands"), row.verified_at, row.verified_name, row.verifier or ""
        )
        views.append(
            SeatView(
                row.id,
                row.person_id,
                row.name,
                row.email,
                row.language,
                row.member_id,
                row.names,
                effective(granted, standing, name=row.name, at=at),
                granted,
                row.title,
                standing,
                row.waits_id,
                row.waits_id and _basis(row, "waits"),
                row.ended_at,
                row.disabled,
            )
        )
    return tuple(views)


def _basis(row: Any, claim: str) -> Basis:
    return Basis(*(getattr(row, f"{claim}_{name}") for name in _BASIS))


@db.prepared
def _with_ids(ids: tuple[str, ...]) -> sa.Executable:
    return _whole(Seat.id.in_(ids))


@db.prepared
def _of_person(person_id: str) -> sa.Executable:
    return _whole(Seat.person_id == person_id, _LIVE)


@db.prepared
def _of_members(member_ids: tuple[str, ...]) -> sa.Executable:
    return _whole(Seat.member_id.in_(member_ids), _LIVE)


@db.prepared
def _of_association() -> sa.Executable:
    return _whole(Seat.member_id.is_(None), _LIVE)


@db.prepared
def _recipients(member_id: str) -> sa.Executable:
    person = identity.directory("seated")
    return (
        sa.select(Seat.id, person.c.email, person.c.language, person.c.name, Member.names)
        .where(person.c.id == Seat.person_id, Member.id == Seat.member_id)
        .where(Seat.member_id == member_id, _LIVE, ~person.c.disabled)
        .order_by(Seat.id)
    )


def seats_of(session: Session, person_id: str) -> tuple[SeatView, ...]:
    """Return a person's active seats, oldest first."""
    return _views(session, _of_person(session, person_id))


def seat_for_session(session: Session, person_id: str, seat_id: str | None) -> tuple[SeatView | None, int]:
    """Return a session's current seat and the number of the person's active seats.

    That is the selected seat while it is active, or the only seat if none has been selected. Otherwise it is
    None and the user must choose. A session never switches seats automatically when its seat ends, because
    the user could then act for another company unknowingly.
    """
    seats = seats_of(session, person_id)
    chosen = next((seat for seat in seats if seat.id == seat_id), None)
    if seat_id is None and len(seats) == 1:
        chosen = seats[0]
    return chosen, len(seats)


def seat(session: Session, seat_id: str) -> SeatView:
    """Return an active or ended seat by ID. Raises `NotFound`."""
    view = db.first(_views(session, _with_ids(session, (seat_id,))))
    if view is None:
        raise NotFound
    return view


def get_seat(session: Session, act: Actor, *, seat_id: str) -> SeatView:
    """Return a seat that the actor may read. Otherwise raise `NotFound`."""
    view = seat(session, seat_id)
    require_seats(act, Permission.seat_read, view.member_id)
    return view


def list_seats(session: Session, act: Actor, *, member_id: str | None) -> tuple[SeatView, ...]:
    """Return the active seats of a member (None for the association), including disabled accounts'."""
    require_seats(act, Permission.seat_read, member_id)
    return _with_the_resting(session, member_id)


def live_seats(session: Session, member_id: str | None, *roles: Role) -> tuple[SeatView, ...]:
    """Return the active seats of a member (None for the association), excluding disabled accounts'.

    If *roles* are given, a seat must have one of them in effect. Other packages use this to find recipients
    and countersigners. The caller must check permissions.
    """
    return tuple(
        seat
        for seat in _with_the_resting(session, member_id)
        if not seat.rests and (not roles or seat.roles & set(roles))
    )


def recipients(session: Session, member_id: str) -> tuple[Recipient, ...]:
    """Return the email recipients at a member: the same people as `list_active_seats`."""
    return tuple(Recipient(*row) for row in _recipients(session, member_id))


def live_seats_of(
    session: Session, member_ids: Iterable[str], *roles: Role
) -> Mapping[str, tuple[SeatView, ...]]:
    """Return `list_active_seats` for many members in batched queries, omitting members that have none."""
    ids = sorted(set(member_ids))
    rows: list[Any] = []
    for start in range(0, len(ids), _AT_ONCE):
        rows += _of_members(session, tuple(ids[start : start + _AT_ONCE]))
    seats = [seat for seat in _views(session, rows) if not roles or seat.roles & set(roles)]
    by_member: dict[str, tuple[SeatView, ...]] = {}
    for seat in seats:
        if seat.member_id is not None and not seat.rests:
            by_member[seat.member_id] = (*by_member.get(seat.member_id, ()), seat)
    return by_member


def _with_the_resting(session: Session, member_id: str | None) -> tuple[SeatView, ...]:
    """Return active seats, including those that are suspended because the account is disabled."""
    rows = _of_association(session) if member_id is None else _of_members(session, (member_id,))
    return _views(session, rows)


def require_seats(
    act: Actor, permission: Permission, member_id: str | None, about: str = "", *, to_look: bool = False
) -> None:
    """Call `require_permission`, and raise `NotFound` if a member's user targets the association's seats."""
    require_permission(act, permission, member_id=member_id, about=about, to_look=to_look)
    if member_id is None and not act.is_staff:
        raise NotFound


def require_administrator(act: Actor, member_id: str | None) -> None:
    """Require an administrator for the association's own seats and invitations."""
    if member_id is None and not act.roles & {Role.administrator, Role.system}:
        raise Forbidden(msg("Only an administrator of the association manages its seats and invitations."))


def authority_problem(roles: Collection[Role], authority: str) -> LazyMessage | None:
    """Return an error message if *authority* is not a valid basis for *roles*, or None."""
    if Role.signatory in roles and not authority.strip():
        return msg("Say on what basis this person may sign for the company, for example the office held.")
    return msg("At most %(n)s characters.", n=MAX_WORDS) if len(authority) > MAX_WORDS else None


def check_roles(act: Actor, member_id: str | None, roles: Collection[Role], *, for_self: bool) -> None:
    """Reject roles that the seat cannot have or the actor may not grant, and any grant to oneself."""
    allowed = STAFF_ROLES if member_id is None else MEMBER_ROLES
    if not roles or not set(roles) <= allowed:
        raise Conflict(msg("Choose at least one role, of those that this seat can have."))
    if member_id is None and Role.system not in act.roles and Role.administrator not in act.roles:
        raise Forbidden(msg("Only an administrator of the association gives its roles."))
    if for_self and Role.system not in act.roles:
        raise Forbidden(msg("Nobody gives a role to themselves. Ask somebody else who manages these seats."))


def add_seat(
    session: Session,
    act: Actor,
    *,
    person_id: str,
    member_id: str | None,
    roles: Collection[Role],
    title: Mapping[str, str] | None = None,
    authority: str = "",
) -> SeatView:
    """Give a person a seat without an invitation. Used by the command line, the demo and staff.

    The authority counts as verified if the actor is staff.
    """
    require_seats(
        act,
        Permission.seat_manage,
        member_id,
        about_typed(step_up_binding("add", person_id, member_id), [role.value for role in roles]),
    )
    check_roles(act, member_id, roles, for_self=person_id == act.person_id)
    if problem := authority_problem(roles, authority):
        raise ValidationError([FieldError("authority", problem)])
    if member_id is not None:
        db.lock(session, Member, member_id)
    return make_seat(
        session,
        act,
        person_id=person_id,
        member_id=member_id,
        roles=roles,
        title=title or {},
        authority=authority,
        verified=act.is_staff,
        verified_by=act.person_id,
    )


def make_seat(
    session: Session,
    act: Actor,
    *,
    person_id: str,
    member_id: str | None,
    roles: Collection[Role],
    title: Mapping[str, str],
    authority: str,
    verified: bool,
    verified_by: str | None,
    verified_name: str | None = None,
    claim: bool = True,
) -> SeatView:
    """Create a seat, or add the roles to the person's active one. The caller must check permissions.

    A binding role comes with a claim based on *authority*, which stays pending unless the association vouches
    for it (*verified*). *verified_name* is the name vouched for, by default the person's own. *verified_by*
    is who made the statement, verified or not. If *claim* is False, the role is inactive until someone claims
    the authority. Private to this package.
    """
    where = (Seat.person_id == person_id, Seat.member_id == member_id, Seat.ended_at.is_(None))
    row = session.scalars(sa.select(Seat).where(*where).with_for_update()).first()
    if row is None:
        row = Seat(
            id=new_id(), person_id=person_id, member_id=member_id, roles=[], title={}, created_at=act.at
        )
        session.add(row)
    row.roles = sorted({*row.roles, *(role.value for role in roles)})
    row.title = {**row.title, **title}
    session.flush()
    if set(roles) & BINDING and claim:
        basis = authority_store.stated(authority, staff=member_id is None)
        person_name = identity.people(session, [person_id])[person_id].name
        if verified:
            authority_store.vouch(session, act, row, basis, by=verified_by, name=verified_name or person_name)
        else:
            authority_store.add(session, act, row, basis, claimed_by=verified_by)
    log.append(
        session,
        act,
        "members:seat:given",
        row.id,
        {"member": member_id, "roles": row.roles, "verified": verified},
    )
    if act.person_id != person_id:  # Someone who has just accepted an invitation needs no notification.
        identity.revoke_sessions_of_seat(session, act, seat_id=row.id)
        emails.seat(session, act, row, "given")
    return seat(session, row.id)


def grant_roles(
    session: Session,
    act: Actor,
    *,
    seat_id: str,
    roles: Collection[Role],
    title: Mapping[str, str] | None = None,
) -> SeatView:
    """Set a seat's roles. Adding a binding role raises `Conflict`; use `authority.claim_authority`.

    Removing a binding role withdraws its authority, so regaining the role requires a new claim.
    """
    about = about_typed(step_up_binding(ROLES, seat_id), [role.value for role in roles])
    row = managed(session, act, Permission.seat_manage, seat_id, about)
    old_roles = {Role(role) for role in row.roles}
    added_roles = set(roles) - old_roles
    check_roles(act, row.member_id, roles, for_self=bool(added_roles) and row.person_id == act.person_id)
    if added_roles & BINDING:
        raise Conflict(
            msg("Nobody is made a signatory or an officer here: claim the authority for the person.")
        )
    row.roles = sorted(role.value for role in roles)
    row.title = dict(title) if title is not None else row.title
    session.flush()
    _keep_an_administrator(session, row, Role.administrator in old_roles)
    _keep_a_manager(session, act, row, Role.manager in old_roles)
    if old_roles & BINDING - set(roles):
        authority_store.close(session, act, row, reason=None)
    if old_roles != set(roles):
        identity.revoke_sessions_of_seat(session, act, seat_id=row.id, person_id=row.person_id)
        emails.seat(session, act, row, "changed")
    log.append(session, act, "members:seat:changed", row.id, {"member": row.member_id, "roles": row.roles})
    return seat(session, row.id)


def end_seat(session: Session, act: Actor, *, seat_id: str) -> None:
    """End a seat and revoke its sessions. Existing signatures remain valid."""
    row = managed(session, act, Permission.seat_manage, seat_id, step_up_binding(END, seat_id))
    end_row(session, act, row)
    _keep_an_administrator(session, row, Role.administrator.value in row.roles)
    _keep_a_manager(session, act, row, Role.manager.value in row.roles)


def end_row(session: Session, act: Actor, row: Seat, *, tell: bool = True) -> None:
    """End a locked seat and, if *tell* is set, email its holder. The caller must check permissions."""
    row.ended_at = act.at
    session.flush()
    identity.revoke_sessions_of_seat(session, act, seat_id=row.id, person_id=row.person_id)
    log.append(session, act, "members:seat:ended", row.id, {"member": row.member_id})
    if tell:
        emails.seat(session, act, row, "ended")


def end_handed_over(session: Session, act: Actor, seat_id: str) -> None:
    """End a seat whose handover was accepted, unless it has already ended."""
    row = db.lock(session, Seat, seat_id)
    if row.ended_at is None:
        end_row(session, act, row)


def managed(session: Session, act: Actor, permission: Permission, seat_id: str, about: str) -> Seat:
    """Lock and return an active seat if the actor has *permission* for it.

    Permissions are checked before anything about the seat is revealed. *about* is the step-up binding.
    """
    member_id = session.execute(sa.select(Seat.member_id).where(Seat.id == seat_id)).first()
    if member_id is None:
        raise NotFound
    require_seats(act, permission, member_id[0], about)
    require_administrator(act, member_id[0])
    row = db.lock(session, Seat, seat_id)
    if row.ended_at is not None:
        raise Conflict(msg("This seat has ended."))
    return row


def last_manager(session: Session, seat_id: str) -> bool:
    """Return whether this active seat is its member's only manager."""
    row = session.get_one(Seat, seat_id)
    return (
        row.member_id is not None
        and Role.manager.value in row.roles
        and not _managers(session, row, lock=False)
    )


def _managers(session: Session, besides: Seat, *, lock: bool) -> bool:
    query = sa.select(Seat).where(
        Seat.member_id == besides.member_id, Seat.ended_at.is_(None), Seat.id != besides.id
    )
    rows = session.scalars(query.with_for_update() if lock else query)
    return any(Role.manager.value in row.roles for row in rows)


def _keep_a_manager(session: Session, act: Actor, changed: Seat, was_manager: bool) -> None:
    """Raise `Conflict` if the change leaves a member without a manager to invite users. Staff are exempt."""
    if changed.member_id is None or not was_manager or act.is_staff:
        return
    if changed.ended_at is None and Role.manager.value in changed.roles:
        return
    if not _managers(session, changed, lock=True):
        raise Conflict(
            msg(
                "This is the last person who manages your company’s seats. "
                "Make somebody else a manager first, hand the seat over, or ask the association."
            )
        )


def _keep_an_administrator(session: Session, changed: Seat, was_administrator: bool) -> None:
    """Raise `Conflict` if no enabled administrator remains. Recovery would need the command line."""
    if changed.member_id is not None or not was_administrator:
        return
    query = sa.select(Seat).where(Seat.member_id.is_(None), Seat.ended_at.is_(None)).with_for_update()
    seats = [seat for seat in session.scalars(query) if Role.administrator.value in seat.roles]
    people = identity.people(session, {seat.person_id for seat in seats})
    if all(person.disabled for person in people.values()):
        raise Conflict(msg("The association needs an administrator: make somebody else one first."))


def choose_seat(session: Session, act: Actor, *, session_id: str, seat_id: str) -> identity.SessionGrant:
    """Switch the session to one of the actor's own active seats.

    Returns the session with a rotated token, so that a copied cookie does not gain access to the new seat.
    """
    selected = next((view for view in seats_of(session, act.person_id or "") if view.id == seat_id), None)
    if selected is None:
        raise NotFound
    if not identity.may_act_for(session, session_id=session_id, member_id=selected.member_id):
        raise Forbidden(
            msg(
                "You signed in with a company’s account, which lets you act for that company only. To act "
                "for somebody else, sign out, then sign in with your password."
            )
        )
    return identity.set_seat(session, act, session_id=session_id, seat_id=selected.id)
