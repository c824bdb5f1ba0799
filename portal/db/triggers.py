"""What the database itself refuses, whoever asks: triggers that keep evidence as it was written. Pure.

A table is append-only, or so but for columns that are named: the state of a vote moves on, what it is
about does not. Whoever owns the tables can take a trigger away, so this is no proof (the log is); it stops a
mistake of a program or of a person at a console.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

_FUNCTION: Final = (
    "CREATE OR REPLACE FUNCTION rensho_append_only() RETURNS trigger LANGUAGE plpgsql AS "
    "$$ BEGIN RAISE EXCEPTION '% is append-only', TG_TABLE_NAME; END $$"
)


def append_only_sql(table: str, dialect: str, *, updatable: bool = False) -> list[str]:
    """The statements that make *table* refuse DELETE and, unless *updatable*, UPDATE."""
    verbs = ["DELETE"] if updatable else ["UPDATE", "DELETE"]
    if dialect == "sqlite":
        return [_sqlite(table, f"no_{verb.lower()}", verb) for verb in verbs]
    return [_FUNCTION, *(_postgres(table, f"no_{verb.lower()}", verb) for verb in verbs)]


def kept_sql(table: str, dialect: str, columns: Iterable[str]) -> list[str]:
    """The statements that make *table* refuse an UPDATE which gives one of *columns* another value."""
    if dialect == "sqlite":
        changed = " OR ".join(f"OLD.{name} IS NOT NEW.{name}" for name in columns)
        return [_sqlite(table, "keeps", "UPDATE", changed)]
    changed = " OR ".join(f"OLD.{name} IS DISTINCT FROM NEW.{name}" for name in columns)
    return [_FUNCTION, _postgres(table, "keeps", "UPDATE", changed)]


def untruncated_sql(table: str, dialect: str) -> list[str]:
    """The statements that make *table* refuse TRUNCATE, which triggers of rows do not see (SQLite: none)."""
    if dialect == "sqlite":
        return []
    trigger = (
        f"CREATE TRIGGER {table}_no_truncate BEFORE TRUNCATE ON {table} "
        "FOR EACH STATEMENT EXECUTE FUNCTION rensho_append_only()"
    )
    return [_FUNCTION, trigger]


def drop_sql(table: str, dialect: str, *names: str) -> list[str]:
    """The statements that take triggers away again; *names* as ``no_delete``, ``keeps``."""
    where = "" if dialect == "sqlite" else f" ON {table}"
    return [f"DROP TRIGGER {table}_{name}{where}" for name in names]


def _sqlite(table: str, name: str, verb: str, changed: str = "") -> str:
    when = f"WHEN {changed} " if changed else ""
    return (
        f"CREATE TRIGGER {table}_{name} BEFORE {verb} ON {table} {when}"
        f"BEGIN SELECT RAISE(ABORT, '{table} is append-only'); END"
    )


def _postgres(table: str, name: str, verb: str, changed: str = "") -> str:
    when = f"WHEN ({changed}) " if changed else ""
    return (
        f"CREATE TRIGGER {table}_{name} BEFORE {verb} ON {table} "
        f"FOR EACH ROW {when}EXECUTE FUNCTION rensho_append_only()"
    )
