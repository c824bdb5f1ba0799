"""Connections to SQLite and to PostgreSQL, their limits, and which database is in use."""

from __future__ import annotations

import fcntl
import math
import os
import select
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote

import sqlalchemy as sa
from sqlalchemy import event
from sqlalchemy.engine import Engine
from sqlalchemy.exc import InvalidatePoolError
from sqlalchemy.orm import sessionmaker
from sqlalchemy.pool import ConnectionPoolEntry

from portal.core.extras import POSTGRES
from portal.db.sessions import Reading

SQLITE_PRAGMAS: tuple[str, ...] = (
    "journal_mode=WAL",
    "synchronous=FULL",
    "foreign_keys=ON",
    "recursive_triggers=ON",  # or INSERT OR REPLACE deletes a row that refuses DELETE
)
_PATIENCE = 30.0
"""Seconds for which a connection to SQLite waits for another's lock."""


@dataclass(frozen=True)
class Limits:
    """For how many seconds PostgreSQL lets a connection of the portal go on; 0: without an end.

    *statement*: one statement. *lock*: its wait for somebody else's lock. *idle*: a transaction in which
    nothing is asked, whose locks a node that has died would keep otherwise.
    """

    statement: int = 60
    lock: int = 10
    idle: int = 60

    def sql(self) -> str:
        """The statement that puts them in force for a connection."""
        line = (f"SET tcp_{name.removeprefix('tcp_')} = {value}" for name, value in _LOST_LINE.items())
        return (
            f"SET statement_timeout = '{self.statement}s'; SET lock_timeout = '{self.lock}s'; "
            f"SET idle_in_transaction_session_timeout = '{self.idle}s'; {'; '.join(line)}"
        )


_POOL: Final[Mapping[str, Any]] = {"pool_size": 8, "max_overflow": 40, "pool_use_lifo": True}
"""The connection that was used last is used next: it has the plans, and the answers of the last page."""

_LOST_LINE: Final = {
    "keepalives_idle": 3,
    "keepalives_interval": 1,
    "keepalives_count": 4,
    "tcp_user_timeout": 7_000,
}
"""In libpq's words: a server that fell silent is given up after 7 seconds, not after a quarter of an hour or
more; one that only takes long still answers the probes. `Limits.sql` has the server do the same: a node
that is gone may hold the head of the log, for which all writers wait."""


_JUST_NOW: Final = 0.5
"""Seconds after which a connection that rests, and the server in any case, is tried out before it is used."""


_LACKS_STANDBY: Final = """
    SELECT current_setting('synchronous_standby_names') <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    AND (NOT EXISTS (SELECT FROM pg_stat_replication) OR EXISTS (
        SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query_start < now() - interval '3 s'
    ))
"""
"""Whether a COMMIT would wait for a standby that is gone or silent: no time-out of PostgreSQL ends that."""


def _has_news(connection: Any) -> bool:
    """Whether the server has said something unasked, or hung up: it does when it ends a connection."""
    line = select.poll()
    line.register(connection.fileno(), select.POLLIN)
    return bool(line.poll(0))


@contextmanager
def _in_turn(folder: Path, connection: Any) -> Iterator[None]:
    """Let one at a time, of all processes, ask for SQLite's lock of writers (docs/decisions/0031).

    SQLite has no queue: who waits looks less and less often, and who has just written is first again.
    The time in the queue counts against `_PATIENCE`. Where *folder* cannot be locked, all ask at once.
    """
    begun = time.monotonic()
    with ExitStack() as then:
        with suppress(OSError):
            door = os.open(folder, os.O_RDONLY)  # not the file: to close that would undo SQLite's own locks
            then.callback(os.close, door)
            fcntl.flock(door, fcntl.LOCK_EX)
            then.callback(fcntl.flock, door, fcntl.LOCK_UN)  # or a process forked meanwhile would hold it
        if (waited := time.monotonic() - begun) > _PATIENCE / 100:
            connection.execute(f"PRAGMA busy_timeout={1000 * max(0, _PATIENCE - waited):.0f}")
            then.callback(connection.execute, f"PRAGMA busy_timeout={1000 * _PATIENCE:.0f}")
        yield


class Database:
    """One database and its two doors: *write* and *read*.

    *url* is an SQLAlchemy URL of SQLite or PostgreSQL; ``postgresql://`` means psycopg 3.
    """

    begin_write = "BEGIN IMMEDIATE"

    def __init__(self, url: str, limits: Limits = Limits()) -> None:
        self.url = url
        self.is_sqlite = url.startswith("sqlite")
        self.lacks_standby = False
        """As of the last time, less than a second before, that a connection was taken."""
        self._tried_at = -math.inf
        if self.is_sqlite:
            self.write = self._sqlite_engine(read_only=False)
            self.read = self._sqlite_engine(read_only=True)
        else:
            self.write = self._postgres_engine(limits)
            self.read = self.write.execution_options(postgresql_readonly=True)
        self.sessions = sessionmaker(self.write, expire_on_commit=False)
        self.readers = sessionmaker(self.read, class_=Reading, expire_on_commit=False, autoflush=False)

    @property
    def location(self) -> str:
        """The SQLite file's path, or the PostgreSQL URL without its password. Safe to print."""
        url = sa.make_url(self.url)
        if self.is_sqlite:
            return url.database or ""
        secrets = [name for name in url.query if "password" in name or "secret" in name]
        return unquote(url.difference_update_query(secrets).render_as_string(hide_password=True))

    def _sqlite_engine(self, *, read_only: bool) -> Engine:
        engine = sa.create_engine(self.url, connect_args={"timeout": _PATIENCE}, **_POOL)
        folder = Path(engine.url.database or "").parent

        @event.listens_for(engine, "connect")
        def _connect(connection: Any, _record: ConnectionPoolEntry) -> None:
            connection.isolation_level = None  # the driver begins nothing by itself
            for pragma in SQLITE_PRAGMAS:
                connection.execute(f"PRAGMA {pragma}")
            if read_only:
                connection.execute("PRAGMA query_only=ON")

        @event.listens_for(engine, "begin")
        def _begin(connection: sa.Connection) -> None:
            if read_only:
                connection.exec_driver_sql("BEGIN")
                return
            with _in_turn(folder, connection.connection.driver_connection):
                connection.exec_driver_sql(self.begin_write)

        @event.listens_for(engine, "checkin")
        def _end(connection: Any, _record: ConnectionPoolEntry) -> None:
            # SQLite may keep a transaction open whose COMMIT failed, and SQLAlchemy takes it for ended:
            # whoever got this connection next could begin none, until the portal is started again.
            if connection is not None and connection.in_transaction:
                connection.rollback()

        return engine

    def _postgres_engine(self, limits: Limits) -> Engine:
        POSTGRES.require_installed()
        asked = sa.make_url(self.url).query
        sooner = {name: value for name, value in _LOST_LINE.items() if name not in asked}
        engine = sa.create_engine(self.url, connect_args=sooner, **_POOL)

        # Said here and not in the address: a pooler in between would refuse it there.
        @event.listens_for(engine, "connect")
        def _connect(connection: Any, _record: ConnectionPoolEntry) -> None:
            connection.execute(limits.sql())
            connection.commit()

        @event.listens_for(engine, "checkin")
        def _given_back(_connection: Any, record: ConnectionPoolEntry) -> None:
            record.info["idle since"] = time.monotonic()

        @event.listens_for(engine, "checkout")
        def _taken(connection: Any, record: ConnectionPoolEntry, _proxy: object) -> None:
            now = time.monotonic()
            since = min(record.info.get("idle since", now), self._tried_at)
            try:
                if now - since > _JUST_NOW or _has_news(connection):
                    self._try_out(connection)
            except engine.dialect.loaded_dbapi.Error as error:
                raise InvalidatePoolError from error  # the pool connects anew, and whoever asked sees nothing

        return engine

    def _try_out(self, connection: Any) -> None:
        self._tried_at, connection.autocommit = time.monotonic(), True
        (self.lacks_standby,) = connection.execute(_LACKS_STANDBY).fetchone()
        connection.autocommit = False

    def dispose(self) -> None:
        """Close all connections."""
        self.write.dispose()
        self.read.dispose()


_current: Database | None = None


def use(database: Database | None) -> None:
    """Make *database* the one that `run` and `read` work on."""
    global _current  # noqa: PLW0603 - one process, one installation
    _current = database


def current() -> Database:
    """The database in use; a `RuntimeError` before `use`."""
    if _current is None:
        raise RuntimeError("no database is in use")
    return _current
