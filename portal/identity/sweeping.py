"""What identity forgets after its time: ended sessions, events, counts of attempts. Called once an hour."""

from __future__ import annotations

from datetime import timedelta

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.identity import events, sessions, throttle
from portal.identity.model import AccountEvent, SignInSession, Throttle
from portal.kernel.act import Act


def is_past(session: Session, act: Act, *, sessions_kept: timedelta) -> bool:
    """Whether there may be something to forget: a look that an idle worker can afford."""
    oldest = (
        (SignInSession.last_seen_at, sessions_kept),
        (AccountEvent.at, events.KEPT_OF_NOBODY),
        (Throttle.window_start, throttle.LONGEST_WINDOW + timedelta(hours=1)),
    )
    return any(
        session.scalar(sa.select(column).where(column < act.at - kept).limit(1)) is not None
        for column, kept in oldest
    )


def sweep(session: Session, act: Act, *, sessions_kept: timedelta, events_kept: timedelta) -> dict[str, int]:
    """Forget it all; how many sessions and events of accounts."""
    throttle.sweep(session, act)
    return {
        "sessions": sessions.sweep(session, act, kept=sessions_kept),
        "account_events": events.sweep(session, act, kept=events_kept),
    }
