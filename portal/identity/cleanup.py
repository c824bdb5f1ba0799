"""What identity forgets after its time: ended sessions, events, counts of attempts. Called once an hour."""

from __future__ import annotations

from datetime import timedelta

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.identity import rate_limits, sessions
from portal.identity.models import AccountEvent, SignInSession, Throttle
from portal.identity.people import activity


def is_past(session: Session, act: Actor, *, sessions_kept: timedelta) -> bool:
    """Whether there may be something to forget: a look that an idle worker can afford."""
    oldest = (
        (SignInSession.last_seen_at, sessions_kept),
        (AccountEvent.at, activity.KEPT_OF_NOBODY),
        (Throttle.window_start, rate_limits.LONGEST_WINDOW + timedelta(hours=1)),
    )
    return any(
        session.scalar(sa.select(column).where(column < act.at - kept).limit(1)) is not None
        for column, kept in oldest
    )


def sweep(
    session: Session, act: Actor, *, sessions_kept: timedelta, events_kept: timedelta
) -> dict[str, int]:
    """Forget it all; how many sessions and events of accounts."""
    rate_limits.sweep(session, act)
    return {
        "sessions": sessions.sweep(session, act, kept=sessions_kept),
        "account_events": activity.sweep(session, act, kept=events_kept),
    }
