"""Manage seats, which define who may act for a member and in which roles.

A binding role (signatory or officer) takes effect only with verified signing authority. It is unrelated to a
step-up binding, which ties step-up authentication to one action. A seat ``rests`` while its account is
disabled.
"""

from collections.abc import Collection, Iterable, Mapping
from itertools import batched
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding, step_up_binding_with_input
from portal.core.assurance import Assurance
from portal.core.callbacks import Callback
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import MEMBER_ROLES, STAFF_ROLES, Permission, Role
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import get_people, people_subquery
from portal.identity.sessions import SessionGrant, revoke_sessions_of_seat, set_seat
from portal.identity.sso.providers import may_act_for
from portal.members.authority_rules import (
    BINDING_ROLES,
    MAX_BASIS_LENGTH,
    AuthorityBasis,
    VerifiedAuthority,
    get_effective_roles,
)
from portal.members.dto import SeatView
from portal.members.models import Authority, AuthorityState, Colleague, Member, Seat, has_authority_state
from portal.members.people.appointments import dismiss_signer
from portal.members.registry.service import find_association
from portal.members.seats import authority_store, emails
from portal.members.seats.ending import end_locked_seat
from portal.members.seats.safeguards import check_administrator_remains, check_manager_remains

CHANGE_ROLES_BINDING: Final = "roles"
"""Step-up binding label for a role change. It is combined with the seat and the roles."""
END_SEAT_BINDING: Final = "end"
"""Step-up binding label for ending a seat. It is combined with the seat."""
_BATCH_SIZE: Final = 5_000
"""Maximum IDs per statement. SQLite allows 32,766 parameters."""
_BASIS_COLUMNS: Final = ("kind", "basis", "document_date", "valid_until")
_IS_ACTIVE: Final = Seat.ended_at.is_(None)

revoke_user_requests = Callback[[Session, Actor, SeatView], None]("revoke_user_requests")
"""End a removed user's signature requests."""


def seat_views(session: Session, rows: Iterable[Seat]) -> tuple[SeatView, ...]:
    """Build the views of seat rows, preserving their order. Private to this package."""
    ids = tuple(row.id for row in rows)
    rows_by_id: dict[str, Any] = {}
    for batch in batched(ids, _BATCH_SIZE, strict=False):
        rows_by_id.update((row.id, row) for row in _select_by_ids(session, batch))
    return _build_views(session, (rows_by_id[seat_id] for seat_id in ids))


def _select_seats(*conditions: sa.ColumnElement[bool]) -> sa.Select[Any]:
    """Select seats with their person, member, and verified and pending claims.

    Unique indexes allow at most one claim in each of those states per seat.
    """
    person, verifier = people_subquery("seated"), people_subquery("verifier")
    verified, pending = aliased(Authority), aliased(Authority)
    columns: tuple[Any, ...] = (
        Seat,
        person.c.name,
        person.c.email,
        person.c.language,
        person.c.disabled,
        Member.names,
        Member.left_at,
        verified.verified_at,
        verified.verified_name,
        verified.vouched,
        verifier.c.name.label("verifier"),
        *(getattr(verified, name).label(f"verified_{name}") for name in ("id", *_BASIS_COLUMNS)),
        *(getattr(pending, name).label(f"pending_{name}") for name in ("id", *_BASIS_COLUMNS)),
    )
    return (
        sa.select(*columns)
        .join_from(Seat, person, person.c.id == Seat.person_id)
        .outerjoin(Member, Member.id == Seat.member_id)
        .outerjoin(
            verified, (verified.seat_id == Seat.id) & has_authority_state(verified, AuthorityState.verified)
        )
        .outerjoin(
            pending, (pending.seat_id == Seat.id) & has_authority_state(pending, AuthorityState.claimed)
        )
        .outerjoin(verifier, verifier.c.id == verified.verified_by)
        .where(*conditions)
        .order_by(Seat.id)
    )


def _build_views(session: Session, rows: Iterable[Any]) -> tuple[SeatView, ...]:
    at = db.get_action_time(session)
    views = []
    for row in rows:
        granted = frozenset(map(Role, row.roles))
        has_left = row.left_at is not None and row.ended_at is None  # A merged record's seats have ended.
        usable = granted & {Role.signatory} if has_left else granted
        authority = row.verified_id and VerifiedAuthority(
            id=row.verified_id,
            basis=_read_basis(row, "verified"),
            verified_at=row.verified_at,
            verified_name=row.verified_name,
            verified_by=row.verifier or "",
            vouched=row.vouched,
        )
        views.append(
            SeatView(
                id=row.id,
                person_id=row.person_id,
                person_name=row.name,
                email=row.email,
                language=row.language,
                member_id=row.member_id,
                member_names=row.names,
                roles=get_effective_roles(usable, authority, name=_get_name_to_check(session, row), at=at),
                granted=granted,
                title=row.title,
                translations=row.translations or {},
                standing=authority,
                claim_id=row.pending_id,
                claimed=row.pending_id and _read_basis(row, "pending"),
                ended_at=row.ended_at,
                rests=row.disabled,
                print_position=row.print_position,
                has_left=has_left,
                is_replaced=row.is_replaced,
                awaits_removal=row.is_replaced and row.awaits_removal,
            )
        )
    return tuple(views)


def _get_name_to_check(session: Session, row: Any) -> str:
    """Return the name that a seat's authority must cover. At Standard, it survives a change of name."""
    is_renamed = row.verified_name not in (None, row.name)
    association = find_association(session, None) if is_renamed else None
    return str(row.verified_name if association and association.assurance is Assurance.standard else row.name)


def _read_basis(row: Any, prefix: str) -> AuthorityBasis:
    return AuthorityBasis(*(getattr(row, f"{prefix}_{name}") for name in _BASIS_COLUMNS))


@db.prepared_query
def _select_by_ids(ids: tuple[str, ...]) -> sa.Executable:
    return _select_seats(Seat.id.in_(ids))


@db.prepared_query
def _select_by_person(person_id: str) -> sa.Executable:
    return _select_seats(Seat.person_id == person_id, _IS_ACTIVE)


@db.prepared_query
def _select_by_members(member_ids: tuple[str, ...]) -> sa.Executable:
    return _select_seats(Seat.member_id.in_(member_ids), _IS_ACTIVE)


@db.prepared_query
def _select_staff_seats() -> sa.Executable:
    """Select the association's seats in the order in which letters print officers."""
    query = _select_seats(Seat.member_id.is_(None), _IS_ACTIVE).order_by(None)
    return query.order_by(Seat.print_position.nulls_last(), Seat.id)


def list_person_seats(session: Session, person_id: str) -> tuple[SeatView, ...]:
    """Return a person's active seats, oldest first."""
    return _build_views(session, _select_by_person(session, person_id))


def seat_for_session(session: Session, person_id: str, seat_id: str | None) -> tuple[SeatView | None, int]:
    """Return a session's current seat and the number of the person's active seats.

    That is the selected seat while it is active, or the only seat if none has been selected. Otherwise it is
    None and the user must choose. A session never switches seats automatically when its seat ends, because
    the user could then act for another company unknowingly.
    """
    seats = list_person_seats(session, person_id)
    selected = next((seat for seat in seats if seat.id == seat_id), None)
    if seat_id is None and len(seats) == 1:
        selected = seats[0]
    return selected, len(seats)


def load_seat(session: Session, seat_id: str) -> SeatView:
    """Return an active or ended seat by ID. Raises `NotFound`."""
    view = db.first_or_none(_build_views(session, _select_by_ids(session, (seat_id,))))
    if view is None:
        raise NotFound
    return view


def get_seat(session: Session, actor: Actor, *, seat_id: str) -> SeatView:
    """Return a seat that the actor may read. Otherwise raise `NotFound`."""
    view = load_seat(session, seat_id)
    require_seat_permission(actor, Permission.seat_read, view.member_id)
    return view


def list_seats(
    session: Session, actor: Actor, *, member_id: str | None, with_ended: bool = False
) -> tuple[SeatView, ...]:
    """Return the active seats of a member (None for the association), including disabled accounts'."""
    require_seat_permission(actor, Permission.seat_read, member_id)
    if with_ended:
        return seat_views(session, session.scalars(sa.select(Seat).filter_by(member_id=member_id)))
    return _list_including_disabled(session, member_id)


def list_active_seats(session: Session, member_id: str | None, *roles: Role) -> tuple[SeatView, ...]:
    """Return the active seats of a member (None for the association), excluding disabled accounts'.

    If *roles* are given, a seat must have one of them in effect. Other packages use this to find recipients
    and countersigners. The caller must check permissions.
    """
    return tuple(
        seat
        for seat in _list_including_disabled(session, member_id)
        if not seat.rests and (not roles or seat.roles & set(roles))
    )


def list_all_staff_seats(session: Session) -> tuple[SeatView, ...]:
    """Return the association's active and ended seats, oldest first. The caller must check permissions."""
    return seat_views(session, session.scalars(sa.select(Seat).filter_by(member_id=None).order_by(Seat.id)))


def list_staff_to_notify(session: Session, *roles: Role, without: str | None = None) -> list[SeatView]:
    """Return the active staff who have one of *roles*, except the person whose ID is *without*.

    If that leaves no letter manager, administrators get the letter managers' notices. They never get the
    officers' notices, because they cannot countersign.
    """
    staff = [seat for seat in list_active_seats(session, None) if seat.person_id != without]
    if Role.case_manager in roles and not any(Role.case_manager in seat.roles for seat in staff):
        roles = (*roles, Role.administrator)
    return [seat for seat in staff if not roles or seat.roles & set(roles)]


def get_active_seats_by_member(
    session: Session, member_ids: Iterable[str], *roles: Role
) -> Mapping[str, tuple[SeatView, ...]]:
    """Return `list_active_seats` for many members at once, omitting those that have none or have left."""
    ids = sorted(set(member_ids))
    rows: list[Any] = []
    for batch in batched(ids, _BATCH_SIZE, strict=False):
        rows += _select_by_members(session, batch)
    by_member: dict[str, tuple[SeatView, ...]] = {}
    for seat in _build_views(session, rows):
        if seat.member_id and not (seat.rests or seat.has_left) and (not roles or seat.roles & set(roles)):
            by_member[seat.member_id] = (*by_member.get(seat.member_id, ()), seat)
    return by_member


def _list_including_disabled(session: Session, member_id: str | None) -> tuple[SeatView, ...]:
    """Return active seats, including those that are suspended because the account is disabled."""
    rows = _select_staff_seats(session) if member_id is None else _select_by_members(session, (member_id,))
    return _build_views(session, rows)


def require_seat_permission(
    actor: Actor, permission: Permission, member_id: str | None, binding: str = "", *, to_look: bool = False
) -> None:
    """Call `require_permission`, and raise `NotFound` if a member's user targets the association's seats.

    *binding* is the step-up binding. *to_look* skips step-up authentication, for a preview.
    """
    require_permission(actor, permission, member_id=member_id, binding=binding, to_look=to_look)
    if member_id is None and not actor.is_staff:
        raise NotFound


def require_administrator(actor: Actor, member_id: str | None) -> None:
    """Require an administrator for the association's own seats and invitations."""
    if member_id is None and not actor.roles & {Role.administrator, Role.system}:
        raise Forbidden(msg("Only administrators can manage staff users and invitations."))


def get_authority_error(roles: Collection[Role], authority: str) -> LazyMessage | None:
    """Return an error message if *authority* is not a valid basis for *roles*, or None."""
    if Role.signatory in roles and not authority.strip():
        return msg("Enter the basis of this person’s signing authority, such as their position.")
    return (
        msg("Enter no more than %(n)s characters.", n=MAX_BASIS_LENGTH)
        if len(authority) > MAX_BASIS_LENGTH
        else None
    )


def check_roles(actor: Actor, member_id: str | None, roles: Collection[Role], *, for_self: bool) -> None:
    """Reject roles that the seat cannot have or the actor may not grant, and any grant to oneself."""
    allowed = STAFF_ROLES if member_id is None else MEMBER_ROLES
    if not roles or not set(roles) <= allowed:
        raise Conflict(msg("Select at least one of the available roles."))
    if member_id is None and Role.system not in actor.roles and Role.administrator not in actor.roles:
        raise Forbidden(msg("Only administrators can assign staff roles."))
    if for_self and Role.system not in actor.roles:
        raise Forbidden(msg("You cannot assign yourself a role. Ask someone else who manages users."))


def add_seat(
    session: Session,
    actor: Actor,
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
    require_seat_permission(
        actor,
        Permission.seat_manage,
        member_id,
        step_up_binding_with_input(
            step_up_binding("add", person_id, member_id), [role.value for role in roles]
        ),
    )
    check_roles(actor, member_id, roles, for_self=person_id == actor.person_id)
    if problem := get_authority_error(roles, authority):
        raise ValidationError([FieldError("authority", problem)])
    if member_id is not None:
        db.lock_row(session, Member, member_id)
    return make_seat(
        session,
        actor,
        person_id=person_id,
        member_id=member_id,
        roles=roles,
        title=title or {},
        authority=authority,
        verified=actor.is_staff,
        verified_by=actor.person_id,
    )


def make_seat(
    session: Session,
    actor: Actor,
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
    is_replaced: bool = False,
) -> SeatView:
    """Create a seat, or add the roles to the person's active one. The caller must check permissions.

    A binding role comes with a claim based on *authority*, which stays pending unless the association vouches
    for it (*verified*). *verified_name* is the name vouched for, by default the person's own. *verified_by*
    is who made the statement, verified or not. If *claim* is False, the role is inactive until someone claims
    the authority. *is_replaced* comes from the invitation. Private to this package.
    """
    where = (Seat.person_id == person_id, Seat.member_id == member_id, Seat.ended_at.is_(None))
    row = session.scalars(sa.select(Seat).where(*where).with_for_update()).first()
    if row is None:
        row = Seat(
            id=new_id(), person_id=person_id, member_id=member_id, roles=[], title={}, created_at=actor.at
        )
        session.add(row)
    row.roles = sorted({*row.roles, *(role.value for role in roles)})
    row.title = {**row.title, **title}
    if is_replaced and Role.signatory in roles and not row.is_replaced:
        row.is_replaced, row.awaits_removal = True, row.roles == [Role.signatory.value]
    session.flush()
    if set(roles) & BINDING_ROLES and claim:
        basis = authority_store.build_stated_basis(authority, staff=member_id is None)
        person_name = get_people(session, [person_id])[person_id].name
        if verified:
            authority_store.create_vouched_claim(
                session, actor, row, basis, by=verified_by, name=verified_name or person_name
            )
        else:
            authority_store.create_claim(session, actor, row, basis, claimed_by=verified_by)
    log.append(
        session,
        actor,
        "members:seat:given",
        row.id,
        {"member": member_id, "roles": row.roles, "verified": verified},
    )
    if actor.person_id != person_id:  # Someone who has just accepted an invitation needs no notification.
        revoke_sessions_of_seat(session, actor, seat_id=row.id)
        emails.notify_seat_change(session, actor, row, "given")
    return load_seat(session, row.id)


def grant_roles(
    session: Session,
    actor: Actor,
    *,
    seat_id: str,
    roles: Collection[Role],
    title: Mapping[str, str] | None = None,
    print_position: int | None = None,
) -> SeatView:
    """Set a seat's roles. Adding a binding role raises `Conflict`; use `authority.claim_authority`.

    Removing a binding role withdraws its authority, so regaining the role requires a new claim.
    *print_position* orders an officer in letters: 1 is first, 0 clears it and None keeps it.
    """
    binding = step_up_binding_with_input(
        step_up_binding(CHANGE_ROLES_BINDING, seat_id), [role.value for role in roles]
    )
    row = lock_managed_seat(session, actor, Permission.seat_manage, seat_id, binding)
    added_roles = set(roles) - set(map(Role, row.roles))
    check_roles(actor, row.member_id, roles, for_self=bool(added_roles) and row.person_id == actor.person_id)
    if added_roles & BINDING_ROLES:
        raise Conflict(
            msg("To assign the Signer or Officer role, request verification of the user’s signing authority.")
        )
    row.title = dict(title) if title is not None else row.title
    if print_position is not None:
        row.print_position = print_position or None
    store_roles(session, actor, row, roles)
    return load_seat(session, row.id)


def add_seat_translation(session: Session, seat_id: str, key: str, *, original: str, text: str) -> None:
    """Store a translation that the officer sees before countersigning. The caller checks access."""
    row = db.lock_row(session, Seat, seat_id)
    row.translations = {**(row.translations or {}), key: {"original": original, "text": text}}


def store_roles(session: Session, actor: Actor, row: Seat, roles: Collection[Role]) -> None:
    """Set a locked seat's roles, and notify its holder. The caller must check permissions."""
    old_roles = {Role(role) for role in row.roles}
    row.roles = sorted(role.value for role in roles)
    row.is_replaced &= Role.signatory in roles
    session.flush()
    check_administrator_remains(session, row, Role.administrator in old_roles)
    check_manager_remains(session, actor, row, Role.manager in old_roles)
    if old_roles & BINDING_ROLES - set(roles):
        authority_store.withdraw_seat_claims(session, actor, row, reason=None)
    if old_roles != set(roles):
        revoke_sessions_of_seat(session, actor, seat_id=row.id, person_id=row.person_id)
        emails.notify_seat_change(session, actor, row, "changed")
    log.append(session, actor, "members:seat:changed", row.id, {"member": row.member_id, "roles": row.roles})


def end_seat(session: Session, actor: Actor, *, seat_id: str) -> None:
    """End a seat and revoke its sessions and personal links. Existing signatures remain valid."""
    row = lock_managed_seat(
        session, actor, Permission.seat_manage, seat_id, step_up_binding(END_SEAT_BINDING, seat_id)
    )
    _remove_user(session, actor, row)
    check_administrator_remains(session, row, Role.administrator.value in row.roles)
    check_manager_remains(session, actor, row, Role.manager.value in row.roles)


def end_handed_over_seat(session: Session, actor: Actor, seat_id: str, *, successor_id: str) -> None:
    """End a seat whose handover was accepted, unless it has already ended.

    An officer's position and titles pass to the successor's seat, where they replace those in every language.
    """
    row = db.lock_row(session, Seat, seat_id)
    if Role.officer in row.roles:
        successor = session.get_one(Seat, successor_id)
        successor.title, successor.print_position = row.title or successor.title, row.print_position
    if row.ended_at is None:
        _remove_user(session, actor, row)


def _remove_user(session: Session, actor: Actor, row: Seat) -> None:
    end_locked_seat(session, actor, row)
    record_departure(session, actor, row)


def record_departure(session: Session, actor: Actor, row: Seat, *other_emails: str) -> None:
    """Take the user of a seat that has ended, or awaits removal, off the company's letters.

    They stop being copied, and do not sign by default as its contact. *other_emails* are further addresses at
    which the company lists them. The caller must check permissions.
    """
    if row.member_id is None:
        return
    seat, member = load_seat(session, row.id), session.get_one(Member, row.member_id)
    keys = {address_key(email) for email in (seat.email, *other_emails)}
    session.execute(sa.delete(Colleague).filter_by(member_id=member.id).where(Colleague.email_key.in_(keys)))
    if address_key(member.contact_email) in keys:
        dismiss_signer(session, member.id, member.contact_email)
    revoke_user_requests(session, actor, seat)


def lock_managed_seat(
    session: Session, actor: Actor, permission: Permission, seat_id: str, binding: str
) -> Seat:
    """Lock and return an active seat if the actor has *permission* for it.

    Permissions are checked before anything about the seat is revealed. *binding* is the step-up binding.
    """
    seat = session.execute(sa.select(Seat.member_id).where(Seat.id == seat_id)).first()
    if seat is None:
        raise NotFound
    require_seat_permission(actor, permission, seat.member_id, binding)
    require_administrator(actor, seat.member_id)
    row = db.lock_row(session, Seat, seat_id)
    if row.ended_at is not None:
        raise Conflict(msg("This user has been removed."))
    return row


def choose_seat(session: Session, actor: Actor, *, session_id: str, seat_id: str) -> SessionGrant:
    """Switch the session to one of the actor's own active seats.

    Returns the session with a rotated token, so that a copied cookie does not gain access to the new seat.
    """
    selected = next(
        (view for view in list_person_seats(session, actor.person_id or "") if view.id == seat_id), None
    )
    if selected is None:
        raise NotFound
    if not may_act_for(session, session_id=session_id, member_id=selected.member_id):
        raise Forbidden(
            msg(
                "You cannot switch organisations while using single sign-on. Sign out, then sign in "
                "with your password."
            )
        )
    return set_seat(session, actor, session_id=session_id, seat_id=selected.id)
