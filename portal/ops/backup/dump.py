"""The tables as text, the same from SQLite and PostgreSQL, and back into either.

A table is lines of JSON: first the names of its columns, then a list of values for each row. Bytes are
``{"b": base64}``, times are ISO 8601 in UTC. No model is asked, but the database itself: so a backup can be
put back by a newer portal, which first makes the tables as they were then.
"""

from __future__ import annotations

import json
from base64 import b64decode, b64encode
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import UTC, date, datetime
from itertools import islice
from typing import Any, Final

import sqlalchemy as sa

from portal.db import Database, take_your_time

REVISION: Final = "alembic_version"
"""The table of the migrations, which is not among them."""
_BATCH: Final = 2_000


@contextmanager
def snapshot(database: Database) -> Iterator[sa.Connection]:
    """A connection that sees the database as it is now, however long it reads and whoever writes."""
    engine = database.read
    if not database.is_sqlite:
        engine = engine.execution_options(isolation_level="REPEATABLE READ")
    with engine.connect() as connection:
        take_your_time(connection)  # nothing is asked while files are copied
        connection.exec_driver_sql(f"SELECT count(*) FROM {REVISION}").scalar()  # noqa: S608 - from here on
        yield connection


def names(connection: sa.Connection) -> list[str]:
    """All tables but that of the migrations."""
    return sorted(set(sa.inspect(connection).get_table_names()) - {REVISION})


def revision(connection: sa.Connection) -> str:
    """The newest migration that was applied."""
    return str(connection.exec_driver_sql(f"SELECT version_num FROM {REVISION}").scalar_one())  # noqa: S608 - our own


def lines(connection: sa.Connection, table: str) -> Iterator[str]:
    """The table as text, read a part at a time."""
    encode = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), default=_plain).encode
    query = sa.text(f'SELECT * FROM "{table}"').execution_options(yield_per=_BATCH)  # noqa: S608 - our own
    rows = connection.execute(query)
    yield encode(list(rows.keys()))
    for row in rows:
        yield encode(list(row))


def _plain(value: Any) -> Any:
    if isinstance(value, (bytes, memoryview)):
        return {"b": b64encode(value).decode()}
    if isinstance(value, datetime):
        return value.astimezone(UTC).replace(tzinfo=None).isoformat(timespec="microseconds") + "Z"
    if isinstance(value, date):
        return value.isoformat()
    raise TypeError(f"a {type(value).__name__} cannot be in a backup")


def filled(database: Database) -> list[str]:
    """The tables that have rows."""
    with database.read.connect() as connection:
        return [
            table
            for table in names(connection)
            if connection.exec_driver_sql(f'SELECT 1 FROM "{table}" LIMIT 1').first()  # noqa: S608 - our own
        ]


@contextmanager
def filling(database: Database) -> Iterator[sa.Connection]:
    """One transaction for all tables, in any order: what rows refer to is checked at its end."""
    with database.write.connect() as connection:
        driver: Any = connection.connection.driver_connection
        if database.is_sqlite:
            driver.execute("PRAGMA foreign_keys=OFF")  # which only works outside of a transaction
        try:
            with connection.begin():
                take_your_time(connection)
                keys = [] if database.is_sqlite else _without_keys(connection)
                yield connection
                for table, name, definition in keys:
                    connection.exec_driver_sql(f'ALTER TABLE {table} ADD CONSTRAINT "{name}" {definition}')
                if database.is_sqlite and connection.exec_driver_sql("PRAGMA foreign_key_check").first():
                    raise ValueError("rows refer to nothing")
        finally:
            if database.is_sqlite:
                driver.execute("PRAGMA foreign_keys=ON")


def _without_keys(connection: sa.Connection) -> list[tuple[str, str, str]]:
    """Take the foreign keys away, which only the owner of the tables may; what they were."""
    keys = connection.exec_driver_sql(
        "SELECT conrelid::regclass::text, conname, pg_get_constraintdef(oid) FROM pg_constraint "
        "WHERE contype = 'f' AND connamespace = current_schema()::regnamespace"
    ).all()
    for table, name, _ in keys:
        connection.exec_driver_sql(f'ALTER TABLE {table} DROP CONSTRAINT "{name}"')
    return [(table, name, definition) for table, name, definition in keys]


def fill(connection: sa.Connection, table: str, text: Iterable[str]) -> int:
    """Insert what `lines` gave; how many rows."""
    given = iter(text)
    columns = json.loads(next(given))
    listed = ", ".join(f'"{column}"' for column in columns)
    rows = (_values(line) for line in given)
    driver: Any = connection.connection.driver_connection
    count = 0
    if connection.dialect.name == "sqlite":
        places = ", ".join("?" * len(columns))
        while batch := list(islice(rows, _BATCH)):
            driver.executemany(f'INSERT INTO "{table}" ({listed}) VALUES ({places})', batch)  # noqa: S608
            count += len(batch)
        return count
    with driver.cursor() as cursor, cursor.copy(f'COPY "{table}" ({listed}) FROM STDIN') as copy:
        for row in rows:
            copy.write_row(row)
            count += 1
    return count


def _values(line: str) -> list[Any]:
    return [b64decode(one["b"]) if isinstance(one, dict) else one for one in json.loads(line)]
