"""Work that the worker has given up, and that somebody decides to leave undone."""

from __future__ import annotations

from collections import Counter

from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor
from portal.jobs import queue


def drop(session: Session, act: Actor, *, shown: int | None = None) -> None:
    """`queue.dismiss`, and in the log how many jobs of each kind: nothing else tells of them afterwards."""
    if kinds := queue.dismiss(session, act, shown=shown):
        log.append(session, act, "jobs:job:dropped", "given up", {"kinds": Counter(kinds)})
