"""Who is told of a claim of authority, and that one ends soon. Messages go with the transaction."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor
from portal.core.permissions import Role
from portal.members.authority_rules import WARN_BEFORE
from portal.members.dto import ClaimView, SeatView
from portal.members.models import Authority, AuthorityState, Seat
from portal.members.seats.service import live_seats, seat_views
from portal.notifications import outbox

VERIFIERS = (Role.case_manager, Role.administrator)


def to_verifiers(session: Session, act: Actor, *, claim_id: str, seat: SeatView, about: str = "") -> None:
    """Staff who verify are told that a claim waits; *about* keeps a second message of a claim apart."""
    _send(session, act, "waiting", claim_id, seat, live_seats(session, None, *VERIFIERS), about=about)


def to_people(session: Session, act: Actor, *, what: str, claim: ClaimView, about: str = "") -> None:
    """The person concerned and the member's managers are told what became of a claim."""
    to = [*_managers(session, claim.seat.member_id), claim.seat]
    if what == "asked":
        to = to[:-1] or to
    more = {"reason": claim.reason, "question": claim.question}
    _send(session, act, what, claim.id, claim.seat, to, about=about, **more)


def _managers(session: Session, member_id: str | None) -> tuple[SeatView, ...]:
    return live_seats(session, member_id, Role.manager if member_id else Role.administrator)


def _send(
    session: Session,
    act: Actor,
    what: str,
    claim_id: str,
    seat: SeatView,
    to: Iterable[SeatView],
    *,
    about: str = "",
    **more: Any,
) -> None:
    """One message to each person, once a claim and occasion (and *about*)."""
    for one in {view.person_id: view for view in to}.values():
        outbox.add(
            session,
            act,
            key=f"members/authority:{what}:{claim_id}:{about}:{one.person_id}",
            to=one.email,
            language=one.language,
            template="members/authority",
            context={
                "what": what,
                "claim_id": claim_id,
                "reader": one.person_name,
                "member": dict(one.member_names or {}) or None,
                "person": seat.person_name,
                "company": dict(seat.member_names or {}) or None,
                **more,
            },
        )


# --- what ends soon ---------------------------------------------------------------------------------


def _ending(at: datetime) -> sa.Select[Any]:
    """Verified authorities of live seats that end within `WARN_BEFORE` and of which nobody was told."""
    return (
        sa.select(Authority)
        .join(Seat, Seat.id == Authority.seat_id)
        .where(
            Authority.state == AuthorityState.verified,
            Authority.valid_until.is_not(None),
            Authority.valid_until >= at,
            Authority.valid_until <= at + WARN_BEFORE,
            Authority.warned_at.is_(None),
            Seat.ended_at.is_(None),
        )
        .order_by(Authority.id)
    )


def is_ending(session: Session, act: Actor) -> bool:
    """Whether somebody is to be told that an authority ends soon."""
    return session.scalar(_ending(act.at).limit(1)) is not None


def warn(session: Session, act: Actor) -> int:
    """Tell the person, the member's managers and staff of every authority that ends soon, once; how many."""
    rows = session.scalars(_ending(act.at).with_for_update(of=Authority)).all()
    for row in rows:
        view = seat_views(session, [session.get_one(Seat, row.seat_id)])[0]
        to = [*_managers(session, view.member_id), view, *live_seats(session, None, *VERIFIERS)]
        assert row.valid_until is not None
        _send(session, act, "ending", row.id, view, to, until=row.valid_until.isoformat())
        row.warned_at = act.at
        session.flush()
        log.append(session, act, "members:authority:warned", row.id, {"seat": row.seat_id})
    return len(rows)
