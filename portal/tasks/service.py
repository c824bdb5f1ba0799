"""Asking for an errand, looking at one's own, stopping it. How they are done is in `doing`."""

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
"""The kind of job that does an errand."""
MOST: Final = 100
"""Errands on the list of one's own."""
_SHOWN: Final = 20


# --- asking ---------------------------------------------------------------------------------------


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
    """Have the worker do this for the act's person, who may wait for it or go; the errand's id.

    What may be asked for is the caller's to decide. The same *key*, asked by the same person while it is
    not ended, is the same errand. *given* is the digest of a passing file that is read.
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
    """Show the act's person how a job goes that is another room's own; it tells by `Doing`, and by `finish`.

    Its end is told by that room's own message. None for an act of the portal itself.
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
        steps=[one.as_json() for one in steps],
        payload=dict(payload),
        onward={"path": onward.path, "label": onward.label.as_json()} if onward else None,
        state=ErrandState.waiting,
        tries=0,
        step=0,
        done=0,
        asked_at=act.at,
    )


# --- one's own ------------------------------------------------------------------------------------


def _own(session: Session, act: Actor, errand_id: str, *, lock: bool = False) -> Task:
    """The errand, if this person asked for it in this seat's name; staff have no right to others' either."""
    require_permission(act, Permission.errand_use)
    row = db.lock(session, Task, errand_id) if lock else session.get(Task, errand_id)
    whose = None if row is None else (row.person_id, row.member_id)
    if row is None or act.person_id is None or whose != (act.person_id, act.member_id):
        raise NotFound
    return row


def errand(session: Session, act: Actor, *, errand_id: str) -> ErrandView:
    """One errand of one's own; `NotFound` for everybody else's."""
    return view_of(_own(session, act, errand_id))


def mine(session: Session, act: Actor) -> tuple[ErrandView, ...]:
    """What this person asked for in this seat's name, the newest first."""
    require_permission(act, Permission.errand_use)
    return tuple(view_of(row) for row in session.scalars(_of(act.person_id, act.member_id).limit(MOST)))


def unseen(session: Session, act: Actor) -> tuple[ErrandView, ...]:
    """The person's errands that run, or whose end was not on the screen yet: one look into an index."""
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
    """The latest errand of a key, for the room that made it. Access is the caller's."""
    row = session.scalars(sa.select(Task).where(Task.key == key).order_by(Task.id.desc()).limit(1)).first()
    return None if row is None else view_of(row)


def file_of(session: Session, act: Actor, *, errand_id: str) -> File:
    """The file that the errand made. Raises `NotFound` where there is none, or its time is over."""
    found = view_of(_own(session, act, errand_id))
    if not found.made_a_file:
        raise NotFound
    if found.file is None:
        raise NotFound(msg("The file is no longer kept. Ask for it again."))
    return found.file


def seen(session: Session, act: Actor, *, errand_id: str) -> None:
    """The end was on the screen: it is not told again."""
    row = _own(session, act, errand_id, lock=True)
    if row.ended_at is not None and row.seen_at is None:
        row.seen_at = act.at


def cancel(session: Session, act: Actor, *, errand_id: str) -> ErrandView:
    """Stop it. Raises `Conflict` where it is over, or must not be stopped.

    A worker that has it notices when it next gives word, at the latest when it wants to finish.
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
