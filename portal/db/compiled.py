"""Compile a statement once with SQLAlchemy, then execute it directly on the driver.

SQLAlchemy builds a context, a cursor and result metadata for every execution, which takes longer than the
query does in PostgreSQL. This module reuses them. SQL generation, column types, errors and connections are
still handled by SQLAlchemy (docs/decisions/0029).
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

_MAX_ROWS_FOR_CURSOR_REUSE: Final = 50
"""A cursor retains its last result, so it is not reused after returning more rows than this."""


class CompiledStatement:
    """A statement compiled for one dialect, with constants inlined and placeholders for the rest.

    When it can see a ``LIMIT 1`` or the state being filtered on, PostgreSQL uses one plan for all executions.
    """

    def __init__(self, statement: Any, dialect: Dialect) -> None:
        class WithConstants(dialect.statement_compiler):  # type: ignore[name-defined, misc]
            def visit_bindparam(self, bind: sa.BindParameter[Any], **kw: Any) -> Any:
                return super().visit_bindparam(bind, **kw | {"literal_binds": not bind.required})

        compiled = WithConstants(dialect, statement)
        if compiled.prefetch:
            raise ValueError(f"{compiled.prefetch[0]} needs a value: no default is filled in here")
        self._sql: str = compiled.string
        self.only_reads: bool = statement.is_select and " FOR " not in self._sql  # FOR UPDATE or FOR SHARE
        self._going = [
            (name, compiled.binds[name].type.dialect_impl(dialect).bind_processor(dialect))
            for name in (compiled.positiontup if dialect.positional else compiled.bind_names.values())
        ]
        self._types = [column.type.dialect_impl(dialect) for column in statement.exported_columns]
        self._row: Callable[[Sequence[Any]], Any] | None = None

    def rows(self, connection: sa.Connection, given: Mapping[str, Any]) -> list[Any]:
        """Execute with the parameters *given* and return named tuples. Raises `DBAPIError` on failure."""
        try:
            return self._rows(connection, connection.connection, given)
        except connection.dialect.loaded_dbapi.Error as error:
            raise wrap_driver_error(connection, self._sql, error) from error

    def rows_alone(self, engine: sa.Engine, given: Mapping[str, Any]) -> list[Any]:
        """Execute like `rows`, but in autocommit mode on PostgreSQL: one round trip instead of three."""
        try:
            with closing(engine.raw_connection()) as pooled:
                driver: Any = pooled.driver_connection
                try:
                    driver.autocommit = True
                    rows = self._rows(engine, pooled, given)
                    driver.autocommit = False
                except BaseException as error:
                    if not _invalidate_pool_on_disconnect(engine, pooled, error):
                        pooled.invalidate(error)  # Never return an autocommit connection to the pool.
                    raise
        except engine.dialect.loaded_dbapi.Error as error:
            raise _to_dbapi_error(self._sql, error, engine.dialect) from error
        return rows

    def _rows(
        self, bind: sa.Engine | sa.Connection, pooled: PoolProxiedConnection, params: Mapping[str, Any]
    ) -> list[Any]:
        dialect = bind.dialect
        named = [(name, convert(params[name]) if convert else params[name]) for name, convert in self._going]
        values: Any = tuple(value for _name, value in named) if dialect.positional else dict(named)
        cursor = pooled.info.pop(self, None) or pooled.cursor()
        for listener in bind.dispatch.before_cursor_execute:
            listener(bind, cursor, self._sql, values, None, False)
        dialect.do_execute(cursor, self._sql, values)
        rows = cursor.fetchall() if self._types else []
        if len(rows) <= _MAX_ROWS_FOR_CURSOR_REUSE:
            pooled.info[self] = cursor
        if not rows:
            return []
        self._row = self._row or self._row_maker(dialect, cursor.description)
        return list(map(self._row, rows))

    def _row_maker(self, dialect: Dialect, description: Sequence[Any]) -> Callable[[Sequence[Any]], Any]:
        row = namedtuple("row", [column[0] for column in description], rename=True)  # type: ignore[misc]  # noqa: PYI024 - its names are known only now
        converters = [
            (index, convert)
            for index, (kind, column) in enumerate(zip(self._types, description, strict=True))
            if (convert := kind.result_processor(dialect, column[1]))
        ]

        def make(raw_row: Sequence[Any]) -> Any:
            values = list(raw_row)
            for index, convert in converters:
                values[index] = convert(values[index])
            return row._make(values)

        return make


def wrap_driver_error(connection: sa.Connection, sql: str, error: Exception) -> Exception:
    """Wrap a driver *error* from directly executed *sql* in a `DBAPIError`. Internal to `portal.db`."""
    if _invalidate_pool_on_disconnect(connection.engine, connection.connection, error):
        connection.invalidate(error)
    return _to_dbapi_error(sql, error, connection.dialect)


def _to_dbapi_error(sql: str, error: Exception, dialect: Dialect) -> Exception:
    return DBAPIError.instance(sql, None, error, dialect.loaded_dbapi.Error, dialect=dialect)


def _invalidate_pool_on_disconnect(engine: sa.Engine, pooled: PoolProxiedConnection, error: Any) -> bool:
    """Return whether *error* is a disconnect, and invalidate the whole pool if so.

    Otherwise every pooled connection would wait for the same timeout.
    """
    if is_gone := engine.dialect.is_disconnect(error, pooled, None):
        engine.pool._invalidate(pooled, error)  # noqa: SLF001 - `Connection.execute` does the same; there is no public API
    return is_gone
