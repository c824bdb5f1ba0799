"""Who waits for whom on PostgreSQL. On SQLite there is one writer at a time, and these only read."""

from __future__ import annotations

from typing import Any, TypeVar

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.db.columns import Base
from portal.db.sessions import is_sqlite
from portal.kernel.errors import NotFound

M = TypeVar("M", bound=Base)


def lock(session: Session, model: type[M], key: Any) -> M:
    """The row of *model* with this primary key, locked until the transaction ends and read afresh.

    Raises `NotFound` if there is none.
    """
    row = session.get(model, key, with_for_update=True, populate_existing=True)
    if row is None:
        raise NotFound
    return row


def in_turn(session: Session, what: str) -> None:
    """Wait until no other transaction does *what*, and keep others from it until this one ends.

    For what no row stands for yet. On SQLite there is one writer anyway. It waits as long as a statement may
    take, not only as long as for a lock: whoever is before may have 100,000 works to compare.
    """
    if is_sqlite(session):
        return
    usual = session.scalar(sa.select(sa.func.current_setting("lock_timeout")))
    session.execute(sa.select(sa.func.set_config("lock_timeout", "0", True)))
    session.execute(sa.select(sa.func.pg_advisory_xact_lock(sa.func.hashtextextended(what, 0))))
    session.execute(sa.select(sa.func.set_config("lock_timeout", usual, True)))
