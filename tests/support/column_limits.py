"""Make SQLite reject the values that PostgreSQL rejects: text longer than its column, and integer overflow."""

import sqlalchemy as sa

from portal import db

_INTEGER_BITS = {sa.SmallInteger: 15, sa.Integer: 31}


def build_limit_triggers() -> list[str]:
    """Return the statements that create a trigger for each table's inserts and updates."""
    statements = []
    for table in db.Base.metadata.sorted_tables:
        # One condition for the whole table, because every new connection parses all triggers.
        if overflows := " OR ".join(filter(None, map(_overflow_condition, table.columns))):
            statements += [
                f'CREATE TRIGGER IF NOT EXISTS fits_{table.name}_{change} BEFORE {change} ON "{table.name}" '
                f"WHEN {overflows} BEGIN SELECT RAISE(ABORT, 'value too large for {table.name}'); END"
                for change in ("INSERT", "UPDATE")
            ]
    return statements


def drop_limit_triggers(database: db.Database) -> None:
    """Remove the triggers from an SQLite database, so that a migration can drop the columns they name."""
    if database.is_sqlite:
        with database.write.begin() as connection:
            query = "SELECT name FROM sqlite_master WHERE type = 'trigger' AND name GLOB 'fits_*'"
            for name in connection.exec_driver_sql(query).scalars().all():
                connection.exec_driver_sql(f"DROP TRIGGER {name}")


def _overflow_condition(column: sa.Column) -> str | None:
    if length := getattr(column.type, "length", None):
        # A foreign key already limits the column to the values of another one.
        if any(key.column.type.length <= length for key in column.foreign_keys):
            return None
        return f'length(NEW."{column.name}") > {length}'
    if bits := _INTEGER_BITS.get(type(column.type)):
        return f'abs(NEW."{column.name}") >= {1 << bits}'
    return None
