"""Make SQLite reject the values that PostgreSQL rejects: text longer than its column, and integer overflow."""

import re
import sqlite3
from collections.abc import Mapping
from contextlib import closing

import sqlalchemy as sa

from portal import db

_INTEGER_BITS = {sa.SmallInteger: 15, sa.Integer: 31}
_LIMIT_CONSTRAINT = re.compile(r', CONSTRAINT "value too large .*\n')


def add_column_limits(connection: sqlite3.Connection) -> None:
    """Give each table one check constraint. Every new connection parses it, and triggers would take longer."""
    constraints = {}
    for name, table in db.Base.metadata.tables.items():
        if overflows := " OR ".join(filter(None, map(_overflow_condition, table.columns))):
            constraints[name] = f', CONSTRAINT "value too large for {name}" CHECK (NOT ({overflows}))\n'
    _replace_constraints(connection, constraints)


def drop_column_limits(database: db.Database) -> None:
    """Remove the constraints from an SQLite database, so that a migration can drop the columns they name."""
    if database.is_sqlite:
        with closing(sqlite3.connect(database.location)) as connection:
            _replace_constraints(connection, {})


def _replace_constraints(connection: sqlite3.Connection, constraints: Mapping[str, str]) -> None:
    """Edit the table definitions, as https://sqlite.org/lang_altertable.html#otheralter describes."""
    with connection:
        connection.execute("BEGIN IMMEDIATE")
        (version,) = connection.execute("PRAGMA schema_version").fetchone()
        connection.execute("PRAGMA writable_schema = ON")
        tables = connection.execute("SELECT name, sql FROM sqlite_master WHERE type = 'table'").fetchall()
        for name, sql in tables:
            start, _, options = _LIMIT_CONSTRAINT.sub("", sql).rpartition(")")
            definition = f"{start}{constraints.get(name, '')}){options}"
            connection.execute("UPDATE sqlite_master SET sql = ? WHERE name = ?", (definition, name))
        connection.execute(f"PRAGMA schema_version = {version + 1}")
    connection.execute("PRAGMA writable_schema = RESET")


def _overflow_condition(column: sa.Column) -> str | None:
    if length := getattr(column.type, "length", None):
        # A foreign key already limits the column to the values of another one.
        if any(key.column.type.length <= length for key in column.foreign_keys):
            return None
        return f'length("{column.name}") > {length}'
    if bits := _INTEGER_BITS.get(type(column.type)):
        return f'abs("{column.name}") >= {1 << bits}'
    return None
