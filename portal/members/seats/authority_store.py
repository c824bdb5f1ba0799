"""Claims of authority as rows: which stand, making one, closing them. For this room, after its checks."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.state_machine import transition
from portal.identity import service as identity
from portal.members.authority_rules import AuthorityKind, Basis
from portal.members.models import AUTHORITY_MOVES, Authority, AuthorityState, Seat

OPEN = (AuthorityState.claimed, AuthorityState.verified)


def names_of(session: Session, person_ids: Iterable[str | None]) -> Mapping[str, str]:
    """The present names of people by id."""
    known = identity.people(session, {one for one in person_ids if one})
    return {key: one.name for key, one in known.items()}


def basis_of(row: Authority) -> Basis:
    """What a claim rests on."""
    return Basis(row.kind, row.basis, row.document_date, row.valid_until)


def add(session: Session, act: Actor, seat: Seat, basis: Basis, *, claimed_by: str | None) -> Authority:
    """A new claim for a seat whose row is locked; one that waited before is withdrawn, as replaced."""
    close(session, act, seat, states=(AuthorityState.claimed,), reason=None)
    row = Authority(
        id=new_id(),
        seat_id=seat.id,
        kind=basis.kind,
        basis=basis.words.strip(),
        document_date=basis.document_date,
        valid_until=basis.valid_until,
        claimed_by=claimed_by,
        claimed_at=act.at,
        vouched=False,
        state=AuthorityState.claimed,
    )
    session.add(row)
    session.flush()
    log.append(session, act, "members:authority:claimed", row.id, {"seat": seat.id, "kind": basis.kind.value})
    return row


def verify(
    session: Session,
    act: Actor,
    seat: Seat,
    row: Authority,
    *,
    by: str | None,
    name: str,
    vouched: bool = False,
) -> None:
    """The claim is checked, for a person of this *name*; what was verified before is replaced by it."""
    close(session, act, seat, states=(AuthorityState.verified,), reason=None)
    row.state = transition(AUTHORITY_MOVES, row.state, AuthorityState.verified, msg("The claim of authority"))
    row.verified_by, row.verified_at, row.verified_name, row.vouched = by, act.at, name, vouched
    session.flush()
    log.append(session, act, "members:authority:verified", row.id, {"seat": seat.id, "vouched": vouched})


def vouch(session: Session, act: Actor, seat: Seat, basis: Basis, *, by: str | None, name: str) -> Authority:
    """The association itself names and verifies the person in one act: it invited, or set the portal up."""
    row = add(session, act, seat, basis, claimed_by=by)
    verify(session, act, seat, row, by=by, name=name, vouched=True)
    return row


def stated(words: str, *, staff: bool) -> Basis:
    """The basis as whoever invites states it, without a document."""
    kind = AuthorityKind.office if staff else AuthorityKind.stated
    return Basis(kind, words.strip())


def close(
    session: Session,
    act: Actor,
    seat: Seat,
    *,
    states: Iterable[AuthorityState] = OPEN,
    reason: str | None,
) -> int:
    """Withdraw the claims of a seat in these *states*; how many."""
    rows = session.scalars(
        sa.select(Authority)
        .where(Authority.seat_id == seat.id, Authority.state.in_(list(states)))
        .with_for_update()
        .execution_options(populate_existing=True)
    ).all()
    for row in rows:
        end(session, act, row, AuthorityState.withdrawn, reason)
    return len(rows)


def end(session: Session, act: Actor, row: Authority, state: AuthorityState, reason: str | None) -> None:
    """Refuse or withdraw one claim."""
    row.state = transition(AUTHORITY_MOVES, row.state, state, msg("The claim of authority"))
    row.closed_by, row.closed_at, row.reason = act.person_id, act.at, reason
    session.flush()
    log.append(session, act, f"members:authority:{state.value}", row.id, {"seat": row.seat_id})
