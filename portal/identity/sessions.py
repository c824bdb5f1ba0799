"""Server-side sessions. The token is in a cookie and is rotated at each sign-in and step-up.

The timeouts are stricter than those of NIST SP 800-63B-4 §2.2.3 (AAL2: one hour idle, 24 hours in total).

Signing out must invalidate every copy of a cookie, so the cookie holds only a token whose hash identifies a
``session`` row. The token is also rotated when a seat is selected or credentials change. It has no grace
period: for one minute, the previous hash only stops a request in flight from overwriting the new cookie
(`portal.web.cookies`). Flask-Login's session protection is off, because it detects little and signs out users
who change networks.
"""

import logging
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import (
    SECOND_FACTORS,
    Actor,
    Factor,
    FactorKind,
    require_permission,
    step_up_binding,
    system_actor,
)
from portal.core.digest import hash_token
from portal.core.errors import DatabaseBusyError, NotFound
from portal.core.i18n.messages import LazyMessage
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.identity.models import Person, SignInSession
from portal.identity.people import activity, emails
from portal.identity.people.activity import EventKind
from portal.identity.people.service import current_person
from portal.identity.people.user_agents import describe_device

IDLE_TIMEOUT: Final = timedelta(minutes=30)
"""A session expires after this much inactivity."""
ABSOLUTE_TIMEOUT: Final = timedelta(hours=12)
"""A session expires at this age, regardless of activity."""
_TOUCH_INTERVAL: Final = timedelta(minutes=1)
_ROTATION_GRACE: Final = timedelta(minutes=1)
"""How long after a token rotation a request with the old token may still be in flight."""
OTHER_SESSIONS_BINDING: Final = "others"
"""Step-up binding for revoking all other sessions."""


@dataclass(frozen=True, kw_only=True)
class SessionView:
    """An active session and its person. ``id`` is not a credential. ``factors`` are those of the sign-in."""

    id: str
    person_id: str
    person_name: str
    email: str
    language: str
    seat_id: str | None
    created_at: datetime
    last_seen_at: datetime
    factors: tuple[Factor, ...]
    address: str | None
    user_agent: str | None
    calendar: str | None
    timezone: str | None
    appearance: str | None

    @property
    def device(self) -> LazyMessage:
        """A user-friendly description of the browser."""
        return describe_device(self.user_agent)

    @property
    def is_strong(self) -> bool:
        """Whether the session was authenticated with two factors."""
        return any(factor.kind in SECOND_FACTORS for factor in self.factors)


@dataclass(frozen=True)
class SessionGrant:
    """A new or rotated session token for the cookie, with its session and person."""

    token: str
    session_id: str
    person_id: str
    language: str


def factors_json(factors: Sequence[Factor]) -> list[dict[str, Any]]:
    """Serialize factors for a JSON column."""
    return [
        {"kind": factor.kind.value, "at": factor.at.isoformat(), "detail": dict(factor.detail)}
        for factor in factors
    ]


def parse_factors(stored: Sequence[Mapping[str, Any]]) -> tuple[Factor, ...]:
    """Deserialize the output of `factors_json`."""
    return tuple(
        Factor(FactorKind(entry["kind"]), datetime.fromisoformat(entry["at"]), entry["detail"])
        for entry in stored
    )


def open_session(
    session: Session,
    actor: Actor,
    *,
    person_id: str,
    factors: Sequence[Factor],
    seat_id: str | None = None,
) -> SessionGrant:
    """Create a session for a person who has just authenticated with *factors*. The token is not stored."""
    person = session.get(Person, person_id)
    if person is None or person.disabled_at is not None:
        raise NotFound
    token = secrets.token_urlsafe(32)
    row = SignInSession(
        id=new_id(),
        token_hash=hash_token(token),
        person_id=person_id,
        seat_id=seat_id,
        created_at=actor.at,
        last_seen_at=actor.at,
        factors=factors_json(factors),
        address=actor.address,
        user_agent=actor.user_agent and actor.user_agent[:300],
    )
    session.add(row)
    session.flush()
    owner = replace(actor, person_id=person_id)
    # The alert only advises a password reset, and the code has just gone to the same mailbox.
    is_code_only = person.password_hash is None and any(f.kind is FactorKind.email_code for f in factors)
    if not is_code_only and activity.is_unfamiliar_sign_in(session, owner, person_id):
        emails.notify_unfamiliar_sign_in(session, owner, person)
    activity.record_account_event(session, owner, person_id, EventKind.signed_in)
    log.append(session, owner, "identity:session:begun", row.id, {})
    return SessionGrant(token, row.id, person_id, person.language)


def rotate_session(
    session: Session, actor: Actor, *, token: str, factors: Sequence[Factor] = ()
) -> SessionGrant:
    """Rotate an active session's token and add *factors* to it. The old token stops working.

    The session's age is unchanged. Raises `NotFound` if the session has ended.
    """
    query = sa.select(SignInSession).where(
        build_active_session_filter(*get_active_session_args(token, actor.at))
    )
    row = session.scalar(query.with_for_update(of=SignInSession).execution_options(populate_existing=True))
    if row is None:
        raise NotFound
    kinds = {factor.kind for factor in factors}
    retained = [factor for factor in parse_factors(row.factors) if factor.kind not in kinds]
    row.factors = factors_json([*retained, *factors])
    return _rotate_token(session, actor, row)


def _rotate_token(session: Session, actor: Actor, row: SignInSession) -> SessionGrant:
    token = secrets.token_urlsafe(32)
    row.former_hash, row.token_hash, row.renewed_at = row.token_hash, hash_token(token), actor.at
    session.flush()
    return SessionGrant(token, row.id, row.person_id, session.get_one(Person, row.person_id).language)


class TokenState(StrEnum):
    """The validity of a token from a cookie."""

    live = "live"
    superseded = "superseded"
    dead = "dead"


def token_state(session: Session, actor: Actor, *, token: str) -> TokenState:
    """Return whether a token is live, was recently superseded, or is dead.

    A superseded token grants no access either. But it may come from a request that was in flight while
    another tab received the new token, so the response must leave the cookie alone (`portal.web.cookies`).
    For a dead token the cookie may be overwritten.
    """
    if _select_active_session(session, *get_active_session_args(token, actor.at)):
        return TokenState.live
    row = session.scalar(
        sa.select(SignInSession.id).where(
            SignInSession.former_hash == hash_token(token),
            SignInSession.revoked_at.is_(None),
            SignInSession.renewed_at > actor.at - _ROTATION_GRACE,
        )
    )
    return TokenState.dead if row is None else TokenState.superseded


def get_active_session_args(token: str, at: datetime) -> tuple[str, datetime, datetime]:
    """Return the arguments of `build_active_session_filter` for this token at the time *at*."""
    return hash_token(token), at - IDLE_TIMEOUT, at - ABSOLUTE_TIMEOUT


def build_active_session_filter(
    hashed: str, seen_since: datetime, begun_since: datetime
) -> sa.ColumnElement[bool]:
    """Return the SQL condition for an active session of an enabled person. Private to this package."""
    return sa.and_(
        SignInSession.token_hash == hashed,
        SignInSession.revoked_at.is_(None),
        SignInSession.last_seen_at >= seen_since,
        SignInSession.created_at >= begun_since,
        Person.id == SignInSession.person_id,
        Person.disabled_at.is_(None),
    )


def sign_out(session: Session, actor: Actor, *, token: str) -> None:
    """End a session. Idempotent."""
    revoke_matching_sessions(session, actor, SignInSession.token_hash == hash_token(token))


@db.prepared_query
def _select_active_session(hashed: str, seen_since: datetime, begun_since: datetime) -> sa.Executable:
    """Select an active session with the person's columns that pages need."""
    person = Person.name, Person.email, Person.language, Person.calendar, Person.timezone, Person.appearance
    return sa.select(SignInSession, *person).where(
        build_active_session_filter(hashed, seen_since, begun_since)
    )


def load_session(session: Session, token: str, at: datetime, *, touch: bool = True) -> SessionView | None:
    """Return the active session for this token at the time *at*, or None.

    Pass ``touch=False`` for polling requests, which must not extend the idle timeout.

    Call this in a read transaction. At most once a minute it records the session's activity in a separate
    transaction, which invariant 9 allows for a GET. If that write fails, for example on a full disk, pages
    remain readable and the session expires earlier.
    """
    row = db.first_or_none(_select_active_session(session, *get_active_session_args(token, at)))
    if row is None:
        return None
    if touch and at - row.last_seen_at >= _TOUCH_INTERVAL:
        try:
            db.run(_touch, system_actor(at), session_id=row.id)
        except DBAPIError, DatabaseBusyError:
            logging.getLogger(__name__).exception("Could not update the session's last activity time.")
    return _session_view(row, person=row)


def _session_view(row: SignInSession, person: Person) -> SessionView:
    return SessionView(
        id=row.id,
        person_id=row.person_id,
        person_name=person.name,
        email=person.email,
        language=person.language,
        seat_id=row.seat_id,
        created_at=row.created_at,
        last_seen_at=row.last_seen_at,
        factors=parse_factors(row.factors),
        address=row.address,
        user_agent=row.user_agent,
        calendar=person.calendar,
        timezone=person.timezone,
        appearance=person.appearance,
    )


def _touch(session: Session, actor: Actor, *, session_id: str) -> None:
    # A single UPDATE that skips revoked sessions, so that a concurrent request cannot undo a sign-out.
    session.execute(
        sa.update(SignInSession)
        .where(
            SignInSession.id == session_id,
            SignInSession.revoked_at.is_(None),
            SignInSession.last_seen_at < actor.at,
        )
        .values(last_seen_at=actor.at)
    )


def revoke_matching_sessions(session: Session, actor: Actor, *where: sa.ColumnElement[bool]) -> int:
    """Revoke the matching sessions and return their count. Private to this package."""
    ended = session.scalars(
        sa.update(SignInSession)
        .where(SignInSession.revoked_at.is_(None), *where)
        .values(revoked_at=actor.at)
        .returning(SignInSession.id)
    ).all()
    for session_id in ended:
        log.append(session, actor, "identity:session:ended", session_id, {})
    return len(ended)


def _build_unexpired_filter(at: datetime) -> tuple[sa.ColumnElement[bool], ...]:
    """Return the SQL conditions for a session that is neither revoked nor expired at *at*."""
    return (
        SignInSession.revoked_at.is_(None),
        SignInSession.last_seen_at >= at - IDLE_TIMEOUT,
        SignInSession.created_at >= at - ABSOLUTE_TIMEOUT,
    )


def list_sessions(session: Session, actor: Actor) -> tuple[SessionView, ...]:
    """Return the actor's active sessions, newest first."""
    current_person(actor)
    rows = session.scalars(
        sa.select(SignInSession)
        .where(SignInSession.person_id == actor.person_id, *_build_unexpired_filter(actor.at))
        .order_by(SignInSession.created_at.desc())
    )
    person = session.get_one(Person, actor.person_id)
    return tuple(_session_view(row, person) for row in rows)


def revoke_session(session: Session, actor: Actor, *, session_id: str) -> None:
    """Revoke one of the actor's sessions. Raises `NotFound` for another person's."""
    current_person(actor)
    require_permission(actor, Permission.session_end, binding=step_up_binding(session_id))
    if not revoke_matching_sessions(
        session, actor, SignInSession.id == session_id, SignInSession.person_id == actor.person_id
    ):
        raise NotFound


def revoke_other_sessions(session: Session, actor: Actor, *, but: str | None) -> int:
    """Revoke all of the actor's sessions except *but*, which may be None, and return their count."""
    person_id = current_person(actor)
    require_permission(actor, Permission.session_end, binding=step_up_binding(OTHER_SESSIONS_BINDING))
    ended = revoke_matching_sessions(
        session, actor, SignInSession.person_id == person_id, SignInSession.id != (but or "")
    )
    if ended:
        activity.record_account_event(session, actor, person_id, EventKind.sessions_ended)
    return ended


def revoke_all_sessions(session: Session, actor: Actor, *, person_id: str) -> int:
    """Revoke all of a person's sessions and return their count. The caller must check permissions."""
    ended = revoke_matching_sessions(session, actor, SignInSession.person_id == person_id)
    if ended:
        activity.record_account_event(session, actor, person_id, EventKind.sessions_ended)
    return ended


def count_sessions(session: Session, actor: Actor, *, person_id: str) -> int:
    """Count a person's active sessions. The caller must check permissions."""
    query = sa.select(sa.func.count()).select_from(SignInSession).where(*_build_unexpired_filter(actor.at))
    return session.scalar(query.where(SignInSession.person_id == person_id)) or 0


def revoke_sessions_of_seat(
    session: Session, actor: Actor, *, seat_id: str, person_id: str | None = None
) -> int:
    """Revoke the sessions that use a seat, after it ends or its roles change, and return their count.

    Given the holder's *person_id*, also revoke their sessions with no selected seat, which use their only
    seat implicitly.
    """
    uses_seat = SignInSession.seat_id == seat_id
    has_no_seat = sa.and_(SignInSession.person_id == person_id, SignInSession.seat_id.is_(None))
    return revoke_matching_sessions(
        session, actor, sa.or_(uses_seat, has_no_seat) if person_id else uses_seat
    )


def set_seat(session: Session, actor: Actor, *, session_id: str, seat_id: str) -> SessionGrant:
    """Switch the actor's session to *seat_id* and rotate its token. `portal.members` checks ownership."""
    row = db.lock_row(session, SignInSession, session_id)
    if row.person_id != actor.person_id or row.revoked_at is not None:
        raise NotFound
    row.seat_id = seat_id
    return _rotate_token(session, actor, row)


def purge_sessions(session: Session, actor: Actor, *, retention: timedelta) -> int:
    """Delete sessions that ended more than *retention* ago, with their step-up proofs. Return the count."""
    cutoff = actor.at - retention
    delete_ended = sa.delete(SignInSession).where(
        sa.or_(SignInSession.revoked_at < cutoff, SignInSession.last_seen_at < cutoff - IDLE_TIMEOUT)
    )
    return len(session.scalars(delete_ended.returning(SignInSession.id)).all())
