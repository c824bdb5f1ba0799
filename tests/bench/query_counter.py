"""How much is asked of the database: statements, and the rows that come back."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import sqlalchemy as sa

from portal import db


@dataclass
class Counted:
    """BEGIN and COMMIT are no statements here: one driver says them by itself."""

    statements: int = 0
    rows: int = 0


@contextmanager
def counting() -> Iterator[Counted]:
    """Count what is asked within. To count its rows each SELECT is asked twice: time nothing meanwhile."""
    counted = Counted()

    def note(_connection: Any, cursor: Any, statement: str, given: Any, *_: Any) -> None:
        counted.statements += not statement.startswith("BEGIN")
        if statement.startswith("SELECT"):
            counted.rows += len(cursor.connection.execute(statement, given).fetchall())

    sa.event.listen(sa.Engine, "before_cursor_execute", note)
    try:
        yield counted
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", note)


def write_something(database: db.Database) -> None:
    """Commit a change that no page shows; after it no answer of an earlier page is used again."""
    with database.write.begin() as connection:
        connection.exec_driver_sql(
            "UPDATE message SET attempts = attempts + 1 WHERE id = (SELECT min(id) FROM message)"
        )
