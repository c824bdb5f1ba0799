"""Fault injection: make any chosen SQL statement, including COMMIT, fail with a driver error."""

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

from portal.core.errors import DatabaseUnreachableError

DATABASE_ERRORS = (DBAPIError, DatabaseUnreachableError)
"""The exceptions that a failure raises in the caller of a use case."""
_EXECUTE_METHODS = ("do_execute", "do_executemany", "do_execute_no_params")


@dataclass
class StatementFailer:
    """An injector that fails the *nth* statement and, if *lasting*, all later ones.

    ``failed`` lists the failed statements, and ``commits`` counts the committed transactions.
    """

    nth: int = 0
    lasting: bool = False
    asked: int = 0
    commits: int = 0
    failed: list[str] = field(default_factory=list)

    def begin(self, nth: int, *, lasting: bool = False) -> None:
        """Reset the counters and fail the *nth* statement from now. 0 fails none."""
        self.nth, self.lasting, self.asked, self.commits = nth, lasting, 0, 0
        self.failed.clear()

    def meet(self, what: str, connection: Any) -> None:
        """Count a statement, and fail it if it is due."""
        if threading.current_thread() is not threading.main_thread():
            return
        self.asked += 1
        if self.nth and (self.asked == self.nth or (self.lasting and self.asked > self.nth)):
            self.failed.append(" ".join(what.split())[:120])
            fail(connection)

    def committed(self) -> None:
        self.commits += 1


def fail(connection: Any) -> NoReturn:
    """Raise the driver's error for a broken connection."""
    if isinstance(connection, sqlite3.Connection):
        raise sqlite3.OperationalError("disk I/O error")
    connection.close()  # Later statements also find the connection lost.
    raise psycopg.OperationalError("server closed the connection unexpectedly")


@contextmanager
def intercept_statements(meet: Callable[[str, Any], None], committed: Callable[[], None]) -> Iterator[None]:
    """Intercept the database drivers. *meet* is called before each statement, with its connection."""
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
        for name in _EXECUTE_METHODS:
            patch.setattr(DefaultDialect, name, asking(getattr(DefaultDialect, name)))
        patch.setattr(DefaultDialect, "do_commit", commit)
        patch.setattr(psycopg.Cursor, "copy", copying)
        yield


@contextmanager
def inject_failures() -> Iterator[StatementFailer]:
    """Yield an injector. Nothing fails until its ``begin`` method is called."""
    injector = StatementFailer()
    with intercept_statements(injector.meet, injector.committed):
        yield injector


def fail_each(fault, act):
    """Call *act* repeatedly, failing each statement in turn. Return their number and the final result."""
    for nth in range(1, 2_000):
        fault.begin(nth)
        try:
            answer = act()
        except DATABASE_ERRORS:
            if not fault.failed:
                raise
            assert fault.commits == 0, f"half done: {fault.failed}"
        else:
            assert not fault.failed, f"done without {fault.failed}"
            return nth - 1, answer
    raise AssertionError("it has no end")
