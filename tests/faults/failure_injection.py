"""A database of which one statement fails, as the driver says it: whichever is asked for, COMMIT included."""

from __future__ import annotations

import sqlite3
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, NoReturn

import psycopg
import pytest
from sqlalchemy.engine.default import DefaultDialect
from sqlalchemy.exc import DBAPIError

from portal.core.errors import Unreachable

BROKEN = (DBAPIError, Unreachable)
"""How a failure reaches whoever runs a use case."""
_ASKED = ("do_execute", "do_executemany", "do_execute_no_params")


@dataclass
class Failing:
    """Fails the *nth* thing that the database is asked from now on; with *lasting*, all that come after it too.

    ``failed`` is what that was; ``commits`` how many transactions were kept.
    """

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
            fail(connection)

    def committed(self) -> None:
        self.commits += 1


def fail(connection: Any) -> NoReturn:
    """Have this connection of a driver break."""
    if isinstance(connection, sqlite3.Connection):
        raise sqlite3.OperationalError("disk I/O error")
    connection.close()  # whatever is asked next of it meets a connection that is lost
    raise psycopg.OperationalError("server closed the connection unexpectedly")


@contextmanager
def between(meet: Callable[[str, Any], None], committed: Callable[[], None]) -> Iterator[None]:
    """Stand between the portal and its drivers: *meet* gets each statement first, and the connection."""
    copy = psycopg.Cursor.copy

    def asking(ask: Callable[..., None]) -> Callable[..., None]:
        def met(dialect: Any, cursor: Any, statement: str, *more: Any, **kw: Any) -> None:
            meet(statement, cursor.connection)
            ask(dialect, cursor, statement, *more, **kw)

        return met

    def commit(_dialect: Any, connection: Any) -> None:
        meet("COMMIT", connection.driver_connection)
        connection.commit()
        if not getattr(connection.driver_connection, "read_only", False):
            committed()

    def copying(cursor: Any, statement: str) -> Any:
        meet(statement, cursor.connection)
        return copy(cursor, statement)

    with pytest.MonkeyPatch.context() as patch:
        for name in _ASKED:
            patch.setattr(DefaultDialect, name, asking(getattr(DefaultDialect, name)))
        patch.setattr(DefaultDialect, "do_commit", commit)
        patch.setattr(psycopg.Cursor, "copy", copying)
        yield


@contextmanager
def failing() -> Iterator[Failing]:
    """Within, the database may fail; nothing does before `Failing.begin`."""
    made = Failing()
    with between(made.meet, made.committed):
        yield made


def fail_each(fault, act):
    """Do *act* until it meets no failure any more, each time with the next statement failed; how many, and its answer."""
    for nth in range(1, 2_000):
        fault.begin(nth)
        try:
            answer = act()
        except BROKEN:
            if not fault.failed:
                raise
            assert fault.commits == 0, f"half done: {fault.failed}"
        else:
            assert not fault.failed, f"done without {fault.failed}"
            return nth - 1, answer
    raise AssertionError("it has no end")
