"""SQLite and PostgreSQL engines: connection pools, timeouts, health checks, the current database.

SQLite's writers queue on a ``flock``, which lengthens the typical wait but shortens the longest. ``flock``
has no timeout, so a writer releases it as soon as it has SQLite's lock.
"""

import fcntl
import math
import os
import select
import sqlite3
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote
from weakref import WeakSet

import sqlalchemy as sa
from sqlalchemy import event
from sqlalchemy.dialects import registry
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite
from sqlalchemy.engine import Engine
from sqlalchemy.exc import InvalidatePoolError
from sqlalchemy.orm import sessionmaker
from sqlalchemy.pool import ConnectionPoolEntry, PoolProxiedConnection

from portal.core.extras import POSTGRES
from portal.db.sessions import ReadOnlySession
from portal.db.urls import normalize_database_url

SQLITE_PRAGMAS: tuple[str, ...] = (
    "journal_mode=WAL",
    "synchronous=FULL",
    "foreign_keys=ON",
    "recursive_triggers=ON",  # Otherwise INSERT OR REPLACE bypasses the triggers that forbid DELETE.
)
_SQLITE_BUSY_TIMEOUT = 30.0
"""The number of seconds that an SQLite connection waits for a lock."""


@dataclass(frozen=True)
class DatabaseTimeouts:
    """PostgreSQL timeouts for the portal's connections, in seconds. 0 disables a timeout.

    *statement* limits one statement, and *lock* its wait for a lock. *idle* limits an idle transaction, so
    that a dead node does not hold its locks forever.
    """

    statement: int = 60
    lock: int = 10
    idle: int = 60

    def sql(self) -> str:
        """Return the SQL that applies these timeouts to a connection."""
        keepalives = (
            f"SET tcp_{name.removeprefix('tcp_')} = {value}" for name, value in _TCP_KEEPALIVE.items()
        )
        return (
            f"SET statement_timeout = '{self.statement}s'; SET lock_timeout = '{self.lock}s'; "
            f"SET idle_in_transaction_session_timeout = '{self.idle}s'; {'; '.join(keepalives)}"
        )


_POOL_OPTIONS: Final[Mapping[str, Any]] = {"pool_size": 8, "max_overflow": 40, "pool_use_lifo": True}
"""The pool is LIFO: the most recently used connection has the prepared plans."""

_TCP_KEEPALIVE: Final = {
    "keepalives_idle": 3,
    "keepalives_interval": 1,
    "keepalives_count": 4,
    "tcp_user_timeout": 7_000,
}
"""TCP keepalive settings, by their libpq names.

They detect a silent server after 7 seconds instead of 15 minutes or more. A server that is merely slow still
answers the probes. `DatabaseTimeouts.sql` applies the same settings on the server, because a dead node may
hold the lock on the audit log's head, which blocks all writers.
"""


_PRE_PING_INTERVAL: Final = 0.5
"""Pre-ping at checkout if the connection's idle time, or the time since any ping, exceeds this (s)."""


_LACKS_STANDBY: Final = """
    SELECT current_setting('synchronous_standby_names') <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    AND (NOT EXISTS (SELECT FROM pg_stat_replication) OR EXISTS (
        SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query_start < now() - interval '3 s'
    ))
"""
"""Checks whether COMMIT would wait for a missing or silent standby. No PostgreSQL timeout ends that wait."""


def _has_pending_input(connection: Any) -> bool:
    """Return whether the socket has unsolicited data or EOF, as when the server ends a connection."""
    poller = select.poll()
    poller.register(connection.fileno(), select.POLLIN)
    return bool(poller.poll(0))


@contextmanager
def _queue_for_write_lock(folder: Path, connection: Any) -> Iterator[None]:
    """Queue writers from all processes for SQLite's write lock.

    SQLite has no queue: a waiting writer polls less and less often, so the one that just wrote tends to win
    again. Time in the queue counts against `_SQLITE_BUSY_TIMEOUT`. If *folder* cannot be locked, writers
    compete without a queue.
    """
    started = time.monotonic()
    with ExitStack() as stack:
        with suppress(OSError):
            # Lock the directory: closing the database file would release SQLite's locks.
            lock_fd = os.open(folder, os.O_RDONLY)
            stack.callback(os.close, lock_fd)
            fcntl.flock(lock_fd, fcntl.LOCK_EX)
            # Unlock explicitly, or a process forked in the meantime would keep the lock.
            stack.callback(fcntl.flock, lock_fd, fcntl.LOCK_UN)
        if (waited := time.monotonic() - started) > _SQLITE_BUSY_TIMEOUT / 100:
            connection.execute(f"PRAGMA busy_timeout={1000 * max(0, _SQLITE_BUSY_TIMEOUT - waited):.0f}")
            stack.callback(connection.execute, f"PRAGMA busy_timeout={1000 * _SQLITE_BUSY_TIMEOUT:.0f}")
        yield


class _SqliteConnection(sqlite3.Connection):
    """A connection that tracks its cursors, so that it can be reset when it returns to the pool."""

    begin: Callable[[sqlite3.Connection], None]
    """Starts a transaction on the given connection. The engine sets it on connecting."""

    def __init__(self, *args: Any, **kw: Any) -> None:
        super().__init__(*args, **kw)
        self._cursors: WeakSet[sqlite3.Cursor] = WeakSet()

    def cursor(self, *args: Any, **kw: Any) -> Any:
        cursor = super().cursor(*args, **kw)
        self._cursors.add(cursor)
        return cursor

    def reset(self) -> None:
        """Release the snapshot and locks that remain after SQLAlchemy has ended the transaction."""
        # A cursor with unread rows keeps its snapshot, even after a rollback. Later reads would be stale.
        for cursor in list(self._cursors):
            cursor.close()
        # SQLite may leave a transaction open after a failed COMMIT, and could then never start another.
        if self.in_transaction:
            self.rollback()


class _SqliteDialect(SQLiteDialect_pysqlite):
    """A dialect that starts each transaction with `_SqliteConnection.begin`.

    A listener for the ``begin`` event would make the engine dispatch events for every statement.
    """

    supports_statement_cache = True

    def do_begin(self, dbapi_connection: PoolProxiedConnection) -> None:
        dbapi_connection.begin(dbapi_connection.dbapi_connection)


registry.register("sqlite.rensho", __name__, _SqliteDialect.__name__)


class Database:
    """A database with two engines, *write* and *read*.

    *url* is an SQLAlchemy URL for SQLite or PostgreSQL. ``postgresql://`` or ``postgres://`` selects
    psycopg 3. Raises `portal.db.urls.UnsupportedDatabaseError`.
    """

    begin_write = "BEGIN IMMEDIATE"

    def __init__(self, url: str, limits: DatabaseTimeouts = DatabaseTimeouts()) -> None:
        self.url = normalize_database_url(url)
        self.is_sqlite = url.startswith("sqlite")
        self.lacks_standby = False
        """The result of the last pre-ping, which ran less than a second before the last checkout."""
        self._pinged_at = -math.inf
        if self.is_sqlite:
            self.write = self._sqlite_engine(read_only=False)
            self.read = self._sqlite_engine(read_only=True)
        else:
            self.write = self._postgres_engine(limits)
            self.read = self.write.execution_options(postgresql_readonly=True)
        self.sessions = sessionmaker(self.write, expire_on_commit=False)
        self.readers = sessionmaker(
            self.read, class_=ReadOnlySession, expire_on_commit=False, autoflush=False
        )

    @property
    def location(self) -> str:
        """The SQLite file's path, or the PostgreSQL URL without its password. Safe to print."""
        url = sa.make_url(self.url)
        if self.is_sqlite:
            return url.database or ""
        secrets = [name for name in url.query if "password" in name or "secret" in name]
        return unquote(url.difference_update_query(secrets).render_as_string(hide_password=True))

    def _sqlite_engine(self, *, read_only: bool) -> Engine:
        connect_args = {
            "timeout": _SQLITE_BUSY_TIMEOUT,
            "factory": _SqliteConnection,
            "cached_statements": 512,
        }
        url = sa.make_url(self.url).set(drivername="sqlite+rensho")
        engine = sa.create_engine(url, connect_args=connect_args, **_POOL_OPTIONS)
        folder = Path(url.database or "").parent

        def begin(connection: sqlite3.Connection) -> None:
            if read_only:
                connection.execute("BEGIN")
                return
            with _queue_for_write_lock(folder, connection):
                connection.execute(self.begin_write)

        @event.listens_for(engine, "connect")
        def _connect(connection: Any, _record: ConnectionPoolEntry) -> None:
            connection.isolation_level = None  # Stop the driver from starting transactions implicitly.
            connection.begin = begin
            for pragma in SQLITE_PRAGMAS:
                connection.execute(f"PRAGMA {pragma}")
            if read_only:
                connection.execute("PRAGMA query_only=ON")

        @event.listens_for(engine, "checkin")
        def _on_checkin(connection: Any, _record: ConnectionPoolEntry) -> None:
            if connection is not None:
                connection.reset()

        return engine

    def _postgres_engine(self, timeouts: DatabaseTimeouts) -> Engine:
        POSTGRES.require_installed()
        url_params = sa.make_url(self.url).query
        keepalives = {name: value for name, value in _TCP_KEEPALIVE.items() if name not in url_params}
        engine = sa.create_engine(self.url, connect_args=keepalives, **_POOL_OPTIONS)

        # Set the timeouts here, not in the URL, where a connection pooler would reject them.
        @event.listens_for(engine, "connect")
        def _connect(connection: Any, _record: ConnectionPoolEntry) -> None:
            connection.execute(timeouts.sql())
            connection.commit()

        @event.listens_for(engine, "checkin")
        def _on_checkin(_connection: Any, record: ConnectionPoolEntry) -> None:
            record.info["idle since"] = time.monotonic()

        @event.listens_for(engine, "checkout")
        def _on_checkout(connection: Any, record: ConnectionPoolEntry, _proxy: object) -> None:
            now = time.monotonic()
            idle_since = min(record.info.get("idle since", now), self._pinged_at)
            try:
                if now - idle_since > _PRE_PING_INTERVAL or _has_pending_input(connection):
                    self._ping(connection)
            except engine.dialect.loaded_dbapi.Error as error:
                raise InvalidatePoolError from error  # The pool reconnects transparently.

        return engine

    def _ping(self, connection: Any) -> None:
        self._pinged_at, connection.autocommit = time.monotonic(), True
        (self.lacks_standby,) = connection.execute(_LACKS_STANDBY).fetchone()
        connection.autocommit = False

    def dispose(self) -> None:
        """Close all connections."""
        self.write.dispose()
        self.read.dispose()


_current: Database | None = None


def set_database(database: Database | None) -> None:
    """Set the database that `portal.db.run` and `portal.db.read` use."""
    global _current  # noqa: PLW0603 - one installation per process
    _current = database


def get_database() -> Database:
    """Return the database in use. Raises `RuntimeError` before `set_database` is called."""
    if _current is None:
        raise RuntimeError("no database is in use")
    return _current
