"""Statements that are asked often, or that the two databases spell differently."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from datetime import UTC, datetime
from functools import cache
from itertools import islice
from typing import Any, Concatenate, Final, ParamSpec, TypeVar, overload

import sqlalchemy as sa
from sqlalchemy import types
from sqlalchemy.dialects import postgresql, sqlite
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.orm import Session
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement

from portal.db.columns import Base
from portal.db.compiled import Compiled, failure
from portal.db.sessions import Reading, cached_query, is_sqlite

P = ParamSpec("P")
T = TypeVar("T")
M = TypeVar("M", bound=Base)

_FEW: Final = 8
"""Up to so many ids that are asked for, or rows that are inserted, each number has a statement of its own."""
_compiled: dict[Hashable, Compiled] = {}


def rows_of(
    session: Session,
    build: Callable[..., sa.Executable],
    shape: tuple[Hashable, ...],
    given: Mapping[str, Any],
) -> Sequence[Any]:
    """The rows of ``build(*shape)``, whose placeholders are *given*; it is built once (for this package)."""
    bind = session.get_bind()
    key = bind.dialect.name, build, shape
    if (statement := _compiled.get(key)) is None:
        statement = _compiled[key] = Compiled(build(*shape), bind.dialect)
    # At READ COMMITTED each statement sees its own moment anyway, and who only reads holds no lock.
    is_alone = isinstance(session, Reading) and not session.in_transaction() and not is_sqlite(session)
    if is_alone and statement.only_reads and isinstance(bind, sa.Engine):
        return statement.rows_alone(bind, given)
    return statement.rows(_flushed(session), given)


def _flushed(session: Session) -> sa.Connection:
    if session.autoflush:
        session.flush()
    return session.connection()


@overload
def prepared(build: Callable[P, sa.Select[M]]) -> Callable[Concatenate[Session, P], Sequence[M]]: ...
@overload
def prepared(build: Callable[P, sa.Executable]) -> Callable[Concatenate[Session, P], Sequence[Any]]: ...
def prepared(build: Callable[..., Any]) -> Callable[..., Sequence[Any]]:
    """What gives the rows of the statement that *build* makes; for what pages and sign-offs ask.

    Putting a statement together and keeping track of its rows take several times as long as the database.
    So *build* is called once, with placeholders for its arguments, and the rows have their model's columns
    but cannot be changed. Arguments are given by position; a tuple of ids is for ``IN``, and an empty one
    finds nothing. It is asked `cached_query`, unless one of them is a time.
    """
    names = tuple(inspect.signature(build).parameters)
    for_many = cache(lambda: build(*map(sa.bindparam, names)))

    def for_few(*places: str | tuple[str, ...]) -> Any:
        return build(
            *(sa.bindparam(one) if isinstance(one, str) else [*map(sa.bindparam, one)] for one in places)
        )

    def afresh(session: Session, *given: Any) -> Sequence[Any]:
        values = dict(zip(names, given, strict=True))
        places: list[str | tuple[str, ...]] = [*names]
        for number, one in enumerate(given):
            if isinstance(one, tuple):
                if len(one) > _FEW:
                    return _flushed(session).execute(for_many(), values).all()
                each = {f"{names[number]}__{place}": value for place, value in enumerate(one)}
                values, places[number] = values | each, tuple(each)
        return rows_of(session, for_few, tuple(places), values)

    remembered = cached_query(afresh)

    def ask(session: Session, *given: Any) -> Sequence[Any]:
        if () in given:
            return ()
        lasts = isinstance(session, Reading) and not any(isinstance(one, datetime) for one in given)
        return (remembered if lasts else afresh)(session, *given)

    return ask


def row(session: Session, model: type[M], *key: Any) -> M | None:
    """The row of *model* with this primary key, as `prepared` gives them; None if there is none."""
    return first(_with_key(session, model.__table__, key))


def rows(session: Session, model: type[M], keys: Sequence[tuple[Any, ...]]) -> Sequence[M]:
    """Those rows of *model* that there are with these primary keys, some dozens at most; in any order."""
    given = {f"key_{n}_{place}": part for n, key in enumerate(keys) for place, part in enumerate(key)}
    return rows_of(session, _by_keys, (model.__table__, len(keys)), given) if keys else ()


def _by_keys(table: sa.FromClause, count: int) -> sa.Executable:
    """Not ``(a, b) IN …``, for which SQLite reads the whole table; nor OR, for which PostgreSQL may."""
    parts = list(enumerate(table.primary_key))
    return sa.union_all(
        *(
            table.select().where(*(column == sa.bindparam(f"key_{n}_{place}") for place, column in parts))
            for n in range(count)
        )
    )


def first(rows: Sequence[T]) -> T | None:
    """The first of *rows*; None if there is none."""
    return rows[0] if rows else None


@cached_query
def _with_key(session: Session, table: sa.FromClause, key: tuple[Any, ...]) -> Sequence[Any]:
    return rows_of(session, by_key, (table,), keyed(table, key))


def by_key(table: sa.FromClause) -> sa.Select[Any]:
    """The SELECT of one row, whose placeholders `keyed` fills (for this package)."""
    return table.select().where(*(column == sa.bindparam(column.name) for column in table.primary_key))


def keyed(table: sa.FromClause, key: tuple[Any, ...]) -> dict[str, Any]:
    """The parts of a primary key, by their columns' names (for this package)."""
    return {column.name: part for column, part in zip(table.primary_key, key, strict=True)}


def holds(column: sa.ColumnElement[str] | Any, words: Iterable[Iterable[str]]) -> sa.ColumnElement[bool]:
    """That *column*, kept by `portal.core.normalization.stored`, holds what `asked` gave; without wildcards."""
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
    return bool(rows_of(session, _unless_taken, (is_sqlite(session), table.__table__, key, *values), values))


def _unless_taken(on_sqlite: bool, table: sa.Table, key: str, *names: str) -> Any:
    statement: Any = (sqlite.insert if on_sqlite else postgresql.insert)(table)
    statement = statement.values({name: sa.bindparam(name) for name in names})
    return statement.on_conflict_do_nothing(index_elements=[key]).returning(table.c[key])


def _inserting(table: sa.Table, count: int, *names: str) -> sa.Insert:
    return table.insert().values(
        [
            {name: sa.bindparam(f"{name}__{n}", type_=table.c[name].type) for name in names}
            for n in range(count)
        ]
    )


def bulk_insert(
    session: Session, table: sa.FromClause, rows: Iterable[Mapping[str, Any]], *, batch: int = 5_000
) -> int:
    """Insert rows past the ORM, in batches, so that memory does not grow with their number; how many."""
    assert isinstance(table, sa.Table)
    left, count = iter(rows), 0
    while some := list(islice(left, batch)):
        count += len(some)
        if len(some) > _FEW or len(some[0]) < len(table.columns):  # defaults are SQLAlchemy's business
            session.execute(table.insert(), some)
        else:
            given = {f"{name}__{n}": value for n, one in enumerate(some) for name, value in one.items()}
            rows_of(session, _inserting, (table, len(some), *some[0]), given)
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
    _copy(session.connection(), f"COPY {table.name} ({names}) FROM STDIN", rows)


def _copy(connection: sa.Connection, sql: str, rows: Iterable[Sequence[Any]]) -> None:
    driver: Any = connection.connection.driver_connection
    try:
        with driver.cursor() as cursor, cursor.copy(sql) as copy:
            for row in rows:
                copy.write_row(row)
    except connection.dialect.loaded_dbapi.Error as error:
        raise failure(connection, sql, error) from error
