"""Statements that are asked often, or that the two databases spell differently."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, datetime
from functools import cache
from typing import Any, Concatenate, ParamSpec, TypeVar, overload

import sqlalchemy as sa
from sqlalchemy import types
from sqlalchemy.dialects import postgresql, sqlite
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.orm import Session
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement

from portal.db.columns import Base
from portal.db.sessions import is_sqlite, once

P = ParamSpec("P")
T = TypeVar("T")
M = TypeVar("M", bound=Base)


@overload
def prepared(build: Callable[P, sa.Select[M]]) -> Callable[Concatenate[Session, P], Sequence[M]]: ...
@overload
def prepared(build: Callable[P, sa.Executable]) -> Callable[Concatenate[Session, P], Sequence[Any]]: ...
def prepared(build: Callable[..., Any]) -> Callable[..., Sequence[Any]]:
    """What gives the rows of the SELECT that *build* makes; for what every page or sign-off asks.

    Putting a statement together and keeping track of its rows take several times as long as the database.
    So *build* is called once, with placeholders for its arguments, and the rows have their model's columns
    but cannot be changed. Arguments are given by position; a tuple is for ``IN``, and an empty one finds
    nothing. It is asked `once`, unless one of them is a time.
    """
    names = tuple(inspect.signature(build).parameters)
    statement = cache(lambda: build(*map(sa.bindparam, names)))

    def rows(session: Session, *given: Any) -> Sequence[Any]:
        return _rows(session, statement(), dict(zip(names, given, strict=True)))

    remembered = once(rows)

    def ask(session: Session, *given: Any) -> Sequence[Any]:
        if () in given:
            return ()
        return (rows if any(isinstance(one, datetime) for one in given) else remembered)(session, *given)

    return ask


def row(session: Session, model: type[M], *key: Any) -> M | None:
    """The row of *model* with this primary key, as `prepared` gives them; None if there is none."""
    return first(_with_key(session, model.__table__, key))


def first(rows: Sequence[T]) -> T | None:
    """The first of *rows*; None if there is none."""
    return rows[0] if rows else None


@once
def _with_key(session: Session, table: sa.FromClause, key: tuple[Any, ...]) -> Sequence[Any]:
    given = {column.name: part for column, part in zip(table.primary_key, key, strict=True)}
    return _rows(session, _by_key(table), given)


@cache
def _by_key(table: sa.FromClause) -> sa.Executable:
    return table.select().where(*(column == sa.bindparam(column.name) for column in table.primary_key))


def _rows(session: Session, statement: sa.Executable, given: Mapping[str, Any]) -> Sequence[Any]:
    if session.autoflush:
        session.flush()
    return session.connection().execute(statement, given).all()


def holds(column: sa.ColumnElement[str] | Any, words: Iterable[Iterable[str]]) -> sa.ColumnElement[bool]:
    """That *column*, kept by `portal.kernel.folding.stored`, holds what `asked` gave; without wildcards."""
    conditions = (
        sa.or_(sa.false(), *(column.contains(form, autoescape=True) for form in word)) for word in words
    )
    return sa.and_(sa.true(), *conditions)


class _JsonField(FunctionElement[str]):
    type = types.Text()
    inherit_cache = True


@compiles(_JsonField)
def _taking_out(element: _JsonField, compiler: SQLCompiler, **kw: Any) -> str:
    column, name = (compiler.process(one, **kw) for one in element.clauses)
    if compiler.dialect.name == "sqlite":
        return f"json_extract({column}, '$.' || {name})"
    return f"CAST(CAST({column} AS JSON) -> {name} AS TEXT)"


def json_field(column: Any, name: str) -> sa.ColumnElement[Any]:
    """The member *name* of a `Json` column, taken out by the database: the rest is not read.

    What comes back is JSON text, or a value that the driver has read already.
    """
    return _JsonField(column, name)


def clock(session: Session) -> datetime | None:
    """The time (UTC) on the database's machine; None where the database is a file of this one."""
    if is_sqlite(session):
        session.execute(sa.select(sa.literal(1)))
        return None
    there: datetime = session.scalars(sa.select(sa.func.clock_timestamp())).one()
    return there.astimezone(UTC)


def insert(session: Session, table: type[Base]) -> Any:
    """An INSERT that can say what to do where the row is there already (``on_conflict_do_…``)."""
    return (sqlite.insert if is_sqlite(session) else postgresql.insert)(table)


def insert_new(session: Session, table: type[Base], key: str, /, **values: Any) -> bool:
    """Insert a row unless its unique column *key* is taken; whether it was. For what every act writes."""
    return bool(_rows(session, _inserting(is_sqlite(session), table, key), values))


@cache
def _inserting(is_sqlite: bool, table: Any, key: str) -> Any:
    statement: Any = (sqlite.insert if is_sqlite else postgresql.insert)(table.__table__)
    return statement.on_conflict_do_nothing(index_elements=[key]).returning(table.__table__.c[key])


@cache
def _into(table: sa.Table) -> sa.Insert:
    return table.insert()


def bulk_insert(
    session: Session, table: sa.FromClause, rows: Iterable[Mapping[str, Any]], *, batch: int = 5_000
) -> int:
    """Insert many rows in batches, so that memory does not grow with their number; how many."""
    assert isinstance(table, sa.Table)
    waiting: list[Mapping[str, Any]] = []
    count = 0
    for row in rows:
        waiting.append(row)
        if len(waiting) == batch:
            session.execute(_into(table), waiting)
            count += len(waiting)
            waiting = []
    if waiting:
        session.execute(_into(table), waiting)
        count += len(waiting)
    return count


def bulk_copy(session: Session, table: sa.FromClause, columns: Mapping[str, Sequence[Any]]) -> None:
    """Insert very many rows, given by column, the quickest way there is: as the driver stores them.

    No type of the columns is asked: a `Json` column takes canonical JSON as text. On PostgreSQL it is COPY.
    """
    assert isinstance(table, sa.Table)
    session.flush()
    names = ", ".join(columns)
    rows = zip(*columns.values(), strict=True)
    if is_sqlite(session):
        places = ", ".join("?" * len(columns))
        given = list(rows)
        if given:
            session.connection().exec_driver_sql(
                f"INSERT INTO {table.name} ({names}) VALUES ({places})",  # noqa: S608 - our own names
                given,
            )
        return
    driver: Any = session.connection().connection.driver_connection
    with driver.cursor() as cursor, cursor.copy(f"COPY {table.name} ({names}) FROM STDIN") as copy:
        for row in rows:
            copy.write_row(row)
