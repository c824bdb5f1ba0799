"""Who waits for whom on PostgreSQL. On SQLite there is one writer at a time, and these only read."""

from __future__ import annotations

from typing import Any, TypeVar

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.errors import NotFound
from portal.db.columns import Base
from portal.db.sessions import is_sqlite
from portal.db.statements import by_key, first, keyed, rows_of

M = TypeVar("M", bound=Base)


def lock(session: Session, model: type[M], key: Any) -> M:
    """The row of *model* with this primary key, locked until the transaction ends and read afresh.

    Raises `NotFound` if there is none.
    """
    if model.is_shared and not is_sqlite(session):
        session.execute(sa.select(sa.func.pg_advisory_xact_lock(_queue(key))))
    row = session.get(model, key, with_for_update=True, populate_existing=True)
    if row is None:
        raise NotFound
    return row


def hold(session: Session, model: type[M], *key: Any) -> M | None:
    """As `lock`, for a row that is only read; None if there is none. Others may still refer to it."""
    return first(rows_of(session, _holding, (model.__table__,), keyed(model.__table__, key)))


def _holding(table: sa.FromClause) -> sa.Executable:
    return by_key(table).with_for_update(key_share=True)  # FOR NO KEY UPDATE


def share(session: Session, model: type[M], key: str) -> M:
    """The row, to be read. Until the transaction ends others may `share` it too, and nobody may `lock` it.

    Raises `NotFound` if there is none. Whoever shares a row must not lock it afterwards: two such would wait
    for each other.
    """
    assert model.is_shared
    row: M | None = first(rows_of(session, _sharing, (model.__table__, is_sqlite(session)), {"id": key}))
    if row is None:
        raise NotFound
    return row


def _sharing(table: sa.FromClause, on_sqlite: bool) -> sa.Executable:
    if on_sqlite:
        return by_key(table)
    turn = sa.select(sa.func.pg_advisory_xact_lock_shared(_queue(sa.bindparam("id")))).scalar_subquery()
    return by_key(table).where(turn.is_not(None)).with_for_update(read=True)


def _queue(name: Any) -> sa.ColumnElement[int]:
    """The number of an advisory lock. Those are given in the order of asking, which locks on rows are not.

    A FOR SHARE passes a FOR UPDATE that waits: a vote could not be closed while sign-offs keep coming.
    """
    return sa.func.hashtextextended(name, 0)


def in_turn(session: Session, what: str) -> None:
    """Wait until no other transaction does *what*, and keep others from it until this one ends.

    For what no row stands for yet. On SQLite there is one writer anyway. It waits as long as a statement may
    take, not only as long as for a lock: whoever is before may have 100,000 works to compare.
    """
    if is_sqlite(session):
        return
    usual = session.scalar(sa.select(sa.func.current_setting("lock_timeout")))
    session.execute(sa.select(sa.func.set_config("lock_timeout", "0", True)))
    session.execute(sa.select(sa.func.pg_advisory_xact_lock(_queue(what))))
    session.execute(sa.select(sa.func.set_config("lock_timeout", usual, True)))
