"""Run background tasks. A task reports progress, restarts if its worker dies, and commits exactly once.

A task makes its changes in the transaction that ends it, which first checks that this worker still owns the
task. A task can therefore be started any number of times, by workers that are killed at any moment or
presumed dead, and still takes effect only once.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any, Final, Protocol

import sqlalchemy as sa
from sqlalchemy.exc import SQLAlchemyError
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, system_actor
from portal.core.errors import Busy, Conflict, PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Role
from portal.core.state_machine import transition
from portal.jobs.worker import Handler
from portal.tasks import completion
from portal.tasks.dto import File
from portal.tasks.models import ERRAND_MOVES, ErrandState, Task

log = logging.getLogger(__name__)

TRIES: Final = 3
"""Attempts before a task fails permanently. The task itself may be what kills its workers."""
SECOND: Final = 1.0
"""Minimum seconds between progress writes, each of which is a transaction."""
GIVEN_KEPT: Final = timedelta(days=7)
"""How long a task's input file is retained after the task ends."""
SWEPT: Final = timedelta(days=30)
"""How long after it ends a task is deleted."""


class Files(Protocol):
    """Storage for temporary files: task inputs, and results to download."""

    def put(self, data: bytes) -> str:
        """Store *data* and return its digest."""

    def get(self, digest: str) -> bytes:
        """Return the bytes stored under *digest*. Raise `NotFound` if they are missing."""

    def remove(self, digest: str) -> None:
        """Delete the file stored under *digest*."""


class Stopped(Exception):  # noqa: N818 - control flow, not an error
    """The task was cancelled or taken over by another worker. The caller must change nothing."""


class Progress:
    """A progress callback. Call ``progress(done, total)`` as often as needed.

    Progress is saved about once a second in a short transaction of its own, so never call this inside a
    transaction. Raises `TaskStopped` if this worker no longer owns the task.
    """

    def __init__(self, where: Mapping[str, Any], at: datetime) -> None:
        self._where, self._at = where, at
        self._begun = time.monotonic()
        self._written = float("-inf")
        self._step = 0

    def now(self) -> datetime:
        """Return the current time, measured from the timestamp of the actor that started the task."""
        return self._at + timedelta(seconds=time.monotonic() - self._begun)

    def step(self, number: int) -> None:
        """Start step *number* (zero-based)."""
        self._step = number
        self(0, None)

    def __call__(self, done: int, total: int | None) -> None:
        if time.monotonic() - self._written < SECOND:
            return
        try:
            still_owned = db.run(
                _report, system_actor(self.now()), where=self._where, step=self._step, done=done, total=total
            )
        except (SQLAlchemyError, Conflict, Busy):
            log.warning("progress could not be written", exc_info=True)  # Retry on the next call.
            still_owned = True
        self._written = time.monotonic()
        if not still_owned:
            raise Stopped


class Doing(Progress):
    """Progress of a job, reported to the tasks that track its key (see `service.track_job`).

    Unlike `TaskProgress`, it never stops the job.
    """

    def __init__(self, key: str, at: datetime) -> None:
        super().__init__({"key": key}, at)
        db.run(_follow, system_actor(at), key=key)

    def __call__(self, done: int, total: int | None) -> None:
        try:
            super().__call__(done, total)
        except Stopped:
            return


def _follow(session: Session, act: Actor, *, key: str) -> None:
    """Start or restart the tasks that track the job with this *key*."""
    rows = session.scalars(sa.select(Task).where(Task.key == key, Task.ended_at.is_(None)).with_for_update())
    for row in rows:
        _begun(row, act)


def _begun(row: Task, act: Actor) -> None:
    row.state = transition(ERRAND_MOVES, row.state, ErrandState.running, msg("The work"))
    row.tries += 1
    row.step, row.done, row.total = 0, 0, None
    row.begun_at = row.progressed_at = act.at


def _report(
    session: Session, act: Actor, *, where: Mapping[str, Any], step: int, done: int, total: int | None
) -> bool:
    update = (
        sa.update(Task)
        .where(*(getattr(Task, name) == value for name, value in where.items()))
        .where(Task.state == ErrandState.running)
        .values(step=step, done=done, total=total, progressed_at=act.at)
        .returning(Task.id)
    )
    return bool(session.scalars(update).all())


# --- Running a task ---


@dataclass(frozen=True)
class TaskResult:
    """The outcome of a task. ``last`` makes all changes in one transaction and returns the message."""

    last: Callable[[Session, Actor], LazyMessage]
    file: File | None = None


Work = Callable[[Actor, Mapping[str, Any], Progress], TaskResult]
"""Does the slow part of a task, outside any transaction, as the user who started it.

It may be called more than once for the same task. It raises `PortalError` if the task cannot be done; the
user is shown that error's message.
"""


@dataclass(frozen=True)
class _Begun:
    id: str
    kind: str
    tries: int
    act: Actor
    payload: Mapping[str, Any]


def _begin(session: Session, act: Actor, *, errand_id: str) -> _Begun | None:
    """Claim the task. Return None if it has ended, or has run out of attempts (which ends it)."""
    row = session.get(Task, errand_id, with_for_update=True, populate_existing=True)
    if row is None or row.ended_at is not None:
        return None
    if row.tries >= TRIES:
        completion.end(session, act, row, ErrandState.refused, _WENT_WRONG)
        return None
    _begun(row, act)
    return _Begun(row.id, row.kind, row.tries, _asker(row, act), row.payload)


def _asker(row: Task, act: Actor) -> Actor:
    """Rebuild the actor who started the task, at the time of *act*.

    Step-up authentication is not carried over: it was valid for the original request only.
    """
    asker = row.asker
    return Actor(
        at=act.at,
        person_id=row.person_id,
        person_name=asker["person_name"],
        member_id=row.member_id,
        roles=frozenset(Role(role) for role in asker["roles"]),
        language=asker["language"],
        address=asker["address"],
        user_agent=asker["user_agent"],
        request_id=asker["request_id"],
        authority=asker["authority"],
    )


_WENT_WRONG: Final = msg("Something went wrong on our side, and nothing was changed. Please try again.")


def _end(session: Session, act: Actor, *, begun: _Begun, done: TaskResult) -> None:
    row = _held(session, begun)
    message = done.last(session, act)
    completion.end(session, act, row, ErrandState.done, message, done.file)


def _refuse(session: Session, act: Actor, *, begun: _Begun, said: LazyMessage) -> None:
    completion.end(session, act, _held(session, begun), ErrandState.refused, said)


def _held(session: Session, begun: _Begun) -> Task:
    row = db.lock(session, Task, begun.id)
    if row.state is not ErrandState.running or row.tries != begun.tries:
        raise Stopped
    return row


def doer(works: Mapping[str, Work]) -> Handler:
    """Return the job handler that runs tasks. *works* maps each task kind to its handler."""

    def do(act: Actor, payload: Mapping[str, Any]) -> None:
        begun = db.run(_begin, act, errand_id=payload["errand_id"])
        if begun is None:
            return
        progress = Progress({"id": begun.id, "tries": begun.tries}, act.at)
        try:
            done = works[begun.kind](begun.act, begun.payload, progress)
            db.run(_end, replace(begun.act, at=progress.now()), begun=begun, done=done)
        except Stopped:
            return
        except PortalError as error:
            if isinstance(error, Busy) and begun.tries < TRIES:
                raise  # A transient error: the queue retries the job.
            _give_up(begun, progress.now(), error.sentence)
        except Exception:
            if begun.tries < TRIES:
                raise  # The queue retries the job.
            log.exception("errand %s (%s) is given up", begun.id, begun.kind)
            _give_up(begun, progress.now(), _WENT_WRONG)

    return do


def _give_up(begun: _Begun, now: datetime, said: LazyMessage) -> None:
    try:
        db.run(_refuse, system_actor(now), begun=begun, said=said)
    except Stopped:
        return


def teller() -> Handler:
    """Return the job handler that sends completion emails."""

    def tell(act: Actor, payload: Mapping[str, Any]) -> None:
        db.run(completion.tell, act, errand_id=payload["errand_id"])

    return tell


# --- Cleanup ---


def sweep(act: Actor, files: Files, *, kept: timedelta) -> None:
    """Delete expired temporary files, then tasks that ended long ago.

    *kept* is how long a result file can be downloaded, at most `TASK_RETENTION`.
    """
    for digest in db.read(_over, act, kept):
        files.remove(digest)
    db.run(_forget, act, kept)


def is_past(session: Session, act: Actor, *, kept: timedelta) -> bool:
    """Return True if `clean_up_tasks` may have something to delete. This is a read-only probe."""
    past = Task.ended_at < act.at - min(kept, GIVEN_KEPT)
    return session.scalar(sa.select(Task.id).where(past).limit(1)) is not None


def _over(session: Session, act: Actor, kept: timedelta) -> tuple[str, ...]:
    """Return the digests of files that have expired for every task that refers to them."""
    expired, needed = set[str | None](), set[str | None]()
    for column, period in ((Task.given, GIVEN_KEPT), (Task.file_digest, kept)):
        for digest, ended_at in session.execute(sa.select(column, Task.ended_at).where(column.is_not(None))):
            (expired if ended_at is not None and ended_at < act.at - period else needed).add(digest)
    return tuple(sorted(digest for digest in expired - needed if digest))


def _forget(session: Session, act: Actor, kept: timedelta) -> None:
    session.execute(sa.delete(Task).where(Task.ended_at < act.at - SWEPT))
    # Clear the reference, or the deleted file would be offered again if the retention period were extended.
    removed = Task.ended_at < act.at - kept, Task.file_digest.is_not(None)
    session.execute(sa.update(Task).where(*removed).values(file_digest=None))
