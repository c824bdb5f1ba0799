"""Data about people whose time is over are deleted, over all rooms. Called once an hour by the worker."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, system_actor
from portal.identity import service as identity
from portal.members import privacy as registry
from portal.members import service as members
from portal.notifications import outbox
from portal.privacy.retention import CHOSEN, kept_for


def periods(session: Session, act: Actor) -> Mapping[str, timedelta]:
    """For how long the association keeps things, by the keys of `portal.privacy.retention`."""
    association = members.find_association(session, act)
    return {one.key: kept_for(one.key, association.settings if association else {}) for one in CHOSEN}


def is_due(session: Session, act: Actor) -> bool:
    """Whether there may be something to delete: a look that an idle worker can afford."""
    kept = periods(session, act)
    return (
        identity.is_past(session, act, sessions_kept=kept["sessions"])
        or outbox.has_past(session, before=act.at - kept["mails"])
        or registry.has_over(session, before=act.at - kept["invitations"])
    )


def forget(session: Session, act: Actor) -> Mapping[str, int]:
    """Delete what is due; how many of what, by `portal.privacy.retention`. The log says so too."""
    kept = periods(session, act)
    counts = {
        **identity.sweep(session, act, sessions_kept=kept["sessions"], events_kept=kept["account_events"]),
        "mails": outbox.forget(session, before=act.at - kept["mails"]),
        "invitations": registry.forget_over(session, before=act.at - kept["invitations"]),
    }
    found = {key: count for key, count in counts.items() if count}
    if found:
        log.append(session, act, "desk:data:forgotten", "data", found)
    return found


def read_retention_period(key: str) -> timedelta:
    """Return how long the association retains one kind of data (see `portal.privacy.retention`)."""
    return db.read(periods, system_actor(datetime.now(UTC)))[key]
