"""Run use cases and queries in transactions (`run` and `read`), with retries and error translation."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any, Concatenate, ParamSpec, TypeVar

from sqlalchemy.exc import DBAPIError, IntegrityError, InterfaceError, OperationalError
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import Busy, Conflict, PortalError, Unreachable
from portal.core.i18n.messages import msg
from portal.db.engines import Database, current
from portal.db.sessions import TIME, Reading

_log = logging.getLogger(__name__)

P = ParamSpec("P")
T = TypeVar("T")


_HOOKS = "before_commit"
_TAKEN_SQLITE = {"SQLITE_CONSTRAINT_UNIQUE", "SQLITE_CONSTRAINT_PRIMARYKEY"}
_TAKEN_POSTGRES = "23505"  # unique_violation
_LOST_RACE_STATES = {"40001", "40P01"}  # serialization failure, deadlock
# Query canceled, lock not available, idle in transaction. These come from `DatabaseTimeouts`, as the portal
# never uses NOWAIT.
_OUT_OF_TIME = {"57014", "55P03", "25P03"}
# The server has shut down, crashed or is starting. A silent server gives no SQLSTATE.
_GONE = {"57P01", "57P02", "57P03"}
_DEMOTED = "25006"  # Read-only transaction: a failover if we were writing, otherwise a bug.
_SQLITE_LOCKED = "database is locked"
_DISK_FULL = "53100"
_NO_ROOM = msg(
    "The portal has no room to save anything at this moment. Nothing was changed and nothing is lost: "
    "please tell the association, and try again later."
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
def _in_time(*, writing: bool) -> Iterator[None]:
    """Convert database failures to `DatabaseBusyError` or `DatabaseUnreachableError`.

    The former is for a timeout or a full disk, the latter for a lost server. This wraps the transaction from
    outside, so that no code can catch the error and continue within it.
    """
    try:
        yield
    except DBAPIError as error:
        state = getattr(error.orig, "sqlstate", "")
        if state in _OUT_OF_TIME:
            raise Busy from error
        if state == _DISK_FULL or getattr(error.orig, "sqlite_errorname", "") == "SQLITE_FULL":
            _log.error("the database's disk is full")
            raise Busy(_NO_ROOM) from error
        silent = state is None and isinstance(error, OperationalError | InterfaceError)
        if silent or (state or "")[:2] == "08" or state in _GONE or (writing and state == _DEMOTED):
            _log.warning("the database does not answer: %s", error.orig)
            raise Unreachable from error
        raise


@contextmanager
def transaction(database: Database | None = None) -> Iterator[Session]:
    """Open a write transaction that commits at the end of the block and rolls back on any exception.

    Raises `DatabaseBusyError` on a database timeout, a full disk or a missing standby, and
    `DatabaseUnreachableError` if the server is down.
    """
    database = database or current()
    try:
        with _in_time(writing=True), database.sessions() as session:
            if not database.is_sqlite:
                _require_standby(session, database)
            yield session
            _commit(session)
    finally:
        look_again()


def _require_standby(session: Session, database: Database) -> None:
    """Fail fast without a standby: writers would block in COMMIT and leave no threads for readers."""
    session.connection()
    if database.lacks_standby:
        raise Busy(
            msg(
                "The second copy of the portal’s database does not answer, so nothing can be saved safely. "
                "Nothing was changed and nothing is lost: please try again later."
            )
        )


def _lost_a_race(error: DBAPIError) -> bool:
    """Return whether *error* comes from a race. NOT NULL and foreign key violations are bugs instead."""
    if isinstance(error, IntegrityError):
        name = getattr(error.orig, "sqlite_errorname", "")
        return name in _TAKEN_SQLITE or getattr(error.orig, "sqlstate", None) == _TAKEN_POSTGRES
    state = getattr(error.orig, "sqlstate", None)
    return state in _LOST_RACE_STATES or _SQLITE_LOCKED in str(error.orig)


_told: Callable[[Callable[..., Any], str], None] | None = None


def watch(told: Callable[[Callable[..., Any], str], None] | None) -> None:
    """Register a callback that receives each finished use case and its outcome.

    The outcome is ``done``, the code of a `PortalError`, or ``error``.
    """
    global _told  # noqa: PLW0603 - one installation per process
    _told = told


_committed: ContextVar[str | None] = ContextVar("rensho_committed", default=None)


def has_committed(request_id: str) -> bool:
    """Return whether this thread's last committed use case belongs to *request_id*.

    If so, a later failure in the request has not undone it.
    """
    return _committed.get() == request_id


def run(
    use_case: Callable[Concatenate[Session, Actor, P], T], act: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    """Run *use_case* in one write transaction, retrying once if it loses a race.

    Raises whatever the use case raises, `Conflict` if the retry loses too, and `DatabaseBusyError` if the
    database times out.
    """
    outcome = "error"
    try:
        result = _run(use_case, act, *args, **kw)
        outcome = "done"
        _committed.set(act.request_id)
    except PortalError as error:
        outcome = error.code
        raise
    finally:
        if _told is not None:
            _told(use_case, outcome)
    return result


def _run(
    use_case: Callable[Concatenate[Session, Actor, P], T], act: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    try:
        with transaction() as session:
            session.info[TIME] = act.at
            return use_case(session, act, *args, **kw)
    except (IntegrityError, OperationalError) as error:
        if not _lost_a_race(error):
            raise
    try:
        with transaction() as session:
            session.info[TIME] = act.at
            return use_case(session, act, *args, **kw)
    except (IntegrityError, OperationalError) as error:
        if not _lost_a_race(error):
            raise
        if _SQLITE_LOCKED in str(error.orig):
            raise Busy from error
        raise Conflict(
            msg("Somebody else did something to the same thing at this moment. Load the page again.")
        ) from error


@dataclass
class _Page:
    """A page's idle read transaction, and the number of `refresh_snapshot` calls so far."""

    waiting: Reading | None = None
    looks: int = 0

    @contextmanager
    def reading(self) -> Iterator[Reading]:
        # Detach the session while it is in use, so that a nested query gets its own.
        session, refreshes, self.waiting = self.waiting or current().readers(), self.looks, None
        try:
            if not session.in_transaction():
                session.recall()
            yield session
        except BaseException:
            session.close()
            raise
        self.end()
        self.waiting = session
        if self.looks != refreshes:
            self.end()

    def end(self) -> None:
        session, self.waiting = self.waiting, None
        if session is not None:
            with suppress(DBAPIError):  # All of its queries have already succeeded.
                session.end()


_page: ContextVar[_Page | None] = ContextVar("rensho_page", default=None)


@contextmanager
def one_page() -> Iterator[None]:
    """Make every `read` in the block share one transaction and cache. A write starts a new one."""
    page = _Page()
    before = _page.set(page)
    try:
        yield
    finally:
        _page.reset(before)
        page.end()


def look_again() -> None:
    """Make the next `read` in a `shared_read_transaction` see everything committed so far."""
    if (page := _page.get()) is not None:
        page.looks += 1
        page.end()


def read(
    query: Callable[Concatenate[Session, Actor, P], T], act: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    """Run *query* in a read-only transaction: its own, or that of `shared_read_transaction`."""
    page = _page.get()
    with _in_time(writing=False), page.reading() if page else _reading() as session:
        session.info[TIME] = act.at
        return query(session, act, *args, **kw)


@contextmanager
def _reading() -> Iterator[Reading]:
    with current().readers() as session:
        yield session
        session.end()
