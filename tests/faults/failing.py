"""A database of which one statement fails, as the driver says it: whichever is asked for, COMMIT included."""

from __future__ import annotations

import sqlite3
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

import psycopg
import sqlalchemy as sa
from sqlalchemy import event
from sqlalchemy.exc import DBAPIError

from portal import db
from portal.kernel.errors import Unreachable

_ASKED = ("do_execute", "do_executemany", "do_execute_no_params")


@dataclass
class Failing:
    """Fails the *nth* thing that *database* is asked from now on; with *lasting*, all that come after it too.

    ``failed`` is what that was; ``commits`` how many transactions were kept.
    """

    database: db.Database
    nth: int = 0
    lasting: bool = False
    asked: int = 0
    commits: int = 0
    failed: list[str] = field(default_factory=list)

    def begin(self, nth: int, *, lasting: bool = False) -> None:
        """Count from 1 again, and fail the *nth*; 0 fails none."""
        self.nth, self.lasting, self.asked, self.commits = nth, lasting, 0, 0
        self.failed.clear()

    def meet(self, what: str, connection: Any) -> None:
        """One thing more is asked: it fails if its turn has come."""
        if threading.current_thread() is not threading.main_thread():
            return
        self.asked += 1
        if self.nth and (self.asked == self.nth or (self.lasting and self.asked > self.nth)):
            self.failed.append(" ".join(what.split())[:120])
            if self.database.is_sqlite:
                raise sqlite3.OperationalError("disk I/O error")
            connection.close()  # whatever is asked next of it meets a connection that is lost
            raise psycopg.OperationalError("server closed the connection unexpectedly")


@contextmanager
def failing(database: db.Database) -> Iterator[Failing]:
    """*database* as one that may fail; nothing does before `Failing.begin`."""
    made = Failing(database)
    dialects = {id(engine.dialect): engine.dialect for engine in (database.write, database.read)}.values()

    def ask(cursor: Any, statement: str, *_: Any) -> None:
        made.meet(statement, cursor.connection)

    def commit(connection: Any) -> None:
        made.meet("COMMIT", connection.driver_connection)
        connection.commit()
        made.commits += not getattr(connection.driver_connection, "read_only", False)

    for dialect in dialects:
        for name in _ASKED:
            event.listen(dialect, name, ask)
        dialect.do_commit = commit  # type: ignore[method-assign]  # there is no event that can fail as a driver does
    copy = db.bulk_copy

    def bulk_copy(session: Any, table: sa.FromClause, columns: Any) -> None:
        made.meet(f"COPY {table}", session.connection().connection.driver_connection)
        copy(session, table, columns)

    db.bulk_copy = bulk_copy
    try:
        yield made
    finally:
        db.bulk_copy = copy
        for dialect in dialects:
            del dialect.do_commit
            for name in _ASKED:
                event.remove(dialect, name, ask)


def fail_each(fault, act):
    """Do *act* until it meets no failure any more, each time with the next statement failed; how many, and its answer."""
    for nth in range(1, 2_000):
        fault.begin(nth)
        try:
            answer = act()
        except (DBAPIError, Unreachable, sqlite3.Error, psycopg.Error):  # the last two by a COPY
            if not fault.failed:
                raise
            assert fault.commits == 0, f"half done: {fault.failed}"
        else:
            assert not fault.failed, f"done without {fault.failed}"
            return nth - 1, answer
    raise AssertionError("it has no end")
