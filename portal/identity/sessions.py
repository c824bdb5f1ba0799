"""Signed-in browsers. A session's token is in its cookie, and new at each sign-in and each step-up.

Limits after NIST SP 800-63B-4 §2.2.3 (AAL2: at most an hour of silence, a day in all), ours are narrower.
"""

from __future__ import annotations

import logging
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from hashlib import sha256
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
from portal.core.errors import Busy, NotFound
from portal.core.i18n.messages import LazyMessage
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.identity.models import Person, SignInSession
from portal.identity.people import activity, emails
from portal.identity.people.activity import EventKind
from portal.identity.people.service import current_person
from portal.identity.people.user_agents import device

IDLE: Final = timedelta(minutes=30)
"""A session that is not used for this long is over."""
ABSOLUTE: Final = timedelta(hours=12)
"""A session is over after this, however much it is used."""
_TOUCH: Final = timedelta(minutes=1)
_UNDER_WAY: Final = timedelta(minutes=1)
"""How long after a change of the token a page may still be under way with the old one."""
OTHERS: Final = "others"
"""What the proof is about for ending all sessions but one."""


@dataclass(frozen=True)
class SessionView:
    """A live session, with its person. ``id`` lets nobody in. ``factors`` are those of the sign-in."""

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
        """The browser, in words that its owner recognises."""
        return device(self.user_agent)

    @property
    def is_strong(self) -> bool:
        """Whether it was begun with two factors."""
        return any(factor.kind in SECOND_FACTORS for factor in self.factors)


@dataclass(frozen=True)
class SessionGrant:
    """A new session, or an old one with a new token: the token for the cookie, and whose it is."""

    token: str
    session_id: str
    person_id: str
    language: str


def token_hash(token: str) -> str:
    """How a token is kept: its SHA-256, so that the table lets nobody in. It has 256 random bits."""
    return sha256(token.encode()).hexdigest()


def factors_json(factors: Sequence[Factor]) -> list[dict[str, Any]]:
    """Factors as rows keep them."""
    return [{"kind": one.kind.value, "at": one.at.isoformat(), "detail": dict(one.detail)} for one in factors]


def factors_of(stored: Sequence[Mapping[str, Any]]) -> tuple[Factor, ...]:
    """What `factors_json` gave."""
    return tuple(
        Factor(FactorKind(one["kind"]), datetime.fromisoformat(one["at"]), one["detail"]) for one in stored
    )


def open_session(
    session: Session,
    act: Actor,
    *,
    person_id: str,
    factors: Sequence[Factor],
    seat_id: str | None = None,
) -> SessionGrant:
    """A new session for a person who has just given *factors*. The token is not kept."""
    person = session.get(Person, person_id)
    if person is None or person.disabled_at is not None:
        raise NotFound
    token = secrets.token_urlsafe(32)
    row = SignInSession(
        id=new_id(),
        token_hash=token_hash(token),
        person_id=person_id,
        seat_id=seat_id,
        created_at=act.at,
        last_seen_at=act.at,
        factors=factors_json(factors),
        address=act.address,
        user_agent=act.user_agent and act.user_agent[:300],
    )
    session.add(row)
    session.flush()
    own_act = replace(act, person_id=person_id)
    if activity.is_new_place(session, own_act, person_id):
        emails.new_place(session, own_act, person)
    activity.note(session, own_act, person_id, EventKind.signed_in)
    log.append(session, own_act, "identity:session:begun", row.id, {})
    return SessionGrant(token, row.id, person_id, person.language)


def renew(session: Session, act: Actor, *, token: str, factors: Sequence[Factor] = ()) -> SessionGrant:
    """Give a live session another token, and *factors* besides those it has; the old token is dead.

    The age of the session stays. Raises `NotFound` for a session that has ended.
    """
    query = sa.select(SignInSession).where(is_live(*alive_with(token, act.at)))
    row = session.scalar(query.with_for_update(of=SignInSession).execution_options(populate_existing=True))
    if row is None:
        raise NotFound
    kinds = {one.kind for one in factors}
    kept = [one for one in factors_of(row.factors) if one.kind not in kinds]
    row.factors = factors_json([*kept, *factors])
    return _with_another_token(session, act, row)


def _with_another_token(session: Session, act: Actor, row: SignInSession) -> SessionGrant:
    token = secrets.token_urlsafe(32)
    row.former_hash, row.token_hash, row.renewed_at = row.token_hash, token_hash(token), act.at
    session.flush()
    return SessionGrant(token, row.id, row.person_id, session.get_one(Person, row.person_id).language)


class TokenState(StrEnum):
    """What a token that came in a cookie is worth."""

    live = "live"
    superseded = "superseded"
    dead = "dead"


def token_state(session: Session, act: Actor, *, token: str) -> TokenState:
    """Whether a token opens a session, was just replaced by a newer one, or is worth nothing.

    One that was replaced opens nothing either; but whoever has it may be the same browser, in which a
    page was under way while another tab got the newer token. So the answer to it leaves the cookie alone
    (`portal.web.cookies`), where for a dead one it may be written anew.
    """
    if _live(session, *alive_with(token, act.at)):
        return TokenState.live
    row = session.scalar(
        sa.select(SignInSession.id).where(
            SignInSession.former_hash == token_hash(token),
            SignInSession.revoked_at.is_(None),
            SignInSession.renewed_at > act.at - _UNDER_WAY,
        )
    )
    return TokenState.dead if row is None else TokenState.superseded


def alive_with(token: str, at: datetime) -> tuple[str, datetime, datetime]:
    """The arguments of `is_live` for the session with this token at the time *at*."""
    return token_hash(token), at - IDLE, at - ABSOLUTE


def is_live(hashed: str, seen_since: datetime, begun_since: datetime) -> sa.ColumnElement[bool]:
    """That a session and its person may go on (for this room)."""
    return sa.and_(
        SignInSession.token_hash == hashed,
        SignInSession.revoked_at.is_(None),
        SignInSession.last_seen_at >= seen_since,
        SignInSession.created_at >= begun_since,
        Person.id == SignInSession.person_id,
        Person.disabled_at.is_(None),
    )


def sign_out(session: Session, act: Actor, *, token: str) -> None:
    """End a session; silently if it has ended."""
    revoke(session, act, SignInSession.token_hash == token_hash(token))


@db.prepared
def _live(hashed: str, seen_since: datetime, begun_since: datetime) -> sa.Executable:
    """The columns of a live session, and those of its person that pages need."""
    person = Person.name, Person.email, Person.language, Person.calendar, Person.timezone, Person.appearance
    return sa.select(SignInSession, *person).where(is_live(hashed, seen_since, begun_since))


def load_session(session: Session, token: str, at: datetime, *, touch: bool = True) -> SessionView | None:
    """The live session with this token at the time *at*, or None.

    *touch* is False for what a page fetches by itself: a board left open is no sign of a person.
    Call it in a reading transaction: at most once a minute it notes in a transaction of its own that
    the session was used (a GET may change that much, DESIGN §3.9). Where that cannot be written down, the
    session ends the sooner, and pages can be read all the same: on a full disk nothing else is left.
    """
    row = db.first(_live(session, *alive_with(token, at)))
    if row is None:
        return None
    if touch and at - row.last_seen_at >= _TOUCH:
        try:
            db.run(_touch, system_actor(at), session_id=row.id)
        except (DBAPIError, Busy):
            logging.getLogger(__name__).exception("it is not written down that a session was used")
    return _session_view(row, person=row)


def _session_view(row: SignInSession, person: Person) -> SessionView:
    return SessionView(
        row.id,
        row.person_id,
        person.name,
        person.email,
        person.language,
        row.seat_id,
        row.created_at,
        row.last_seen_at,
        factors_of(row.factors),
        row.address,
        row.user_agent,
        person.calendar,
        person.timezone,
        person.appearance,
    )


def _touch(session: Session, act: Actor, *, session_id: str) -> None:
    # In one statement, and never on a revoked session: two requests at once cannot undo a sign-out.
    session.execute(
        sa.update(SignInSession)
        .where(
            SignInSession.id == session_id,
            SignInSession.revoked_at.is_(None),
            SignInSession.last_seen_at < act.at,
        )
        .values(last_seen_at=act.at)
    )


def revoke(session: Session, act: Actor, *where: sa.ColumnElement[bool]) -> int:
    """End the sessions that match (for this room); how many."""
    ended = session.scalars(
        sa.update(SignInSession)
        .where(SignInSession.revoked_at.is_(None), *where)
        .values(revoked_at=act.at)
        .returning(SignInSession.id)
    ).all()
    for session_id in ended:
        log.append(session, act, "identity:session:ended", session_id, {})
    return len(ended)


def _alive(at: datetime) -> tuple[sa.ColumnElement[bool], ...]:
    """What makes a row a session that is not over at *at*."""
    return (
        SignInSession.revoked_at.is_(None),
        SignInSession.last_seen_at >= at - IDLE,
        SignInSession.created_at >= at - ABSOLUTE,
    )


def list_sessions(session: Session, act: Actor) -> tuple[SessionView, ...]:
    """One's own live sessions, newest first."""
    current_person(act)
    rows = session.scalars(
        sa.select(SignInSession)
        .where(SignInSession.person_id == act.person_id, *_alive(act.at))
        .order_by(SignInSession.created_at.desc())
    )
    person = session.get_one(Person, act.person_id)
    return tuple(_session_view(row, person) for row in rows)


def revoke_session(session: Session, act: Actor, *, session_id: str) -> None:
    """End one of one's own sessions. Raises `NotFound` for anybody else's."""
    current_person(act)
    require_permission(act, Permission.session_end, about=step_up_binding(session_id))
    if not revoke(session, act, SignInSession.id == session_id, SignInSession.person_id == act.person_id):
        raise NotFound


def revoke_others(session: Session, act: Actor, *, but: str | None) -> int:
    """End all of one's own sessions *but* one, which may be None; how many."""
    person_id = current_person(act)
    require_permission(act, Permission.session_end, about=step_up_binding(OTHERS))
    ended = revoke(session, act, SignInSession.person_id == person_id, SignInSession.id != (but or ""))
    if ended:
        activity.note(session, act, person_id, EventKind.sessions_ended)
    return ended


def revoke_all_of(session: Session, act: Actor, *, person_id: str) -> int:
    """End all sessions of somebody; how many. For other rooms, which have checked that the act may."""
    ended = revoke(session, act, SignInSession.person_id == person_id)
    if ended:
        activity.note(session, act, person_id, EventKind.sessions_ended)
    return ended


def count_sessions(session: Session, act: Actor, *, person_id: str) -> int:
    """How many live sessions somebody has. For other rooms, which have checked that the act may know."""
    query = sa.select(sa.func.count()).select_from(SignInSession).where(*_alive(act.at))
    return session.scalar(query.where(SignInSession.person_id == person_id)) or 0


def revoke_sessions_of_seat(
    session: Session, act: Actor, *, seat_id: str, person_id: str | None = None
) -> int:
    """End the sessions that act from a seat (it has ended, or its roles have changed); how many.

    With *person_id*, its holder's, those too for which no seat was chosen yet: they act from the only one.
    """
    chosen = SignInSession.seat_id == seat_id
    unchosen = sa.and_(SignInSession.person_id == person_id, SignInSession.seat_id.is_(None))
    return revoke(session, act, sa.or_(chosen, unchosen) if person_id else chosen)


def set_seat(session: Session, act: Actor, *, session_id: str, seat_id: str) -> SessionGrant:
    """Let one's session act from *seat_id*, under another token; `portal.members` checked whose it is."""
    row = db.lock(session, SignInSession, session_id)
    if row.person_id != act.person_id or row.revoked_at is not None:
        raise NotFound
    row.seat_id = seat_id
    return _with_another_token(session, act, row)


def sweep(session: Session, act: Actor, *, kept: timedelta) -> int:
    """Forget sessions that ended longer ago than they are *kept*, with their proofs; how many."""
    past = act.at - kept
    gone = sa.delete(SignInSession).where(
        sa.or_(SignInSession.revoked_at < past, SignInSession.last_seen_at < past - IDLE)
    )
    return len(session.scalars(gone.returning(SignInSession.id)).all())
