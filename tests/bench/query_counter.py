"""Count SQL statements and the rows they return."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import sqlalchemy as sa

from portal import db


@dataclass
class QueryCounts:
    """Statement and row counts. BEGIN and COMMIT are excluded, since one driver sends them implicitly."""

    statements: int = 0
    rows: int = 0


@contextmanager
def count_queries() -> Iterator[QueryCounts]:
    """Count the queries in the block. Each SELECT runs twice to count its rows, so do not time it."""
    counts = QueryCounts()

    def record(_connection: Any, cursor: Any, statement: str, parameters: Any, *_: Any) -> None:
        counts.statements += not statement.startswith("BEGIN")
        if statement.startswith(("SELECT", "WITH")):
            counts.rows += len(cursor.connection.execute(statement, parameters).fetchall())

    sa.event.listen(sa.Engine, "before_cursor_execute", record)
    try:
        yield counts
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", record)


def commit_unrelated_write(database: db.Database) -> None:
    """Commit a change that no page shows, as happens between any two requests during a vote."""
    with database.write.begin() as connection:
        connection.exec_driver_sql(
            "UPDATE message SET attempts = attempts + 1 WHERE id = (SELECT min(id) FROM message)"
        )
