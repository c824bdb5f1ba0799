"""Prepared statements for hot paths, bulk inserts, and SQL that differs between the two databases.

Only ``COPY`` uses the driver directly, because reused psycopg cursors or a stored procedure would duplicate
code.
"""

import inspect
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from datetime import UTC, datetime
from functools import cache
from itertools import islice
from typing import Any, Concatenate, Final, overload

import sqlalchemy as sa
from sqlalchemy import exc, types
from sqlalchemy.dialects import postgresql, sqlite
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.orm import QueryableAttribute, Session
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement

from portal.db.columns import Base
from portal.db.sessions import ReadOnlySession, cached_query, get_peers, is_sqlite, prime_query

_ERROR_CLASSES: Final = (
    exc.DataError,
    exc.IntegrityError,
    exc.InterfaceError,
    exc.InternalError,
    exc.NotSupportedError,
    exc.OperationalError,
    exc.ProgrammingError,
)
"""SQLAlchemy's wrappers for the driver's exceptions of the same names (PEP 249)."""


def execute_compiled(
    session: Session,
    build: Callable[..., sa.Executable],
    shape: tuple[Hashable, ...],
    given: Mapping[str, Any],
) -> Sequence[Any]:
    """Execute ``build(*shape)`` with the parameters *given*, and return its rows.

    The statement is built once per *shape*: building it and computing its key in SQLAlchemy's cache of
    compiled SQL take longer than a simple query. Internal to `portal.db`.
    """
    result = _flush_and_get_connection(session).execute(_build_once(build, *shape), given)
    return result.all() if result.returns_rows else []


@cache
def _build_once(build: Callable[..., sa.Executable], *shape: Hashable) -> sa.Executable:
    return build(*shape)


def _flush_and_get_connection(session: Session) -> sa.Connection:
    if session.autoflush:
        session.flush()
    return session.connection()


@overload
def prepared_query[**P, M: Base](
    build: Callable[P, sa.Select[M]],
) -> Callable[Concatenate[Session, P], Sequence[M]]: ...
@overload
def prepared_query[**P](
    build: Callable[P, sa.Executable],
) -> Callable[Concatenate[Session, P], Sequence[Any]]: ...
def prepared_query(build: Callable[..., Any]) -> Callable[..., Sequence[Any]]:
    """Turn the statement builder *build* into a fast query function, for pages and sign-offs.

    Building a statement and tracking ORM objects takes several times longer than the query itself. So *build*
    is called once, with placeholders as arguments, and the rows are immutable tuples with the model's
    columns.

    Pass arguments by position. A tuple of ids is used for ``IN``, and an empty tuple returns no rows. Results
    are cached as by `cached_query`.
    """
    # Without the prefix, an UPDATE would also set any column that has the name of a parameter.
    names = tuple(f"arg_{name}" for name in inspect.signature(build).parameters)

    def build_with_placeholders() -> Any:
        return build(*map(sa.bindparam, names))

    @cached_query
    def execute(session: Session, *args: Any) -> Sequence[Any]:
        if () in args:
            return ()
        return execute_compiled(session, build_with_placeholders, (), dict(zip(names, args, strict=True)))

    return execute


def prepared_objects[**P, M: Base](
    build: Callable[P, sa.Select[M]],
) -> Callable[Concatenate[Session, P], Sequence[M]]:
    """Like `prepared_query`, but return ORM objects, which can be changed, and cache no results."""
    names = tuple(f"arg_{name}" for name in inspect.signature(build).parameters)
    placeholders: tuple[Hashable, ...] = tuple(map(sa.bindparam, names))

    def execute(session: Session, /, *args: P.args, **_kwargs: P.kwargs) -> Sequence[M]:
        return session.scalars(_build_once(build, *placeholders), dict(zip(names, args, strict=True))).all()

    return execute


def batched_query(
    key: str,
) -> Callable[[Callable[..., sa.Select[*tuple[Any, ...]]]], Callable[..., Sequence[Any]]]:
    """Like `prepared_query`, for the rows with one id in the selected column *key*. See `load_together`.

    The query function takes that id before the builder's own arguments, and the builder leaves the condition
    out. A LIMIT is dropped when several ids are loaded, so callers must ignore further rows.
    """

    def decorate(build: Callable[..., sa.Select[*tuple[Any, ...]]]) -> Callable[..., Sequence[Any]]:
        names = tuple(f"arg_{name}" for name in inspect.signature(build).parameters)

        def build_with_placeholders(is_batch: bool) -> sa.Executable:
            query = build(*map(sa.bindparam, names))
            column = query.selected_columns[key]
            wanted: sa.BindParameter[Any] = sa.bindparam("wanted")
            return query.where(column.in_(wanted)).limit(None) if is_batch else query.where(column == wanted)

        @cached_query
        def load(session: Session, wanted: str | tuple[str, ...], *args: Any) -> Sequence[Any]:
            params = {"wanted": wanted, **dict(zip(names, args, strict=True))}
            shape = (isinstance(wanted, tuple),)
            return () if () in args else execute_compiled(session, build_with_placeholders, shape, params)

        @cached_query
        def load_by_id(session: Session, ids: tuple[str, ...], *args: Any) -> Mapping[str, Sequence[Any]]:
            rows = defaultdict(list)
            for row in load(session, ids, *args):
                rows[getattr(row, key)].append(row)
            return rows

        def execute(session: Session, id_: str, *args: Any) -> Sequence[Any]:
            peers = get_peers(session, id_)
            return load_by_id(session, peers, *args).get(id_, ()) if peers else load(session, id_, *args)

        return execute

    return decorate


def get_row[M: Base](session: Session, model: type[M], *key: Any) -> M | None:
    """Return the row of *model* with this primary key as an immutable tuple, or None."""
    return first_or_none(_fetch_by_key(session, model.__table__, key))


def prime_rows[M: Base](session: Session, model: type[M], rows: Iterable[Any]) -> None:
    """Let `get_row` return these *rows*, which have all columns of *model*, without another query."""
    table = model.__table__
    for row in rows:
        key = tuple(getattr(row, column.name) for column in table.primary_key)
        result_rows: Sequence[Any] = [row]
        prime_query(session, _fetch_by_key, table, key, result=result_rows)


def get_rows[M: Base](session: Session, model: type[M], keys: Sequence[tuple[Any, ...]]) -> Sequence[M]:
    """Return the existing rows of *model* for a few dozen primary keys at most, in any order."""
    params = {f"key_{n}_{index}": part for n, key in enumerate(keys) for index, part in enumerate(key)}
    return execute_compiled(session, _select_by_keys, (model.__table__, len(keys)), params) if keys else ()


def _select_by_keys(table: sa.FromClause, count: int) -> sa.Executable:
    """Use UNION ALL: SQLite scans the whole table for ``(a, b) IN …``, and PostgreSQL may for OR."""
    columns = list(enumerate(table.primary_key))
    return sa.union_all(
        *(
            table.select().where(*(column == sa.bindparam(f"key_{n}_{index}") for index, column in columns))
            for n in range(count)
        )
    )


def list_related(
    session: Session, column: QueryableAttribute[Any], *keys: str, where: sa.ColumnElement[bool] | None = None
) -> list[Any]:
    """Return the objects whose *column* is one of *keys*, in the order of *keys* and then by primary key.

    A `ReadOnlySession` caches each key's objects, so a list page can load those of all its rows in one
    statement beforehand. *where* is part of the cache key, so it must be a constant of its module.
    """
    answers = session.answers if isinstance(session, ReadOnlySession) else {}
    loaded = answers.setdefault((column, where), {})
    wanted = (id_ for key in keys if key not in loaded for id_ in get_peers(session, key) or (key,))
    missing: dict[str, list[Any]] = {key: [] for key in wanted if key not in loaded}
    if missing:
        for row in session.scalars(_build_once(_select_related, column, where), {"keys": list(missing)}):
            missing[getattr(row, column.key)].append(row)
        loaded.update(missing)
    return [row for key in keys for row in loaded[key]]


def _select_related(column: Any, where: sa.ColumnElement[bool] | None) -> sa.Executable:
    query = (
        sa.select(column.class_).where(column.in_(sa.bindparam("keys"))).order_by(*column.table.primary_key)
    )
    return query if where is None else query.where(where)


def first_or_none[T](rows: Sequence[T]) -> T | None:
    """Return the first of *rows*, or None if it is empty."""
    return rows[0] if rows else None


@cached_query
def _fetch_by_key(session: Session, table: sa.FromClause, key: tuple[Any, ...]) -> Sequence[Any]:
    if peers := get_peers(session, key[0]):
        return _fetch_peers(session, table, peers, key[1:]).get(key[0], ())
    return execute_compiled(session, select_by_primary_key, (table,), primary_key_params(table, key))


@cached_query
def _fetch_peers(
    session: Session, table: sa.FromClause, ids: tuple[str, ...], rest: tuple[Any, ...]
) -> Mapping[str, Sequence[Any]]:
    """Return the rows whose primary key starts with one of *ids* and ends with *rest*, by that id."""
    first, *others = table.primary_key
    is_same = (column == part for column, part in zip(others, rest, strict=True))
    rows = session.execute(table.select().where(first.in_(ids), *is_same))
    return {getattr(row, first.name): [row] for row in rows}


def select_by_primary_key(table: sa.FromClause) -> sa.Select[Any]:
    """Build a SELECT by primary key, to be used with `primary_key_params`. Internal to `portal.db`."""
    return table.select().where(*(column == sa.bindparam(column.name) for column in table.primary_key))


def primary_key_params(table: sa.FromClause, key: tuple[Any, ...]) -> dict[str, Any]:
    """Map primary key column names to the values in *key*. Internal to `portal.db`."""
    return {column.name: part for column, part in zip(table.primary_key, key, strict=True)}


def fenced_subquery(query: sa.Select[Any]) -> sa.Subquery:
    """Return *query* as a subquery that neither database merges into the outer query (``OFFSET 0``).

    Use it below GROUP BY. Merged, SQLite sorts the source columns and evaluates each expression twice.
    """
    return query.offset(sa.literal_column("0")).subquery()


def search_condition(
    column: sa.ColumnElement[str] | Any, words: Iterable[Iterable[str]]
) -> sa.ColumnElement[bool]:
    """Return an SQL condition that a search column matches a parsed query. Wildcards are escaped.

    See `build_search_text` and `parse_search_query` in `portal.core.normalization`.
    """
    conditions = (
        sa.or_(sa.false(), *(column.contains(form, autoescape=True) for form in word)) for word in words
    )
    return sa.and_(sa.true(), *conditions)


class _JsonField(FunctionElement[str]):
    type = types.Text()
    inherit_cache = True


@compiles(_JsonField)
def _compile_json_field(element: _JsonField, compiler: SQLCompiler, **kw: Any) -> str:
    column, name = (compiler.process(clause, **kw) for clause in element.clauses)
    if compiler.dialect.name == "sqlite":
        return f"json_extract({column}, '$.' || {name})"
    return f"CAST(CAST({column} AS JSON) -> {name} AS TEXT)"


def json_field(column: Any, name: str) -> sa.ColumnElement[Any]:
    """Extract the key *name* from a `Json` column in SQL, without fetching the rest.

    The result is JSON text, or a value that the driver has already decoded.
    """
    return _JsonField(column, name)


def get_server_time(session: Session) -> datetime | None:
    """Return the database server's time in UTC, or None on SQLite, which has no server."""
    if is_sqlite(session):
        session.execute(sa.select(sa.literal(1)))
        return None
    server_time: datetime = session.scalars(sa.select(sa.func.clock_timestamp())).one()
    return server_time.astimezone(UTC)


def dialect_insert(session: Session, table: type[Base]) -> Any:
    """Return a dialect-specific INSERT that supports upserts (``on_conflict_do_…``)."""
    return (sqlite.insert if is_sqlite(session) else postgresql.insert)(table)


def insert_if_absent(session: Session, table: type[Base], key: str, /, **values: Any) -> bool:
    """Insert a row unless the unique column *key* conflicts, and return whether it was inserted.

    The statement is built once, for rows that every action writes.
    """
    return bool(
        execute_compiled(
            session, _build_insert_if_absent, (is_sqlite(session), table.__table__, key, *values), values
        )
    )


def _build_insert_if_absent(on_sqlite: bool, table: sa.Table, key: str, *names: str) -> Any:
    statement: Any = (sqlite.insert if on_sqlite else postgresql.insert)(table)
    statement = statement.values({name: sa.bindparam(name) for name in names})
    return statement.on_conflict_do_nothing(index_elements=[key]).returning(table.c[key])


def insert_unless(
    session: Session,
    table: type[Base],
    key: str,
    values: Mapping[str, Any],
    obstacle: sa.ColumnElement[bool],
    /,
    **params: Any,
) -> bool:
    """Like `insert_if_absent`, but insert nothing if the condition *obstacle* holds either.

    *obstacle* must be a constant of its module. Its parameters are taken from *values* and *params*.
    """
    shape = (is_sqlite(session), table.__table__, key, obstacle, *values)
    return bool(execute_compiled(session, _build_insert_unless, shape, {**values, **params}))


def _build_insert_unless(
    on_sqlite: bool, table: sa.Table, key: str, obstacle: sa.ColumnElement[bool], *names: str
) -> Any:
    row = sa.select(*(sa.bindparam(name, type_=table.c[name].type) for name in names)).where(~obstacle)
    statement: Any = (sqlite.insert if on_sqlite else postgresql.insert)(table).from_select(names, row)
    return statement.on_conflict_do_nothing(index_elements=[key]).returning(table.c[key])


def bulk_insert(
    session: Session, table: sa.FromClause, rows: Iterable[Mapping[str, Any]], *, batch: int = 5_000
) -> int:
    """Insert rows without the ORM, in batches to bound memory use, and return their count."""
    assert isinstance(table, sa.Table)
    remaining, count = iter(rows), 0
    while chunk := list(islice(remaining, batch)):
        count += len(chunk)
        _flush_and_get_connection(session).execute(_build_once(sa.insert, table), chunk)
    return count


def bulk_copy(session: Session, table: sa.FromClause, columns: Mapping[str, Sequence[Any]]) -> None:
    """Insert many rows, given by column, as fast as possible. Uses COPY on PostgreSQL.

    Column types do not convert the values, so pass them as the driver expects: canonical JSON text for a
    `Json` column.
    """
    assert isinstance(table, sa.Table)
    session.flush()
    names = ", ".join(columns)
    rows = zip(*columns.values(), strict=True)
    if is_sqlite(session):
        placeholders = ", ".join("?" * len(columns))
        records = list(rows)
        if records:
            session.connection().exec_driver_sql(
                f"INSERT INTO {table.name} ({names}) VALUES ({placeholders})",  # noqa: S608 - the names come from our own code
                records,
            )
        return
    _copy_rows(session.connection(), f"COPY {table.name} ({names}) FROM STDIN", rows)


def _copy_rows(connection: sa.Connection, sql: str, rows: Iterable[Sequence[Any]]) -> None:
    """Run COPY on the driver's connection, because SQLAlchemy has no API for it."""
    driver: Any = connection.connection.driver_connection
    try:
        with driver.cursor() as cursor, cursor.copy(sql) as copy:
            for row in rows:
                copy.write_row(row)
    except connection.dialect.loaded_dbapi.Error as error:
        raise _wrap_driver_error(connection, sql, error) from error


def _wrap_driver_error(connection: sa.Connection, sql: str, error: Any) -> Exception:
    """Wrap an *error* from *sql* that ran on the driver in a `DBAPIError`.

    After a disconnect the pool is replaced. Otherwise each pooled connection would wait for the same timeout.
    """
    if connection.dialect.is_disconnect(error, connection.connection, None):
        connection.invalidate(error)
        connection.engine.dispose()
    driver = connection.dialect.loaded_dbapi
    wrappers = (kind for kind in _ERROR_CLASSES if isinstance(error, getattr(driver, kind.__name__)))
    return next(wrappers, exc.DBAPIError)(sql, None, error)
