"""Run use cases and queries in transactions (`run`, `read`, `fetch`), with retries and error translation.

Writes are rejected while a synchronous standby is missing, or a ``COMMIT`` has waited three seconds for it,
because no PostgreSQL timeout ends that wait. Disconnecting would leave the locks held. Cancelling, or
continuing without the standby, would acknowledge data that a failover could lose.
"""

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Concatenate

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError, IntegrityError, InterfaceError, OperationalError
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import (
    Conflict,
    DatabaseBusyError,
    DatabaseUnreachableError,
    PortalError,
    UnconfirmedPassagesError,
)
from portal.core.i18n.messages import msg
from portal.db.engines import Database, get_database
from portal.db.sessions import ACTION_TIME_KEY, ReadOnlySession

_log = logging.getLogger(__name__)


_HOOKS = "before_commit"
_SQLITE_UNIQUE_ERRORS = {"SQLITE_CONSTRAINT_UNIQUE", "SQLITE_CONSTRAINT_PRIMARYKEY"}
_POSTGRES_UNIQUE_VIOLATION = "23505"  # unique_violation
_LOST_RACE_STATES = {"40001", "40P01"}  # serialization failure, deadlock
# Query canceled, lock not available, idle in transaction. These come from `DatabaseTimeouts`, as the portal
# never uses NOWAIT.
_TIMEOUT_STATES = {"57014", "55P03", "25P03"}
# The server has shut down, crashed or is starting. A silent server gives no SQLSTATE.
_SERVER_DOWN_STATES = {"57P01", "57P02", "57P03"}
_READ_ONLY_STATE = "25006"  # Read-only transaction: a failover if we were writing, otherwise a bug.
_SQLITE_LOCKED = "database is locked"
_DISK_FULL = "53100"
_DISK_FULL_MESSAGE = msg(
    "Your changes were not saved because the portal’s storage is full. Contact the association."
)


def before_commit(session: Session, hook: Callable[[Session], None], *, once_key: str | None = None) -> None:
    """Register *hook* to run just before the commit. Only the first hook per *once_key* is kept."""
    hooks: dict[str, Callable[[Session], None]] = session.info.setdefault(_HOOKS, {})
    hooks.setdefault(once_key or f"hook-{len(hooks)}", hook)


def _commit(session: Session) -> None:
    session.flush()
    hooks: dict[str, Callable[[Session], None]] = session.info.get(_HOOKS, {})
    for hook in hooks.values():
        hook(session)
    hooks.clear()
    session.commit()


@contextmanager
def _translate_errors(*, writing: bool) -> Iterator[None]:
    """Convert database failures to `DatabaseBusyError` or `DatabaseUnreachableError`.

    The former is for a timeout or a full disk, the latter for a lost server. This wraps the transaction from
    outside, so that no code can catch the error and continue within it.
    """
    try:
        yield
    except DBAPIError as error:
        sqlstate = getattr(error.orig, "sqlstate", "")
        if sqlstate in _TIMEOUT_STATES:
            raise DatabaseBusyError from error
        if sqlstate == _DISK_FULL or getattr(error.orig, "sqlite_errorname", "") == "SQLITE_FULL":
            _log.error("The database disk is full.")
            raise DatabaseBusyError(_DISK_FULL_MESSAGE) from error
        is_unresponsive = sqlstate is None and isinstance(error, OperationalError | InterfaceError)
        if (
            is_unresponsive
            or (sqlstate or "")[:2] == "08"
            or sqlstate in _SERVER_DOWN_STATES
            or (writing and sqlstate == _READ_ONLY_STATE)
        ):
            _log.warning("The database is unavailable: %s", error.orig)
            raise DatabaseUnreachableError from error
        raise


@contextmanager
def transaction() -> Iterator[Session]:
    """Open a write transaction that commits at the end of the block and rolls back on any exception.

    Raises `DatabaseBusyError` on a database timeout, a full disk or a missing standby, and
    `DatabaseUnreachableError` if the server is down.
    """
    database = get_database()
    try:
        with _translate_errors(writing=True), database.sessions() as session:
            if not database.is_sqlite:
                _require_standby(session, database)
            yield session
            _commit(session)
    finally:
        refresh_snapshot()


def _require_standby(session: Session, database: Database) -> None:
    """Fail fast without a standby: writers would block in COMMIT and leave no threads for readers."""
    session.connection()
    if database.lacks_standby:
        raise DatabaseBusyError(
            msg("Your changes were not saved because of a database problem. Try again later.")
        )


def _is_race_error(error: DBAPIError) -> bool:
    """Return whether *error* comes from a race. NOT NULL and foreign key violations are bugs instead."""
    if isinstance(error, IntegrityError):
        name = getattr(error.orig, "sqlite_errorname", "")
        return (
            name in _SQLITE_UNIQUE_ERRORS
            or getattr(error.orig, "sqlstate", None) == _POSTGRES_UNIQUE_VIOLATION
        )
    sqlstate = getattr(error.orig, "sqlstate", None)
    return sqlstate in _LOST_RACE_STATES or _SQLITE_LOCKED in str(error.orig)


_observer: Callable[[Callable[..., Any], str], None] | None = None


def set_use_case_observer(observer: Callable[[Callable[..., Any], str], None] | None) -> None:
    """Register a callback that receives each finished use case and its outcome.

    The outcome is ``done``, the code of a `PortalError`, or ``error``.
    """
    global _observer  # noqa: PLW0603 - one installation per process
    _observer = observer


_committed: ContextVar[str | None] = ContextVar("rensho_committed", default=None)


def has_committed(request_id: str) -> bool:
    """Return whether this thread's last committed use case belongs to *request_id*.

    If so, a later failure in the request has not undone it.
    """
    return _committed.get() == request_id


def run[**P, T](
    use_case: Callable[Concatenate[Session, Actor, P], T], actor: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    """Run *use_case* in one write transaction, retrying once if it loses a race.

    Raises whatever the use case raises, `Conflict` if the retry loses too, and `DatabaseBusyError` if the
    database times out.
    """
    outcome = "error"
    try:
        result = _run_with_retry(use_case, actor, *args, **kw)
        outcome = "done"
        _committed.set(actor.request_id)
    except (PortalError, UnconfirmedPassagesError) as error:
        outcome = error.code
        raise
    finally:
        if _observer is not None:
            _observer(use_case, outcome)
    return result


_guard: ContextVar[Callable[[Session, Actor], None] | None] = ContextVar("rensho_guard", default=None)


@contextmanager
def guard_use_cases(guard: Callable[[Session, Actor], None] | None) -> Iterator[None]:
    """Make every `run` in the block call *guard* first, in the same transaction. None suspends the guard."""
    token = _guard.set(guard)
    try:
        yield
    finally:
        _guard.reset(token)


def _run_once[**P, T](
    use_case: Callable[Concatenate[Session, Actor, P], T], actor: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    with transaction() as session:
        session.info[ACTION_TIME_KEY] = actor.at
        if (guard := _guard.get()) is not None:
            guard(session, actor)
        return use_case(session, actor, *args, **kw)


def _run_with_retry[**P, T](
    use_case: Callable[Concatenate[Session, Actor, P], T], actor: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    try:
        return _run_once(use_case, actor, *args, **kw)
    except (IntegrityError, OperationalError) as error:
        if not _is_race_error(error):
            raise
    try:
        return _run_once(use_case, actor, *args, **kw)
    except (IntegrityError, OperationalError) as error:
        if not _is_race_error(error):
            raise
        if _SQLITE_LOCKED in str(error.orig):
            raise DatabaseBusyError from error
        raise Conflict(msg("Another user has just changed this item. Reload the page.")) from error


@dataclass
class _SharedRead:
    """A page's idle read transaction, and the number of `refresh_snapshot` calls so far."""

    idle: ReadOnlySession | None = None
    refreshes: int = 0

    @contextmanager
    def reading(self) -> Iterator[ReadOnlySession]:
        # Detach the session while it is in use, so that a nested query gets its own.
        session, refreshes, self.idle = self.idle or get_database().readers(), self.refreshes, None
        try:
            if not session.in_transaction():
                session.begin_snapshot()
            yield session
        except BaseException:
            session.close()
            raise
        self.end()
        self.idle = session
        if self.refreshes != refreshes:
            self.end()

    def end(self) -> None:
        session, self.idle = self.idle, None
        if session is not None:
            with suppress(DBAPIError):  # All of its queries have already succeeded.
                session.end()


_shared_read: ContextVar[_SharedRead | None] = ContextVar("rensho_page", default=None)


@contextmanager
def shared_read_transaction() -> Iterator[None]:
    """Make every `read` in the block share one transaction and cache. A write starts a new one."""
    shared = _SharedRead()
    token = _shared_read.set(shared)
    try:
        yield
    finally:
        _shared_read.reset(token)
        shared.end()


def refresh_snapshot() -> None:
    """Make the next `read` in a `shared_read_transaction` see everything committed so far."""
    if (shared := _shared_read.get()) is not None:
        shared.refreshes += 1
        shared.end()


def read[**P, T](
    query: Callable[Concatenate[Session, Actor, P], T], actor: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    """Run *query* in a read-only transaction: its own, or that of `shared_read_transaction`."""
    with _reading(actor.at) as session:
        return query(session, actor, *args, **kw)


def fetch[**P, T](query: Callable[Concatenate[Session, P], T], /, *args: P.args, **kw: P.kwargs) -> T:
    """Run a *query* that takes no actor, like `read`. The caller is responsible for checking permissions.

    `get_action_time` returns the current time in such a query.
    """
    with _reading(datetime.now(UTC)) as session:
        return query(session, *args, **kw)


def get_change_marker() -> object:
    """Return a value that changes when any process commits a write, and sometimes without one.

    It may change a moment before the write can be read. On SQLite, this runs no statement.
    """
    database = get_database()
    if not database.is_sqlite:
        return fetch(lambda session: session.scalar(sa.text("SELECT pg_current_snapshot()::text")))
    try:
        return Path(f"{database.location}-wal").stat().st_mtime_ns
    except OSError:
        return object()  # Unknown, so unequal to every earlier marker.


@contextmanager
def _reading(at: datetime) -> Iterator[ReadOnlySession]:
    shared = _shared_read.get()
    with _translate_errors(writing=False), shared.reading() if shared else _open_read_session() as session:
        session.info[ACTION_TIME_KEY] = at
        yield session


@contextmanager
def _open_read_session() -> Iterator[ReadOnlySession]:
    with get_database().readers() as session:
        yield session
        session.end()
