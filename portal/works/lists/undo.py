"""The last change of a draft can be undone once: what it took out is kept aside for a day. For this room.

Nothing of it goes through this process: rows are copied inside the database, however many there are.
"""

from __future__ import annotations

from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.works import remarks
from portal.works.models import InvalidRow, StagedWork, Undo, Work, WorksList

_STAGED = StagedWork.__table__.columns
_WORK = Work.__table__.columns
_SAME = [column.name for column in _STAGED if column.name not in {"upload_id", "number", "target", "same"}]


def remember(
    session: Session,
    act: Actor,
    row: WorksList,
    *,
    taken: sa.ColumnElement[bool],
    added_from: int | None,
    mending: bool = False,
) -> None:
    """Before a change of the list *row*: keep the rows that it takes out, and from which number on it adds.

    *taken* is a condition on `Work`; *added_from* None where nothing is added. The change before it can
    not be undone any more then. *mending*: it changes which rows wait to be mended.
    """
    forget(session, row)
    kept = new_id()
    chosen = sa.select(
        sa.literal(kept, type_=_STAGED["upload_id"].type), _WORK["number"], *(_WORK[name] for name in _SAME)
    ).where(_WORK["list_id"] == row.id, taken)
    session.execute(sa.insert(StagedWork).from_select(["upload_id", "number", *_SAME], chosen))
    session.add(
        Undo(
            list_id=row.id,
            version=row.version + 1,
            kept_id=kept,
            added_from=added_from,
            changed_at=act.at,
            to_mend=_waiting(session, row) if mending else None,
        )
    )
    session.flush()


def _waiting(session: Session, row: WorksList) -> list[dict[str, Any]]:
    """The rows that wait to be mended: 2,000 at most, and seldom more than a few."""
    found = session.scalars(sa.select(InvalidRow).where(InvalidRow.list_id == row.id))
    return [{name: getattr(one, name) for name in _TO_MEND} for one in found]


_TO_MEND: Final = ("number", "line", "cells", "problems")


def forget(session: Session, row: WorksList) -> None:
    """What was kept of the list's last change is not needed any more."""
    old = session.get(Undo, row.id)
    if old is not None:
        session.execute(sa.delete(StagedWork).where(StagedWork.upload_id == old.kept_id))
        session.delete(old)
        session.flush()


def is_possible(session: Session, row: WorksList) -> bool:
    """Whether the list is as its last change left it, and that change is still kept."""
    return session.scalar(sa.select(Undo.version).where(Undo.list_id == row.id)) == row.version


def restore(session: Session, row: WorksList) -> None:
    """Make the rows of the list what they were before its last change (which must be possible)."""
    last = session.get_one(Undo, row.id)
    if last.added_from is not None:
        session.execute(sa.delete(Work).where(Work.list_id == row.id, Work.number >= last.added_from))
    chosen = sa.select(
        sa.literal(row.id, type_=_WORK["list_id"].type), _STAGED["number"], *(_STAGED[n] for n in _SAME)
    ).where(_STAGED["upload_id"] == last.kept_id)
    again = sa.select(_STAGED["number"]).where(_STAGED["upload_id"] == last.kept_id)
    session.execute(sa.delete(Work).where(Work.list_id == row.id, Work.number.in_(again)))
    session.execute(sa.insert(Work).from_select(["list_id", "number", *_SAME], chosen))
    if last.added_from == 1:
        remarks.renumbered(session, row)
    if last.to_mend is not None:
        session.execute(sa.delete(InvalidRow).where(InvalidRow.list_id == row.id))
        session.add_all(InvalidRow(list_id=row.id, **one) for one in last.to_mend)
    forget(session, row)
