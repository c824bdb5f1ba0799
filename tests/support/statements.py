"""Record and count the SQL statements that a page runs."""

from collections.abc import Iterator
from contextlib import contextmanager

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
