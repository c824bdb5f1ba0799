"""Dump and load database tables in a text format that is the same for SQLite and PostgreSQL.

A table is JSON Lines: the column names, then one list of values per row. Bytes are ``{"b": base64}`` and
times are ISO 8601 in UTC. The schema is read from the database, not from the models, so a newer version can
restore a backup by first migrating to the backup's revision.

Native backups are faster, but restore only to the same kind of database, and ``pg_dump`` must be as new as
the server.
"""

import json
from base64 import b64decode, b64encode
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import UTC, date, datetime
from itertools import islice
from typing import Any, Final

import sqlalchemy as sa

from portal.core.errors import PortalError
from portal.core.i18n.messages import msg
from portal.db import Database, disable_timeouts

ALEMBIC_TABLE: Final = "alembic_version"
"""Alembic's version table, which is not dumped."""
_BATCH_SIZE: Final = 2_000


@contextmanager
def open_database_snapshot(database: Database) -> Iterator[sa.Connection]:
    """Yield a connection with a consistent snapshot of the database, unaffected by later writes."""
    engine = database.read
    if not database.is_sqlite:
        engine = engine.execution_options(isolation_level="REPEATABLE READ")
    with engine.connect() as connection:
        disable_timeouts(connection)  # The transaction is idle while files are copied.
        connection.exec_driver_sql(f"SELECT count(*) FROM {ALEMBIC_TABLE}").scalar()  # noqa: S608 - the first query pins the snapshot
        yield connection


def list_table_names(connection: sa.Connection) -> list[str]:
    """Return the names of all tables except Alembic's."""
    return sorted(set(sa.inspect(connection).get_table_names()) - {ALEMBIC_TABLE})


def read_schema_revision(connection: sa.Connection) -> str:
    """Return the database's current migration revision."""
    return str(connection.exec_driver_sql(f"SELECT version_num FROM {ALEMBIC_TABLE}").scalar_one())  # noqa: S608 - a constant table name


def dump_table(connection: sa.Connection, table: str) -> Iterator[str]:
    """Yield the table as JSON lines, fetching rows in batches."""
    encode = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), default=_encode_value).encode
    query = sa.text(f'SELECT * FROM "{table}"').execution_options(yield_per=_BATCH_SIZE)  # noqa: S608 - the name comes from the schema
    rows = connection.execute(query)
    yield encode(list(rows.keys()))
    for row in rows:
        yield encode(list(row))


def _encode_value(value: Any) -> Any:
    if isinstance(value, (bytes, memoryview)):
        return {"b": b64encode(value).decode()}
    if isinstance(value, datetime):
        return value.astimezone(UTC).replace(tzinfo=None).isoformat(timespec="microseconds") + "Z"
    if isinstance(value, date):
        return value.isoformat()
    raise TypeError(f"a {type(value).__name__} cannot be written to a backup")


def list_nonempty_tables(database: Database) -> list[str]:
    """Return the names of the tables that contain rows."""
    with database.read.connect() as connection:
        return [
            table
            for table in list_table_names(connection)
            if connection.exec_driver_sql(f'SELECT 1 FROM "{table}" LIMIT 1').first()  # noqa: S608 - the name comes from the schema
        ]


@contextmanager
def begin_bulk_load(database: Database) -> Iterator[sa.Connection]:
    """Yield a transaction in which tables can be loaded in any order. Foreign keys are checked at the end."""
    with database.write.connect() as connection:
        driver: Any = connection.connection.driver_connection
        if database.is_sqlite:
            driver.execute("PRAGMA foreign_keys=OFF")  # Only effective outside a transaction.
        try:
            with connection.begin():
                disable_timeouts(connection)
                foreign_keys = [] if database.is_sqlite else _drop_foreign_keys(connection)
                yield connection
                for table, name, definition in foreign_keys:
                    connection.exec_driver_sql(f'ALTER TABLE {table} ADD CONSTRAINT "{name}" {definition}')
                if database.is_sqlite and connection.exec_driver_sql("PRAGMA foreign_key_check").first():
                    raise ValueError("the restored rows violate a foreign key")
        finally:
            if database.is_sqlite:
                driver.execute("PRAGMA foreign_keys=ON")


def _drop_foreign_keys(connection: sa.Connection) -> list[tuple[str, str, str]]:
    """Drop PostgreSQL's foreign keys and return their definitions. Requires ownership of the tables."""
    keys = connection.exec_driver_sql(
        "SELECT conrelid::regclass::text, conname, pg_get_constraintdef(oid) FROM pg_constraint "
        "WHERE contype = 'f' AND connamespace = current_schema()::regnamespace"
    ).all()
    for table, name, _ in keys:
        connection.exec_driver_sql(f'ALTER TABLE {table} DROP CONSTRAINT "{name}"')
    return [(table, name, definition) for table, name, definition in keys]


def load_table(connection: sa.Connection, table: str, text: Iterable[str]) -> int:
    """Insert the output of `dump_table` into *table*. Return the number of rows.

    Raises `PortalError` for a value that SQLite stored but PostgreSQL cannot, such as an overlong text.
    """
    source = iter(text)
    columns = json.loads(next(source))
    if any('"' in name for name in (table, *columns)):  # The names come from the file, and go into SQL.
        raise PortalError(msg("The backup is damaged: %(part)s does not match the original.", part=table))
    column_list = ", ".join(f'"{column}"' for column in columns)
    rows = (_decode_row(line) for line in source)
    driver: Any = connection.connection.driver_connection
    count = 0
    if connection.dialect.name == "sqlite":
        placeholders = ", ".join("?" * len(columns))
        while batch := list(islice(rows, _BATCH_SIZE)):
            driver.executemany(f'INSERT INTO "{table}" ({column_list}) VALUES ({placeholders})', batch)  # noqa: S608
            count += len(batch)
        return count
    try:
        with driver.cursor() as cursor, cursor.copy(f'COPY "{table}" ({column_list}) FROM STDIN') as copy:
            for row in rows:
                copy.write_row(row)
                count += 1
    except driver.DataError as error:
        raise PortalError(
            msg(
                "PostgreSQL cannot store a value in table %(table)s, so no data was restored. Correct the "
                "value and create a new backup, or restore to SQLite. Details: %(details)s",
                table=table,
                details=" ".join(str(error).split()),
            )
        ) from error
    return count


def _decode_row(line: str) -> list[Any]:
    return [b64decode(value["b"]) if isinstance(value, dict) else value for value in json.loads(line)]
