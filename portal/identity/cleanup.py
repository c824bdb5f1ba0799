"""Purge old sessions, account events and rate-limit counters. Runs hourly."""

from __future__ import annotations

from datetime import timedelta

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.identity import rate_limits, sessions
from portal.identity.models import AccountEvent, SignInSession, Throttle
from portal.identity.people import activity


def is_past(session: Session, act: Actor, *, sessions_kept: timedelta) -> bool:
    """Return whether any rows may be due for purging. Cheap enough for an idle worker to call."""
    oldest = (
        (SignInSession.last_seen_at, sessions_kept),
        (AccountEvent.at, activity.KEPT_OF_NOBODY),
        (Throttle.window_start, rate_limits.LONGEST_WINDOW + timedelta(hours=1)),
    )
    return any(
        session.scalar(sa.select(column).where(column < act.at - retention).limit(1)) is not None
        for column, retention in oldest
    )


def sweep(
    session: Session, act: Actor, *, sessions_kept: timedelta, events_kept: timedelta
) -> dict[str, int]:
    """Purge expired rows and return the numbers of sessions and account events deleted."""
    rate_limits.sweep(session, act)
    return {
        "sessions": sessions.sweep(session, act, kept=sessions_kept),
        "account_events": activity.sweep(session, act, kept=events_kept),
    }
