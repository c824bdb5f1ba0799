"""Secrets that are worth something once and for a short time: who asked for what, until when.

A challenge's token goes to the browser (or into a mail); here is only its hash. The second step of a
sign-in, a passkey's challenge, the state of a sign-in elsewhere and the link that resets a password are
all rows of this one table. Used for this room only.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import PortalError
from portal.core.ids import new_id
from portal.identity.models import Challenge

KEPT: Final = timedelta(days=1)
"""Rows are deleted this long after they have expired."""


@dataclass(frozen=True)
class Asked:
    """A challenge that was issued; ``data`` is what the issuer wanted to find again (JSON)."""

    id: str
    kind: str
    person_id: str | None
    session_id: str | None
    data: Mapping[str, Any]
    created_at: datetime
    expires_at: datetime


def _hash(token: str) -> str:
    return sha256(token.encode()).hexdigest()


def issue(
    session: Session,
    act: Actor,
    *,
    kind: str,
    valid_for: timedelta,
    person_id: str | None = None,
    session_id: str | None = None,
    data: Mapping[str, Any] | None = None,
    token: str | None = None,
) -> str:
    """A new challenge of a *kind*; its token, of 256 random bits unless *token* is given."""
    session.execute(sa.delete(Challenge).where(Challenge.expires_at < act.at - KEPT))
    token = token or secrets.token_urlsafe(32)
    row = Challenge(
        id=new_id(),
        token_hash=_hash(token),
        kind=kind,
        person_id=person_id,
        session_id=session_id,
        data=dict(data or {}),
        created_at=act.at,
        expires_at=act.at + valid_for,
    )
    session.add(row)
    session.flush()
    return token


def _asked(row: Challenge) -> Asked:
    return Asked(row.id, row.kind, row.person_id, row.session_id, row.data, row.created_at, row.expires_at)


def _find(session: Session, act: Actor, kind: str, token: str, *, lock: bool) -> Challenge | None:
    query = sa.select(Challenge).where(Challenge.token_hash == _hash(token), Challenge.kind == kind)
    if lock:
        query = query.with_for_update().execution_options(populate_existing=True)
    row = session.scalars(query).first()
    return row if row is not None and row.used_at is None and act.at < row.expires_at else None


def look(session: Session, act: Actor, *, kind: str, token: str) -> Asked | None:
    """The challenge of this kind and token if it could be used now, else None. Changes nothing."""
    row = _find(session, act, kind, token, lock=False)
    return None if row is None else _asked(row)


def take(session: Session, act: Actor, *, kind: str, token: str, refusal: PortalError) -> Asked:
    """Use a challenge up. Raises *refusal* if it never was, was used, or has expired.

    Two that use it at once meet at the row's lock: one of them is refused.
    """
    row = _find(session, act, kind, token, lock=True)
    if row is None:
        raise refusal
    row.used_at = act.at
    session.flush()
    return _asked(row)


def drop(session: Session, act: Actor, *, kind: str, person_id: str) -> int:
    """Make every open challenge of this kind and person worthless (a newer one replaces them); how many."""
    return len(
        session.scalars(
            sa.update(Challenge)
            .where(Challenge.kind == kind, Challenge.person_id == person_id, Challenge.used_at.is_(None))
            .values(used_at=act.at)
            .returning(Challenge.id)
        ).all()
    )


def drop_all(session: Session, act: Actor, *, person_id: str) -> None:
    """Make every open challenge of a person worthless: links that were mailed, sign-ins half done."""
    session.execute(
        sa.update(Challenge)
        .where(Challenge.person_id == person_id, Challenge.used_at.is_(None))
        .values(used_at=act.at)
    )
