"""A statement that SQLAlchemy writes once, and that is handed to the driver from then on.

For each execution SQLAlchemy makes a context, a cursor and a description of the result, which take longer
than PostgreSQL takes to answer. Here they are kept. SQL, column types, errors and connections stay
SQLAlchemy's (docs/decisions/0029).
"""

from __future__ import annotations

from collections import namedtuple
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.engine import Dialect
from sqlalchemy.exc import DBAPIError
from sqlalchemy.pool import PoolProxiedConnection

_KEPT_ROWS: Final = 50
"""A cursor holds on to its last result: one that had more rows is not used again."""


class Compiled:
    """*statement* in the SQL of *dialect*. Its placeholders are what has no value: all else is in its text.

    Seeing a ``LIMIT 1`` or the state that is asked for, PostgreSQL makes one plan for all executions.
    """

    def __init__(self, statement: Any, dialect: Dialect) -> None:
        class WithConstants(dialect.statement_compiler):  # type: ignore[name-defined, misc]
            def visit_bindparam(self, bind: sa.BindParameter[Any], **kw: Any) -> Any:
                return super().visit_bindparam(bind, **kw | {"literal_binds": not bind.required})

        written = WithConstants(dialect, statement)
        if written.prefetch:
            raise ValueError(f"{written.prefetch[0]} needs a value: no default is filled in here")
        self._sql: str = written.string
        self.only_reads: bool = statement.is_select and " FOR " not in self._sql  # UPDATE, SHARE
        self._going = [
            (name, written.binds[name].type.dialect_impl(dialect).bind_processor(dialect))
            for name in (written.positiontup if dialect.positional else written.bind_names.values())
        ]
        self._types = [column.type.dialect_impl(dialect) for column in statement.exported_columns]
        self._row: Callable[[Sequence[Any]], Any] | None = None

    def rows(self, connection: sa.Connection, given: Mapping[str, Any]) -> list[Any]:
        """Its rows for the values *given*, as named tuples. Raises `DBAPIError` as SQLAlchemy does."""
        try:
            return self._rows(connection, connection.connection, given)
        except connection.dialect.loaded_dbapi.Error as error:
            raise failure(connection, self._sql, error) from error

    def rows_alone(self, engine: sa.Engine, given: Mapping[str, Any]) -> list[Any]:
        """As `rows`, outside any transaction of PostgreSQL: one round trip, not three."""
        try:
            with closing(engine.raw_connection()) as pooled:
                driver: Any = pooled.driver_connection
                try:
                    driver.autocommit = True
                    found = self._rows(engine, pooled, given)
                    driver.autocommit = False
                except BaseException as error:
                    if not _gave_up(engine, pooled, error):
                        pooled.invalidate(error)  # nobody else must get one that commits each statement
                    raise
        except engine.dialect.loaded_dbapi.Error as error:
            raise _as_sqlalchemys(self._sql, error, engine.dialect) from error
        return found

    def _rows(
        self, bind: sa.Engine | sa.Connection, pooled: PoolProxiedConnection, given: Mapping[str, Any]
    ) -> list[Any]:
        dialect = bind.dialect
        named = [(name, convert(given[name]) if convert else given[name]) for name, convert in self._going]
        values: Any = tuple(value for _name, value in named) if dialect.positional else dict(named)
        cursor = pooled.info.pop(self, None) or pooled.cursor()
        for listener in bind.dispatch.before_cursor_execute:
            listener(bind, cursor, self._sql, values, None, False)
        dialect.do_execute(cursor, self._sql, values)
        found = cursor.fetchall() if self._types else []
        if len(found) <= _KEPT_ROWS:
            pooled.info[self] = cursor
        if not found:
            return []
        self._row = self._row or self._row_maker(dialect, cursor.description)
        return list(map(self._row, found))

    def _row_maker(self, dialect: Dialect, described: Sequence[Any]) -> Callable[[Sequence[Any]], Any]:
        row = namedtuple("row", [column[0] for column in described], rename=True)  # type: ignore[misc]  # noqa: PYI024 - its names are known only now
        coming = [
            (place, convert)
            for place, (kind, column) in enumerate(zip(self._types, described, strict=True))
            if (convert := kind.result_processor(dialect, column[1]))
        ]

        def make(found: Sequence[Any]) -> Any:
            values = list(found)
            for place, convert in coming:
                values[place] = convert(values[place])
            return row._make(values)

        return make


def failure(connection: sa.Connection, sql: str, error: Exception) -> Exception:
    """The `DBAPIError` for an *error* of the driver, which was handed *sql* directly (for this package)."""
    if _gave_up(connection.engine, connection.connection, error):
        connection.invalidate(error)
    return _as_sqlalchemys(sql, error, connection.dialect)


def _as_sqlalchemys(sql: str, error: Exception, dialect: Dialect) -> Exception:
    return DBAPIError.instance(sql, None, error, dialect.loaded_dbapi.Error, dialect=dialect)


def _gave_up(engine: sa.Engine, pooled: PoolProxiedConnection, error: Any) -> bool:
    """Whether the server is gone. Then all connections to it are given up: each would wait for it as long."""
    if is_gone := engine.dialect.is_disconnect(error, pooled, None):
        engine.pool._invalidate(pooled, error)  # noqa: SLF001 - what `Connection.execute` does; it has no public name
    return is_gone
