"""How the worker does errands: gives word of its progress, begins anew after a death, ends each once.

What an errand changes is changed by the transaction that ends it, which first looks whether it is still
this worker's to end. So it may be begun any number of times, by workers that are killed at any moment or
taken for dead, and takes effect once.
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
"""How often an errand is begun before it is given up: it may be what kills its workers."""
SECOND: Final = 1.0
"""Progress is written at most so often (seconds): each time is a transaction."""
GIVEN_KEPT: Final = timedelta(days=7)
"""For how long after its end the file stays that an errand has read."""
SWEPT: Final = timedelta(days=30)
"""When nothing is left of an errand that ended."""


class Files(Protocol):
    """Where passing files are: what was given to be read, and what was made to be downloaded."""

    def put(self, data: bytes) -> str:
        """Keep *data*; its digest."""

    def get(self, digest: str) -> bytes:
        """The bytes of *digest*; `NotFound` if they are missing."""

    def remove(self, digest: str) -> None:
        """Keep *digest* no longer."""


class Stopped(Exception):  # noqa: N818 - what happened, no fault
    """The errand was stopped, or another worker has it: leave everything as it is."""


class Progress:
    """Gives word of how far a step is: ``progress(done, total)``, as often as one likes.

    Every second or so it is written down, in a short transaction of its own: so never call it within one.
    Raises `Stopped` where the errand is not this worker's any more.
    """

    def __init__(self, where: Mapping[str, Any], at: datetime) -> None:
        self._where, self._at = where, at
        self._begun = time.monotonic()
        self._written = float("-inf")
        self._step = 0

    def now(self) -> datetime:
        """The time, by the clock of the act that the errand was begun with."""
        return self._at + timedelta(seconds=time.monotonic() - self._begun)

    def step(self, number: int) -> None:
        """The step *number* (from 0) begins."""
        self._step = number
        self(0, None)

    def __call__(self, done: int, total: int | None) -> None:
        if time.monotonic() - self._written < SECOND:
            return
        try:
            held = db.run(
                _report, system_actor(self.now()), where=self._where, step=self._step, done=done, total=total
            )
        except (SQLAlchemyError, Conflict, Busy):
            log.warning("progress could not be written", exc_info=True)  # the next time, then
            held = True
        self._written = time.monotonic()
        if not held:
            raise Stopped


class Doing(Progress):
    """The progress of a job that errands follow (`service.follow`), by their key. It never stops the job."""

    def __init__(self, key: str, at: datetime) -> None:
        super().__init__({"key": key}, at)
        db.run(_follow, system_actor(at), key=key)

    def __call__(self, done: int, total: int | None) -> None:
        try:
            super().__call__(done, total)
        except Stopped:
            return


def _follow(session: Session, act: Actor, *, key: str) -> None:
    """The job begins (anew): so do the errands that follow it."""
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


# --- one errand -----------------------------------------------------------------------------------


@dataclass(frozen=True)
class TaskResult:
    """What is left to do: ``last`` changes everything in one transaction and says what came of it."""

    last: Callable[[Session, Actor], LazyMessage]
    file: File | None = None


Work = Callable[[Actor, Mapping[str, Any], Progress], TaskResult]
"""Does the long part of an errand, outside of any transaction, in the name of whoever asked.

May be called several times for one errand. Raises `PortalError` where it cannot be done; what it says is told.
"""


@dataclass(frozen=True)
class _Begun:
    id: str
    kind: str
    tries: int
    act: Actor
    payload: Mapping[str, Any]


def _begin(session: Session, act: Actor, *, errand_id: str) -> _Begun | None:
    """Take the errand up; None where it is over, or begun too often (then it is ended)."""
    row = session.get(Task, errand_id, with_for_update=True, populate_existing=True)
    if row is None or row.ended_at is not None:
        return None
    if row.tries >= TRIES:
        completion.end(session, act, row, ErrandState.refused, _WENT_WRONG)
        return None
    _begun(row, act)
    return _Begun(row.id, row.kind, row.tries, _asker(row, act), row.payload)


def _asker(row: Task, act: Actor) -> Actor:
    """An act of whoever asked, at the time of *act*; without the proof of identity, which was for then."""
    given = row.asker
    return Actor(
        at=act.at,
        person_id=row.person_id,
        person_name=given["person_name"],
        member_id=row.member_id,
        roles=frozenset(Role(one) for one in given["roles"]),
        language=given["language"],
        address=given["address"],
        user_agent=given["user_agent"],
        request_id=given["request_id"],
        authority=given["authority"],
    )


_WENT_WRONG: Final = msg("Something went wrong on our side, and nothing was changed. Please try again.")


def _end(session: Session, act: Actor, *, begun: _Begun, done: TaskResult) -> None:
    row = _held(session, begun)
    said = done.last(session, act)
    completion.end(session, act, row, ErrandState.done, said, done.file)


def _refuse(session: Session, act: Actor, *, begun: _Begun, said: LazyMessage) -> None:
    completion.end(session, act, _held(session, begun), ErrandState.refused, said)


def _held(session: Session, begun: _Begun) -> Task:
    row = db.lock(session, Task, begun.id)
    if row.state is not ErrandState.running or row.tries != begun.tries:
        raise Stopped
    return row


def doer(works: Mapping[str, Work]) -> Handler:
    """The job's handler that does the errands of the kinds in *works*."""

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
        except PortalError as refused:
            if isinstance(refused, Busy) and begun.tries < TRIES:
                raise  # nobody has decided anything: the queue brings it back
            _give_up(begun, progress.now(), refused.sentence)
        except Exception:
            if begun.tries < TRIES:
                raise  # the queue brings it back
            log.exception("errand %s (%s) is given up", begun.id, begun.kind)
            _give_up(begun, progress.now(), _WENT_WRONG)

    return do


def _give_up(begun: _Begun, now: datetime, said: LazyMessage) -> None:
    try:
        db.run(_refuse, system_actor(now), begun=begun, said=said)
    except Stopped:
        return


def teller() -> Handler:
    """The job's handler that tells of the end."""

    def tell(act: Actor, payload: Mapping[str, Any]) -> None:
        db.run(completion.tell, act, errand_id=payload["errand_id"])

    return tell


# --- sweeping -------------------------------------------------------------------------------------


def sweep(act: Actor, files: Files, *, kept: timedelta) -> None:
    """Remove passing files whose time is over, then errands that ended long ago.

    *kept*: for how long a file that was made can be downloaded, at most `SWEPT`.
    """
    for digest in db.read(_over, act, kept):
        files.remove(digest)
    db.run(_forget, act, kept)


def is_past(session: Session, act: Actor, *, kept: timedelta) -> bool:
    """Whether `sweep` may find something: a look."""
    past = Task.ended_at < act.at - min(kept, GIVEN_KEPT)
    return session.scalar(sa.select(Task.id).where(past).limit(1)) is not None


def _over(session: Session, act: Actor, kept: timedelta) -> tuple[str, ...]:
    """Files that errands refer to, but only those for which their time is over."""
    over, needed = set[str | None](), set[str | None]()
    for column, period in ((Task.given, GIVEN_KEPT), (Task.file_digest, kept)):
        for digest, ended_at in session.execute(sa.select(column, Task.ended_at).where(column.is_not(None))):
            (over if ended_at is not None and ended_at < act.at - period else needed).add(digest)
    return tuple(sorted(digest for digest in over - needed if digest))


def _forget(session: Session, act: Actor, kept: timedelta) -> None:
    session.execute(sa.delete(Task).where(Task.ended_at < act.at - SWEPT))
    # Or it would be offered again, were a longer period chosen.
    removed = Task.ended_at < act.at - kept, Task.file_digest.is_not(None)
    session.execute(sa.update(Task).where(*removed).values(file_digest=None))
