"""Two entries of one company become one: what of it is the registry's, and the people's.

What was signed, submitted and logged stays under the entry it was said for; people, invitations and the
company's identifiers go over to the entry that stays. Other rooms move what is theirs; `portal.dashboard.member_merge`
is the way in. An authority is nobody's to hand on, so it is claimed anew (as when a seat is handed over).
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.members import affiliates
from portal.members.authority_rules import BINDING
from portal.members.dto import MemberView
from portal.members.invitations.service import take_back
from portal.members.merge_plan import MergePlan
from portal.members.models import Invitation, InvitationState, Member, Merged, Seat
from portal.members.registry import service as registry
from portal.members.seats.service import end_row, make_seat

_SINGLE: Final = ("slug", "corporate_number", "lei")
"""What only one entry can have: it goes over where the one that stays has none."""


@dataclass(frozen=True)
class Earlier:
    """An entry that was merged into another: when, and by whom (a name; None: the portal itself)."""

    member: MemberView
    at: datetime
    by: str | None


# --- reading --------------------------------------------------------------------------------------


def where_now(session: Session, _act: Actor, *, member_id: str) -> str:
    """The entry under which a member is found now: its own, or the one that it was merged into."""
    seen = {member_id}
    while (row := session.get(Merged, member_id)) is not None and row.into_id not in seen:
        member_id = row.into_id
        seen.add(member_id)
    return member_id


def earlier_entries(session: Session, act: Actor, *, member_id: str) -> tuple[Earlier, ...]:
    """The entries that were merged into this one, the oldest first; for staff."""
    require_permission(act, Permission.member_read)
    rows = session.scalars(sa.select(Merged).where(Merged.into_id == member_id).order_by(Merged.at)).all()
    people = identity.people(session, {row.by for row in rows if row.by})
    return tuple(
        Earlier(registry.member(session, row.member_id), row.at, people[row.by].name if row.by else None)
        for row in rows
    )


# --- what would happen ----------------------------------------------------------------------------


def moving(session: Session, *, twin_id: str, kept_id: str) -> MergePlan:
    """What becomes of the entry *twin_id* and its people. Raises `NotFound`."""
    twin, kept = session.get(Member, twin_id), session.get(Member, kept_id)
    if twin is None or kept is None:
        raise NotFound
    return MergePlan(
        tuple(_refusals(session, twin, kept)),
        (*_entry_moves(twin, kept), *_people_move(session, twin, kept)),
        tuple(_people_stay(session, twin)),
    )


def _refusals(session: Session, twin: Member, kept: Member) -> list[LazyMessage]:
    found = []
    if twin.id == kept.id:
        return [msg("Choose another entry than this one.")]
    if session.get(Merged, twin.id) is not None or session.get(Merged, kept.id) is not None:
        found.append(msg("One of the two entries has been merged with another already."))
    elif kept.left_at is not None:
        found.append(msg("The entry that stays is of a company that has left the association."))
    if twin.kind is not kept.kind:
        found.append(msg("One of the two is an association and the other a company."))
    for name, one, other in (
        (msg("corporate number (法人番号)"), twin.corporate_number, kept.corporate_number),
        (msg("LEI"), twin.lei, kept.lei),
    ):
        if one and other:
            found.append(
                msg(
                    "They have different identifiers (%(what)s: %(one)s and %(other)s), so they are two "
                    "companies. Enter them as sister companies, or correct the wrong number first.",
                    what=name,
                    one=one,
                    other=other,
                )
            )
    return found


def _entry_moves(twin: Member, kept: Member) -> list[LazyMessage]:
    labels = {
        "slug": msg("your own code for it"),
        "corporate_number": msg("corporate number (法人番号)"),
        "lei": msg("LEI"),
        "contact_email": msg("the legal department’s address"),
        "reading": msg("reading"),
    }
    found = [
        msg("%(what)s: %(value)s", what=label, value=getattr(twin, name))
        for name, label in labels.items()
        if getattr(twin, name) and not getattr(kept, name)
    ]
    return found + [
        msg("Name in another language: %(name)s", name=name)
        for tag, name in sorted(twin.names.items())
        if not kept.names.get(tag)
    ]


def _people_move(session: Session, twin: Member, kept: Member) -> list[LazyMessage]:
    rows = _live(session, twin.id)
    names = {key: one.name for key, one in identity.people(session, {row.person_id for row in rows}).items()}
    found = [
        msg("%(name)s has a seat, with the same roles; signed in anew", name=names[row.person_id])
        for row in rows
    ]
    found += [
        msg("The authority of %(name)s has to be claimed and verified anew.", name=names[row.person_id])
        for row in rows
        if {Role(one) for one in row.roles} & BINDING
    ]
    needless = _superfluous(session, twin.id, kept.id)
    return found + [
        msg("The invitation of %(email)s is withdrawn.", email=one.email)
        if one.id in needless
        else msg("The invitation of %(email)s", email=one.email)
        for one in _open(session, twin.id)
    ]


def _superfluous(session: Session, twin_id: str, kept_id: str) -> set[str]:
    """The invitations that lead nowhere then: of who is asked or seated there, or for a seat that ends."""
    asked = {one.email_key for one in _open(session, kept_id)}
    seated = {one.person_id for entry in (twin_id, kept_id) for one in _live(session, entry)}
    found = set()
    for one in _open(session, twin_id):
        person = identity.find_person(session, one.email)
        if one.instead_of or one.email_key in asked or (person is not None and person.id in seated):
            found.add(one.id)
    return found


def _people_stay(session: Session, twin: Member) -> list[LazyMessage]:
    ended = session.scalar(
        sa.select(sa.func.count())
        .select_from(Seat)
        .where(Seat.member_id == twin.id, Seat.ended_at.is_not(None))
    )
    return [msg_plural("%(n)s seat that has ended", "%(n)s seats that have ended", ended)] if ended else []


def _live(session: Session, member_id: str) -> list[Seat]:
    query = sa.select(Seat).where(Seat.member_id == member_id, Seat.ended_at.is_(None)).order_by(Seat.id)
    return list(session.scalars(query))


def _open(session: Session, member_id: str) -> list[Invitation]:
    return list(
        session.scalars(
            sa.select(Invitation)
            .where(Invitation.member_id == member_id, Invitation.state == InvitationState.pending)
            .order_by(Invitation.id)
        )
    )


# --- doing it -------------------------------------------------------------------------------------


def hold_both(session: Session, *, twin_id: str, kept_id: str) -> None:
    """Lock the two entries, always in one order, so that two merges at once take turns."""
    for member_id in sorted({twin_id, kept_id}):
        db.lock(session, Member, member_id)


def merge_entry(session: Session, act: Actor, *, twin_id: str, kept_id: str) -> None:
    """Move people, invitations and identifiers, and leave the pointer; for `portal.dashboard.member_merge`.

    The caller has asked for the permission, holds both entries and has found nothing against it.
    """
    twin, kept = db.lock(session, Member, twin_id), db.lock(session, Member, kept_id)
    _move_identifiers(session, twin, kept)
    for row in _live(session, twin_id):
        _move_seat(session, act, row, kept_id)
    _move_invitations(session, act, twin_id, kept_id)
    affiliates.take_over(session, twin_id, kept_id)
    twin.left_at = twin.left_at or act.at
    session.add(Merged(member_id=twin_id, into_id=kept_id, at=act.at, by=act.person_id))
    session.flush()
    log.append(session, act, "members:member:merged", kept_id, {"twin": twin_id})


def _move_identifiers(session: Session, twin: Member, kept: Member) -> None:
    taken = {name: getattr(twin, name) for name in _SINGLE if not getattr(kept, name)}
    for name in taken:
        setattr(twin, name, None)
    session.flush()  # they are unique: given up first, taken then
    for name, value in taken.items():
        setattr(kept, name, value)
    kept.names = {**twin.names, **{tag: name for tag, name in kept.names.items() if name}}
    kept.reading = kept.reading or twin.reading
    kept.contact_email = kept.contact_email or twin.contact_email
    for member in (twin, kept):
        member.search_key = registry.search_key_of(member)


def _move_seat(session: Session, act: Actor, row: Seat, kept_id: str) -> None:
    end_row(session, act, row, tell=False)
    make_seat(
        session,
        act,
        person_id=row.person_id,
        member_id=kept_id,
        roles={Role(one) for one in row.roles},
        title=row.title,
        authority="",
        verified=False,
        verified_by=None,
        claim=False,
    )


def _move_invitations(session: Session, act: Actor, twin_id: str, kept_id: str) -> None:
    superfluous = _superfluous(session, twin_id, kept_id)
    for row in _open(session, twin_id):
        if row.id in superfluous:
            take_back(session, act, row)
        else:
            row.member_id = kept_id
