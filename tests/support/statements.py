"""Observe what the code asks of the database: its statements, their cost and its locks."""

import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from unittest import mock

import sqlalchemy as sa

from portal import db


@contextmanager
def record_statements() -> Iterator[list[str]]:
    executed: list[str] = []

    def record(_connection, _cursor, statement, *_rest) -> None:
        executed.append(statement)

    sa.event.listen(sa.Engine, "before_cursor_execute", record)
    yield executed
    sa.event.remove(sa.Engine, "before_cursor_execute", record)


def count_statements(client, url: str) -> int:
    count: list[int] = []

    def record(*_args) -> None:
        count.append(1)

    sa.event.listen(db.get_database().read, "before_cursor_execute", record)
    assert client.get(url).status_code == 200
    sa.event.remove(db.get_database().read, "before_cursor_execute", record)
    return len(count)


@contextmanager
def assert_no_statements_while_rendering() -> Iterator[None]:
    """Fail if an HTML template runs an SQL statement in the block, and name the template and its line."""
    callers: set[str] = set()

    def record(*_args: object) -> None:
        for frame, line in traceback.walk_stack(None):
            template = frame.f_globals.get("__jinja_template__")
            if template is not None and (template.name or "").endswith(".html"):
                callers.add(f"{template.name}:{template.get_corresponding_lineno(line)}")
                return

    sa.event.listen(sa.Engine, "before_cursor_execute", record)
    try:
        yield
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", record)
    assert not callers, f"Templates ran SQL statements: {', '.join(sorted(callers))}"


@contextmanager
def count_sqlite_steps():
    """Count SQLite's virtual machine steps, which reveal rows that are scanned but not returned."""
    steps, connections = [], set()

    def watch(_connection, cursor, *_args):
        if hasattr(cursor.connection, "set_progress_handler"):
            connections.add(cursor.connection)
            cursor.connection.set_progress_handler(lambda: steps.append(1), 1)

    sa.event.listen(sa.Engine, "before_cursor_execute", watch)
    try:
        yield steps
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", watch)
        for connection in connections:
            connection.set_progress_handler(None, 1)


@contextmanager
def record_locks():
    """Yield a list that, after the block, names the table of each row that it locked."""
    tables = []
    with mock.patch.object(db, "lock_row", wraps=db.lock_row) as lock_row:
        yield tables
    tables.extend(call.args[1].__tablename__ for call in lock_row.call_args_list)
