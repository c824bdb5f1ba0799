"""Enqueue, query and cancel background tasks. `portal.tasks.runner` runs them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.jobs import queue
from portal.tasks.completion import TELL, finish
from portal.tasks.dto import ErrandView, File, NextLink, Step, Unit, view_of
from portal.tasks.models import ERRAND_MOVES, LONGEST_KEY, ErrandState, Task
from portal.tasks.runner import (
    Doing,
    Files,
    Progress,
    Stopped,
    TaskResult,
    Work,
    doer,
    is_past,
    sweep,
    teller,
)

__all__ = [
    "DO",
    "TELL",
    "Doing",
    "ErrandState",
    "ErrandView",
    "File",
    "Files",
    "NextLink",
    "Progress",
    "Step",
    "Stopped",
    "TaskResult",
    "Unit",
    "Work",
    "ask",
    "by_key",
    "cancel",
    "doer",
    "errand",
    "file_of",
    "finish",
    "follow",
    "is_past",
    "mine",
    "seen",
    "sweep",
    "teller",
    "unseen",
]

DO: Final = "errands.do"
"""Job kind that runs a task."""
MOST: Final = 100
"""Maximum number of tasks in a user's task list."""
_SHOWN: Final = 20


# --- Creating tasks ---


def ask(
    session: Session,
    act: Actor,
    *,
    kind: str,
    key: str,
    title: LazyMessage,
    steps: Sequence[Step],
    payload: Mapping[str, Any],
    onward: NextLink | None = None,
    given: str | None = None,
    can_cancel: bool = True,
) -> str:
    """Enqueue a task for the acting person and return its ID.

    The caller must check permissions. The call is idempotent: if this person has an unfinished task with the
    same *key*, its ID is returned. *given* is the digest of the temporary file that the task reads.
    """
    key = key if len(key) <= LONGEST_KEY else digest_of(key)
    existing = _open(session, act, key)
    if existing is not None:
        return existing
    row = _row(act, kind=kind, key=key, title=title, steps=steps, payload=payload, onward=onward)
    row.given, row.can_cancel, row.tells = given, can_cancel, True
    session.add(row)
    session.flush()
    queue.add(session, DO, f"{DO}:{row.id}", {"errand_id": row.id}, act.at)
    return row.id


def follow(
    session: Session,
    act: Actor,
    *,
    kind: str,
    key: str,
    title: LazyMessage,
    steps: Sequence[Step],
    onward: NextLink,
) -> str | None:
    """Create a task that shows the acting person the progress of another package's job.

    The job reports through `JobProgress` and `finish_tracking`, and its package sends its own completion
    message. Return the task's ID, or None for the system actor.
    """
    if act.person_id is None:
        return None
    existing = _open(session, act, key)
    if existing is not None:
        return existing
    row = _row(act, kind=kind, key=key, title=title, steps=steps, payload={}, onward=onward)
    row.can_cancel, row.tells = False, False
    session.add(row)
    session.flush()
    return row.id


def _open(session: Session, act: Actor, key: str) -> str | None:
    return session.scalar(
        sa.select(Task.id).where(Task.person_id == act.person_id, Task.key == key, Task.ended_at.is_(None))
    )


def _row(
    act: Actor,
    *,
    kind: str,
    key: str,
    title: LazyMessage,
    steps: Sequence[Step],
    payload: Mapping[str, Any],
    onward: NextLink | None,
) -> Task:
    asker = {
        "person_name": act.person_name,
        "roles": sorted(role.value for role in act.roles),
        "language": act.language,
        "address": act.address,
        "user_agent": act.user_agent,
        "request_id": act.request_id,
        "authority": act.authority,
    }
    return Task(
        id=new_id(),
        kind=kind,
        key=key,
        person_id=act.person_id,
        member_id=act.member_id,
        asker=asker,
        title=title.as_json(),
        steps=[step.as_json() for step in steps],
        payload=dict(payload),
        onward={"path": onward.path, "label": onward.label.as_json()} if onward else None,
        state=ErrandState.waiting,
        tries=0,
        step=0,
        done=0,
        asked_at=act.at,
    )


# --- The user's own tasks ---


def _own(session: Session, act: Actor, errand_id: str, *, lock: bool = False) -> Task:
    """Return the task if this person started it for the same company. Staff have no wider access."""
    require_permission(act, Permission.errand_use)
    row = db.lock(session, Task, errand_id) if lock else session.get(Task, errand_id)
    owner = None if row is None else (row.person_id, row.member_id)
    if row is None or act.person_id is None or owner != (act.person_id, act.member_id):
        raise NotFound
    return row


def errand(session: Session, act: Actor, *, errand_id: str) -> ErrandView:
    """Return one of the actor's tasks. Raise `NotFound` for anyone else's."""
    return view_of(_own(session, act, errand_id))


def mine(session: Session, act: Actor) -> tuple[ErrandView, ...]:
    """Return the tasks this person started for the current seat's company, newest first."""
    require_permission(act, Permission.errand_use)
    return tuple(view_of(row) for row in session.scalars(_of(act.person_id, act.member_id).limit(MOST)))


def unseen(session: Session, act: Actor) -> tuple[ErrandView, ...]:
    """Return the person's tasks that are unfinished or whose result is unseen, in one index lookup."""
    return tuple(view_of(row) for row in _unseen(session, act.person_id, act.member_id))


@db.prepared
def _unseen(person_id: str | None, member_id: str | None) -> sa.Select[Task]:
    return _of(person_id, member_id).where(Task.seen_at.is_(None)).limit(_SHOWN)


def _of(person_id: str | None, member_id: str | None) -> sa.Select[Task]:
    return (
        sa.select(Task)
        .where(Task.person_id == person_id, Task.member_id.is_not_distinct_from(member_id))
        .order_by(Task.id.desc())
    )


def by_key(session: Session, key: str) -> ErrandView | None:
    """Return the latest task with this key, for the package that owns it. The caller checks access."""
    row = session.scalars(sa.select(Task).where(Task.key == key).order_by(Task.id.desc()).limit(1)).first()
    return None if row is None else view_of(row)


def file_of(session: Session, act: Actor, *, errand_id: str) -> File:
    """Return the task's result file. Raise `NotFound` if there is none or it has expired."""
    task = view_of(_own(session, act, errand_id))
    if not task.made_a_file:
        raise NotFound
    if task.file is None:
        raise NotFound(msg("The file is no longer kept. Ask for it again."))
    return task.file


def seen(session: Session, act: Actor, *, errand_id: str) -> None:
    """Record that the user has seen the task's result, so that it is not reported again."""
    row = _own(session, act, errand_id, lock=True)
    if row.ended_at is not None and row.seen_at is None:
        row.seen_at = act.at


def cancel(session: Session, act: Actor, *, errand_id: str) -> ErrandView:
    """Cancel a task. Raise `Conflict` if it has ended or cannot be cancelled.

    A worker running the task notices at its next progress report, or at the latest when it tries to commit.
    """
    row = _own(session, act, errand_id, lock=True)
    if row.ended_at is not None:
        raise Conflict(msg("This is over already."))
    if not row.can_cancel:
        raise Conflict(msg("This cannot be stopped any more."))
    row.state = transition(ERRAND_MOVES, row.state, ErrandState.cancelled, msg("The work"))
    row.ended_at = row.seen_at = act.at
    row.said = msg("You stopped this. Nothing was changed.").as_json()
    session.flush()
    return view_of(row)
