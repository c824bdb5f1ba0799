"""The one way in and out of a transaction: `run` and `read`."""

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
# query canceled, lock not available, idle in transaction: `Limits`. The portal itself never asks with NOWAIT.
_OUT_OF_TIME = {"57014", "55P03", "25P03"}
# Shut down, crashed, starting. A server that is silent gives no state.
_GONE = {"57P01", "57P02", "57P03"}
_DEMOTED = (
    "25006"  # read-only: the server that took writes is another now; where reading was asked for, a mistake
)
_SQLITE_LOCKED = "database is locked"
_DISK_FULL = "53100"
_NO_ROOM = msg(
    "The portal has no room to save anything at this moment. Nothing was changed and nothing is lost: "
    "please tell the association, and try again later."
)


def before_commit(session: Session, hook: Callable[[Session], None], *, once_key: str | None = None) -> None:
    """Have *hook* called right before the commit; with *once_key*, only the first of that key."""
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
    """Make `Busy` of a time-out that struck or a full disk, and `Unreachable` of a server that is gone.

    Outside the transaction, so that nobody goes on within it.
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
    """One write transaction: committed at the end, rolled back on any exception.

    Raises `Busy` where a time-out of the database struck, its disk is full or its standby is missing;
    `Unreachable` where it is gone.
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
    """Refuse at once: all who went on would wait in the COMMIT, and leave no thread for those who read."""
    session.connection()
    if database.lacks_standby:
        raise Busy(
            msg(
                "The second copy of the portal’s database does not answer, so nothing can be saved safely. "
                "Nothing was changed and nothing is lost: please try again later."
            )
        )


def _lost_a_race(error: DBAPIError) -> bool:
    """Whether somebody else was faster; a missing value or a foreign key to nothing is a mistake of ours."""
    if isinstance(error, IntegrityError):
        name = getattr(error.orig, "sqlite_errorname", "")
        return name in _TAKEN_SQLITE or getattr(error.orig, "sqlstate", None) == _TAKEN_POSTGRES
    state = getattr(error.orig, "sqlstate", None)
    return state in _LOST_RACE_STATES or _SQLITE_LOCKED in str(error.orig)


_told: Callable[[Callable[..., Any], str], None] | None = None


def watch(told: Callable[[Callable[..., Any], str], None] | None) -> None:
    """Have *told* called after each use case: with it and ``done``, the code of its refusal, or ``error``."""
    global _told  # noqa: PLW0603 - one process, one installation
    _told = told


_committed: ContextVar[str | None] = ContextVar("rensho_committed", default=None)


def has_committed(request_id: str) -> bool:
    """Whether this thread's last use case was of that request: what fails afterwards has not undone it."""
    return _committed.get() == request_id


def run(
    use_case: Callable[Concatenate[Session, Actor, P], T], act: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    """Carry out *use_case* in one write transaction; try once more if it lost a race.

    Raises what the use case raises, `Conflict` where the second try is lost too, and `Busy` where the
    database was not free in time.
    """
    outcome = "error"
    try:
        answer = _run(use_case, act, *args, **kw)
        outcome = "done"
        _committed.set(act.request_id)
    except PortalError as refused:
        outcome = refused.code
        raise
    finally:
        if _told is not None:
            _told(use_case, outcome)
    return answer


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
    """The transaction that waits for a page's next query, and how often it had to `look_again`."""

    waiting: Reading | None = None
    looks: int = 0

    @contextmanager
    def reading(self) -> Iterator[Reading]:
        # Taken away meanwhile, so that a query within this one gets its own.
        session, looks, self.waiting = self.waiting or current().readers(), self.looks, None
        try:
            if not session.in_transaction():
                session.recall()
            yield session
        except BaseException:
            session.close()
            raise
        self.end()
        self.waiting = session
        if self.looks != looks:
            self.end()

    def end(self) -> None:
        session, self.waiting = self.waiting, None
        if session is not None:
            with suppress(DBAPIError):  # all that it was asked is answered
                session.end()


_page: ContextVar[_Page | None] = ContextVar("rensho_page", default=None)


@contextmanager
def one_page() -> Iterator[None]:
    """Every `read` within shares one transaction, and what that was told; after a write another begins."""
    page = _Page()
    before = _page.set(page)
    try:
        yield
    finally:
        _page.reset(before)
        page.end()


def look_again() -> None:
    """Within `one_page`, have the next `read` see all that was committed since the page began."""
    if (page := _page.get()) is not None:
        page.looks += 1
        page.end()


def read(
    query: Callable[Concatenate[Session, Actor, P], T], act: Actor, /, *args: P.args, **kw: P.kwargs
) -> T:
    """Answer *query* in one read-only transaction: its own, or that of `one_page`."""
    page = _page.get()
    with _in_time(writing=False), page.reading() if page else _reading() as session:
        session.info[TIME] = act.at
        return query(session, act, *args, **kw)


@contextmanager
def _reading() -> Iterator[Reading]:
    with current().readers() as session:
        yield session
        session.end()
