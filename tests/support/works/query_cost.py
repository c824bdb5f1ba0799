"""Count the steps that SQLite takes for a query."""

from contextlib import contextmanager

import sqlalchemy as sa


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
