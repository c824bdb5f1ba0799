"""Observe what the code asks of the database: its statements, their cost and its locks."""

import inspect
from collections.abc import Iterator
from contextlib import contextmanager
from unittest import mock

import sqlalchemy as sa

from portal import db


@contextmanager
def record_statements(engine=sa.Engine) -> Iterator[list[str]]:
    executed: list[str] = []
    with _before_statements(lambda _connection, _cursor, statement, *_: executed.append(statement), engine):
        yield executed


def count_statements(client, url: str) -> int:
    with record_statements(db.get_database().read) as executed:
        assert client.get(url).status_code == 200
    return len(executed)


@contextmanager
def assert_no_statements_while_rendering() -> Iterator[None]:
    """Fail if an HTML template runs an SQL statement in the block, and name the template and its line."""
    callers: set[str] = set()

    def record(*_args: object) -> None:
        frame = inspect.currentframe()
        while frame := frame.f_back:  # Faster than traceback.walk_stack, which computes every line number.
            template = frame.f_globals.get("__jinja_template__")
            if template is not None and (template.name or "").endswith(".html"):
                callers.add(f"{template.name}:{template.get_corresponding_lineno(frame.f_lineno)}")
                return

    with _before_statements(record):
        yield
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


@contextmanager
def _before_statements(listener, engine=sa.Engine) -> Iterator[None]:
    sa.event.listen(engine, "before_cursor_execute", listener)
    try:
        yield
    finally:
        sa.event.remove(engine, "before_cursor_execute", listener)
