"""The database: engines, column types, and the one way in and out of a transaction.

`run` carries out one use case in one write transaction and commits it; `read` answers one question
in a read-only transaction. Nothing else in the portal begins or commits.

On SQLite every write transaction is ``BEGIN IMMEDIATE``: there ``FOR UPDATE`` does nothing, and two
transactions that both read before they write would otherwise decide on the same count. On
PostgreSQL a use case locks the row that decides (`lock`).
"""

from __future__ import annotations

import inspect
import json
import logging
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import StrEnum
from functools import cache, wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any, Concatenate, Final, ParamSpec, TypeVar, cast, overload

import sqlalchemy as sa
from sqlalchemy import event, types
from sqlalchemy.dialects import postgresql, sqlite
from sqlalchemy.engine import Dialect, Engine
from sqlalchemy.exc import DBAPIError, IntegrityError, InterfaceError, OperationalError
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.orm import DeclarativeBase, Session, sessionmaker
from sqlalchemy.pool import ConnectionPoolEntry
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement

from portal.guards import append_only_sql, kept_sql, untruncated_sql
from portal.kernel.act import Act
from portal.kernel.digest import canonical
from portal.kernel.errors import Busy, Conflict, NotFound, Refused, Unreachable
from portal.kernel.given import YEARS
from portal.kernel.sentence import say

if TYPE_CHECKING:
    from alembic.config import Config

_log = logging.getLogger(__name__)

P = ParamSpec("P")
T = TypeVar("T")
M = TypeVar("M", bound="Base")

# --- column types ---------------------------------------------------------------------------------

# STRICT tables of SQLite know five type names only.
for _type, _name in (
    (types.String, "TEXT"),
    (types.VARCHAR, "TEXT"),
    (types.Enum, "TEXT"),
    (types.Boolean, "INTEGER"),
    (types.Date, "TEXT"),
    (types.LargeBinary, "BLOB"),
    (types.BigInteger, "INTEGER"),
    (types.SmallInteger, "INTEGER"),
):
    compiles(_type, "sqlite")(lambda _element, _compiler, _name=_name, **_: _name)


@event.listens_for(sa.Table, "after_parent_attach")
def _strict(table: sa.Table, _parent: object) -> None:
    table.dialect_options["sqlite"]["strict"] = True


class Instant(types.TypeDecorator[datetime]):
    """An aware datetime in UTC. SQLite drops zones silently, so there it is text of fixed width.

    Only the years 1900 to 2200 are stored; forms ask for narrower ones, so others are mistakes of ours.
    """

    impl = types.DateTime(timezone=True)
    cache_ok = True

    def load_dialect_impl(self, dialect: Dialect) -> types.TypeEngine[Any]:
        if dialect.name == "sqlite":
            return dialect.type_descriptor(types.String(27))
        return dialect.type_descriptor(types.DateTime(timezone=True))

    def process_bind_param(self, value: datetime | None, dialect: Dialect) -> Any:
        if value is None:
            return None
        if value.tzinfo is None:
            raise ValueError("a time without a zone was about to be stored")
        if not YEARS[0] <= value.year <= YEARS[1]:
            raise ValueError(f"a time in the year {value.year} was about to be stored; it is a slip")
        utc = value.astimezone(UTC)
        if dialect.name != "sqlite":
            return utc
        # Not strftime: on Linux its %Y writes the year 202 with three digits, which sorts wrongly.
        return utc.replace(tzinfo=None).isoformat(timespec="microseconds") + "Z"

    def process_result_value(self, value: Any, dialect: Dialect) -> datetime | None:
        if value is None:
            return None
        if dialect.name == "sqlite":
            return datetime.fromisoformat(value)
        return cast("datetime", value).astimezone(UTC)


class Json(types.TypeDecorator[Any]):
    """Any JSON value, kept as canonical JSON (RFC 8785): what is read has the digest of what was written."""

    impl = types.Text
    cache_ok = True

    def process_bind_param(self, value: Any, dialect: Dialect) -> str | None:  # noqa: ARG002
        return None if value is None else canonical(value).decode()

    def process_result_value(self, value: Any, dialect: Dialect) -> Any:  # noqa: ARG002
        return None if value is None else json.loads(value)


Id = types.String(32)
"""An identifier made by `portal.kernel.act.new_id`."""
Digest = types.String(71)
"""``sha256:`` and 64 hexadecimal digits."""


KEPT: Final = {"files": "files"}
PASSING: Final = {"files": "passing"}
"""The ``info`` of a column that names files by their digests, also within JSON: those that stay, and those
of some days. A file that no such column names is swept away in the end, and is in no backup."""


def choice(enum: type[StrEnum], name: str) -> types.Enum:
    """A column of one of *enum*'s values, as text with a CHECK constraint called *name*."""
    return types.Enum(
        enum,
        name=name,
        native_enum=False,
        create_constraint=True,
        length=32,
        values_callable=lambda members: [member.value for member in members],
    )


class Base(DeclarativeBase):
    """What every table is declared on; constraints get predictable names for migrations."""

    metadata = sa.MetaData(
        naming_convention={
            "ix": "ix_%(column_0_N_label)s",
            "uq": "uq_%(table_name)s_%(column_0_N_name)s",
            "ck": "ck_%(table_name)s_%(constraint_name)s",
            "fk": "fk_%(table_name)s_%(column_0_N_name)s",
            "pk": "pk_%(table_name)s",
        }
    )


def append_only(table: sa.FromClause, *, but: Iterable[str] = ()) -> None:
    """Have *table* (a model's ``__table__``) made append-only where it is created.

    The columns named in *but* may change; a row is never deleted.
    """
    assert isinstance(table, sa.Table)
    free = frozenset(but)
    if unknown := free - {column.name for column in table.columns}:
        raise ValueError(f"{table.name} has no {', '.join(sorted(unknown))}")
    table.info["append_only"] = True
    table.info["may_change"] = free

    @event.listens_for(table, "after_create")
    def _triggers(target: sa.Table, connection: sa.Connection, **_: object) -> None:
        dialect = connection.dialect.name
        kept = [column.name for column in target.columns if column.name not in free]
        for statement in (
            *append_only_sql(target.name, dialect, updatable=bool(free)),
            *(kept_sql(target.name, dialect, kept) if free else ()),
            *untruncated_sql(target.name, dialect),
        ):
            connection.exec_driver_sql(statement.replace("%", "%%"))


# --- engines --------------------------------------------------------------------------------------

SQLITE_PRAGMAS: tuple[str, ...] = (
    "journal_mode=WAL",
    "synchronous=FULL",
    "foreign_keys=ON",
    "busy_timeout=30000",
    "recursive_triggers=ON",  # or INSERT OR REPLACE deletes a row that refuses DELETE
)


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
        return (
            f"SET statement_timeout = '{self.statement}s'; SET lock_timeout = '{self.lock}s'; "
            f"SET idle_in_transaction_session_timeout = '{self.idle}s'; "
            "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3"
        )


_POOL: Final[Mapping[str, Any]] = {"pool_size": 8, "max_overflow": 40, "pool_use_lifo": True}
"""The connection that was used last is used next: it has the plans, and the answers of the last page."""

_LOST_LINE: Final = {
    "keepalives_idle": 10, "keepalives_interval": 5, "keepalives_count": 3, "tcp_user_timeout": 15_000,
}  # fmt: skip
"""In libpq's words: a server that fell silent is given up after some 15 to 25 seconds, not after a quarter of
an hour or more. `Limits.sql` has the server do the same, lest a node that is gone keeps its locks."""


class Reading(Session):
    """A read-only transaction. It cannot change anything, so what it was told once is not asked for again.

    Rooms pass ids, and each looks the campaign or the round up for itself. A transaction that writes
    remembers nothing: it has to see what it has changed, and what others did before it got its lock.
    """

    MOST: Final = 1_000
    """Answers that a connection keeps for the next page."""

    def __init__(self, *args: Any, **kw: Any) -> None:
        super().__init__(*args, **kw)
        self.answers: dict[Hashable, Any] = {}
        self.timeless = False
        self._held: list[Any] = []

    def get(self, *args: Any, **kw: Any) -> Any:
        """A row by its key; held on to, because the identity map forgets one that nobody holds."""
        row = super().get(*args, **kw)
        self._held.append(row)
        return row

    def recall(self) -> None:
        """Go on with the answers of this connection's last page, if nobody has committed anything since.

        The database itself says so, whoever wrote and by whatever way: nothing has to be told to forget
        (docs/decisions/0028).
        """
        # All of a page is of one moment, as on SQLite: or old answers would meet newer rows.
        one_moment = {} if _is_sqlite(self) else {"isolation_level": "REPEATABLE READ"}
        connection = self.connection(execution_options=one_moment)
        ask = "PRAGMA data_version" if _is_sqlite(self) else "SELECT pg_current_snapshot()::text"
        now = connection.exec_driver_sql(ask).scalar_one()
        then, answers = connection.info.get("answers", (None, {}))
        if now == then and len(answers) < self.MOST:
            self.answers = answers
        connection.info["answers"] = now, self.answers

    def end(self) -> None:
        """Give the connection back. At a ROLLBACK psycopg would have the server forget all its plans."""
        with self:
            if not _is_sqlite(self):
                self.commit()


def once(query: Callable[Concatenate[Session, P], T]) -> Callable[Concatenate[Session, P], T]:
    """*query*, asked once in a `Reading` for the same (hashable) arguments.

    Its answer may reach the next page, of anybody: so it depends on rows and arguments alone, not on the time
    or on who asks, it holds no row of the ORM, and nobody changes it.
    """

    @wraps(query)
    def remembered(session: Session, /, *args: P.args, **kw: P.kwargs) -> T:
        if not isinstance(session, Reading):
            return query(session, *args, **kw)
        key = (query, args, *kw.items())
        if key not in session.answers:
            before, session.timeless = session.timeless, True
            try:
                session.answers[key] = query(session, *args, **kw)
            finally:
                session.timeless = before
        return cast("T", session.answers[key])

    return remembered


@overload
def prepared(build: Callable[P, sa.Select[M]]) -> Callable[Concatenate[Session, P], Sequence[M]]: ...
@overload
def prepared(build: Callable[P, sa.Executable]) -> Callable[Concatenate[Session, P], Sequence[Any]]: ...
def prepared(build: Callable[..., Any]) -> Callable[..., Sequence[Any]]:
    """What gives the rows of the SELECT that *build* makes; for what every page or sign-off asks.

    Putting a statement together and keeping track of its rows take several times as long as the database.
    So *build* is called once, with placeholders for its arguments, and the rows have their model's columns
    but cannot be changed. Arguments are given by position; a tuple is for ``IN``, and an empty one finds
    nothing. It is asked `once`, unless one of them is a time.
    """
    names = tuple(inspect.signature(build).parameters)
    statement = cache(lambda: build(*map(sa.bindparam, names)))

    def rows(session: Session, *given: Any) -> Sequence[Any]:
        return _rows(session, statement(), dict(zip(names, given, strict=True)))

    remembered = once(rows)

    def ask(session: Session, *given: Any) -> Sequence[Any]:
        if () in given:
            return ()
        return (rows if any(isinstance(one, datetime) for one in given) else remembered)(session, *given)

    return ask


def row(session: Session, model: type[M], *key: Any) -> M | None:
    """The row of *model* with this primary key, as `prepared` gives them; None if there is none."""
    return first(_with_key(session, model.__table__, key))


def first(rows: Sequence[T]) -> T | None:
    """The first of *rows*; None if there is none."""
    return rows[0] if rows else None


@once
def _with_key(session: Session, table: sa.FromClause, key: tuple[Any, ...]) -> Sequence[Any]:
    given = {column.name: part for column, part in zip(table.primary_key, key, strict=True)}
    return _rows(session, _by_key(table), given)


@cache
def _by_key(table: sa.FromClause) -> sa.Executable:
    return table.select().where(*(column == sa.bindparam(column.name) for column in table.primary_key))


def _rows(session: Session, statement: sa.Executable, given: Mapping[str, Any]) -> Sequence[Any]:
    if session.autoflush:
        session.flush()
    return session.connection().execute(statement, given).all()


class Database:
    """One database and its two doors: *write* and *read*.

    *url* is an SQLAlchemy URL of SQLite or PostgreSQL; ``postgresql://`` means psycopg 3.
    """

    begin_write = "BEGIN IMMEDIATE"

    def __init__(self, url: str, limits: Limits = Limits()) -> None:
        self.url = url
        self.is_sqlite = url.startswith("sqlite")
        if self.is_sqlite:
            self.write = self._sqlite_engine(read_only=False)
            self.read = self._sqlite_engine(read_only=True)
        else:
            self.write = self._postgres_engine(limits)
            self.read = self.write.execution_options(postgresql_readonly=True)
        self.sessions = sessionmaker(self.write, expire_on_commit=False)
        self.readers = sessionmaker(self.read, class_=Reading, expire_on_commit=False, autoflush=False)

    def _sqlite_engine(self, *, read_only: bool) -> Engine:
        engine = sa.create_engine(self.url, connect_args={"timeout": 30}, **_POOL)

        @event.listens_for(engine, "connect")
        def _connect(connection: Any, _record: ConnectionPoolEntry) -> None:
            connection.isolation_level = None  # the driver begins nothing by itself
            for pragma in SQLITE_PRAGMAS:
                connection.execute(f"PRAGMA {pragma}")
            if read_only:
                connection.execute("PRAGMA query_only=ON")

        @event.listens_for(engine, "begin")
        def _begin(connection: sa.Connection) -> None:
            connection.exec_driver_sql("BEGIN" if read_only else self.begin_write)

        @event.listens_for(engine, "checkin")
        def _end(connection: Any, _record: ConnectionPoolEntry) -> None:
            # SQLite may keep a transaction open whose COMMIT failed, and SQLAlchemy takes it for ended:
            # whoever got this connection next could begin none, until the portal is started again.
            if connection is not None and connection.in_transaction:
                connection.rollback()

        return engine

    def _postgres_engine(self, limits: Limits) -> Engine:
        asked = sa.make_url(self.url).query
        sooner = {name: value for name, value in _LOST_LINE.items() if name not in asked}
        engine = sa.create_engine(self.url, pool_pre_ping=True, connect_args=sooner, **_POOL)

        # Said here and not in the address: a pooler in between would refuse it there.
        @event.listens_for(engine, "connect")
        def _connect(connection: Any, _record: ConnectionPoolEntry) -> None:
            connection.execute(limits.sql())
            connection.commit()

        return engine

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


# --- transactions ---------------------------------------------------------------------------------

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


_TIME = "time of the act"


def time_of(session: Session) -> datetime:
    """The time of the act that this transaction carries out; the present one where there is no act.

    For what is derived from time (an authority that has ended) in queries that get a session alone.
    """
    if isinstance(session, Reading) and session.timeless:
        raise RuntimeError("an answer that is remembered was about to depend on the time")
    at: datetime = session.info.get(_TIME) or datetime.now(UTC)
    return at


@contextmanager
def _in_time(*, writing: bool) -> Iterator[None]:
    """Make `Busy` of a time-out that struck, and `Unreachable` of a server that is gone.

    Outside the transaction, so that nobody goes on within it.
    """
    try:
        yield
    except DBAPIError as error:
        state = getattr(error.orig, "sqlstate", "")
        if state in _OUT_OF_TIME:
            raise Busy from error
        silent = state is None and isinstance(error, OperationalError | InterfaceError)
        if silent or (state or "")[:2] == "08" or state in _GONE or (writing and state == _DEMOTED):
            _log.warning("the database does not answer: %s", error.orig)
            raise Unreachable from error
        raise


@contextmanager
def transaction(database: Database | None = None) -> Iterator[Session]:
    """One write transaction: committed at the end, rolled back on any exception.

    Raises `Busy` where a time-out of the database struck, `Unreachable` where it is gone.
    """
    try:
        with _in_time(writing=True), (database or current()).sessions() as session:
            yield session
            _commit(session)
    finally:
        look_again()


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


def run(use_case: Callable[Concatenate[Session, Act, P], T], act: Act, /, *args: P.args, **kw: P.kwargs) -> T:
    """Carry out *use_case* in one write transaction; try once more if it lost a race.

    Raises what the use case raises, `Conflict` where the second try is lost too, and `Busy` where the
    database was not free in time.
    """
    outcome = "error"
    try:
        answer = _run(use_case, act, *args, **kw)
        outcome = "done"
        _committed.set(act.request_id)
    except Refused as refused:
        outcome = refused.code
        raise
    finally:
        if _told is not None:
            _told(use_case, outcome)
    return answer


def _run(
    use_case: Callable[Concatenate[Session, Act, P], T], act: Act, /, *args: P.args, **kw: P.kwargs
) -> T:
    try:
        with transaction() as session:
            session.info[_TIME] = act.at
            return use_case(session, act, *args, **kw)
    except (IntegrityError, OperationalError) as error:
        if not _lost_a_race(error):
            raise
    try:
        with transaction() as session:
            session.info[_TIME] = act.at
            return use_case(session, act, *args, **kw)
    except (IntegrityError, OperationalError) as error:
        if not _lost_a_race(error):
            raise
        if _SQLITE_LOCKED in str(error.orig):
            raise Busy from error
        raise Conflict(
            say("Somebody else did something to the same thing at this moment. Load the page again.")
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


def read(query: Callable[Concatenate[Session, Act, P], T], act: Act, /, *args: P.args, **kw: P.kwargs) -> T:
    """Answer *query* in one read-only transaction: its own, or that of `one_page`."""
    page = _page.get()
    with _in_time(writing=False), page.reading() if page else _reading() as session:
        session.info[_TIME] = act.at
        return query(session, act, *args, **kw)


@contextmanager
def _reading() -> Iterator[Reading]:
    with current().readers() as session:
        yield session
        session.end()


def lock(session: Session, model: type[M], key: Any) -> M:
    """The row of *model* with this primary key, locked until the transaction ends and read afresh.

    Raises `NotFound` if there is none.
    """
    row = session.get(model, key, with_for_update=True, populate_existing=True)
    if row is None:
        raise NotFound
    return row


def in_turn(session: Session, what: str) -> None:
    """Wait until no other transaction does *what*, and keep others from it until this one ends.

    For what no row stands for yet. On SQLite there is one writer anyway. It waits as long as a statement may
    take, not only as long as for a lock: whoever is before may have 100,000 works to compare.
    """
    if _is_sqlite(session):
        return
    usual = session.scalar(sa.select(sa.func.current_setting("lock_timeout")))
    session.execute(sa.select(sa.func.set_config("lock_timeout", "0", True)))
    session.execute(sa.select(sa.func.pg_advisory_xact_lock(sa.func.hashtextextended(what, 0))))
    session.execute(sa.select(sa.func.set_config("lock_timeout", usual, True)))


def holds(column: sa.ColumnElement[str] | Any, words: Iterable[Iterable[str]]) -> sa.ColumnElement[bool]:
    """That *column*, kept by `portal.kernel.folding.stored`, holds what `asked` gave; without wildcards."""
    conditions = (
        sa.or_(sa.false(), *(column.contains(form, autoescape=True) for form in word)) for word in words
    )
    return sa.and_(sa.true(), *conditions)


class _JsonField(FunctionElement[str]):
    type = types.Text()
    inherit_cache = True


@compiles(_JsonField)
def _taking_out(element: _JsonField, compiler: SQLCompiler, **kw: Any) -> str:
    column, name = (compiler.process(one, **kw) for one in element.clauses)
    if compiler.dialect.name == "sqlite":
        return f"json_extract({column}, '$.' || {name})"
    return f"CAST(CAST({column} AS JSON) -> {name} AS TEXT)"


def json_field(column: Any, name: str) -> sa.ColumnElement[Any]:
    """The member *name* of a `Json` column, taken out by the database: the rest is not read.

    What comes back is JSON text, or a value that the driver has read already.
    """
    return _JsonField(column, name)


def clock(session: Session) -> datetime | None:
    """The time (UTC) on the database's machine; None where the database is a file of this one."""
    if _is_sqlite(session):
        session.execute(sa.select(sa.literal(1)))
        return None
    there: datetime = session.scalars(sa.select(sa.func.clock_timestamp())).one()
    return there.astimezone(UTC)


def _is_sqlite(session: Session) -> bool:
    return session.get_bind().dialect.name == "sqlite"


def insert(session: Session, table: type[Base]) -> Any:
    """An INSERT that can say what to do where the row is there already (``on_conflict_do_…``)."""
    return (sqlite.insert if _is_sqlite(session) else postgresql.insert)(table)


def insert_new(session: Session, table: type[Base], key: str, /, **values: Any) -> bool:
    """Insert a row unless its unique column *key* is taken; whether it was. For what every act writes."""
    return bool(_rows(session, _inserting(_is_sqlite(session), table, key), values))


@cache
def _inserting(is_sqlite: bool, table: Any, key: str) -> Any:
    statement: Any = (sqlite.insert if is_sqlite else postgresql.insert)(table.__table__)
    return statement.on_conflict_do_nothing(index_elements=[key]).returning(table.__table__.c[key])


@cache
def _into(table: sa.Table) -> sa.Insert:
    return table.insert()


def bulk_insert(
    session: Session, table: sa.FromClause, rows: Iterable[Mapping[str, Any]], *, batch: int = 5_000
) -> int:
    """Insert many rows in batches, so that memory does not grow with their number; how many."""
    assert isinstance(table, sa.Table)
    waiting: list[Mapping[str, Any]] = []
    count = 0
    for row in rows:
        waiting.append(row)
        if len(waiting) == batch:
            session.execute(_into(table), waiting)
            count += len(waiting)
            waiting = []
    if waiting:
        session.execute(_into(table), waiting)
        count += len(waiting)
    return count


def bulk_copy(session: Session, table: sa.FromClause, columns: Mapping[str, Sequence[Any]]) -> None:
    """Insert very many rows, given by column, the quickest way there is: as the driver stores them.

    No type of the columns is asked: a `Json` column takes canonical JSON as text. On PostgreSQL it is COPY.
    """
    assert isinstance(table, sa.Table)
    session.flush()
    names = ", ".join(columns)
    rows = zip(*columns.values(), strict=True)
    if _is_sqlite(session):
        places = ", ".join("?" * len(columns))
        given = list(rows)
        if given:
            session.connection().exec_driver_sql(
                f"INSERT INTO {table.name} ({names}) VALUES ({places})",  # noqa: S608 - our own names
                given,
            )
        return
    driver: Any = session.connection().connection.driver_connection
    with driver.cursor() as cursor, cursor.copy(f"COPY {table.name} ({names}) FROM STDIN") as copy:
        for row in rows:
            copy.write_row(row)


# --- migrations -----------------------------------------------------------------------------------

_SCRIPTS: Final = Path(__file__).resolve().parent.parent / "migrations"
_MIGRATION_LOCK = 7_205_759_403  # any number, the same for all nodes


_AS_LONG_AS_IT_TAKES = (
    "SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout = 0; "
    "SET LOCAL idle_in_transaction_session_timeout = 0"
)


def take_your_time(connection: sa.Connection) -> None:
    """Let this transaction go on as long as it takes, whatever `Limits` say: a migration, a backup."""
    if connection.dialect.name != "sqlite":
        connection.exec_driver_sql(_AS_LONG_AS_IT_TAKES)


def _migrations() -> Config:
    from alembic.config import Config

    config = Config()
    config.set_main_option("script_location", str(_SCRIPTS))
    return config


@cache
def _numbers() -> frozenset[str]:
    """Those of all migrations, by the names of their files: Alembic (12 MB) is loaded only to migrate."""
    return frozenset(path.name[:4] for path in _SCRIPTS.glob("versions/[0-9]*.py"))


def _head() -> str:
    return max(_numbers())


def is_at_head(database: Database) -> bool:
    """Whether the newest migration has been applied; False too for an empty database."""
    return revision_of(database) == _head()


def is_behind(database: Database) -> bool:
    """Whether migrations that this program knows are missing.

    One that a newer program applied is no hindrance: programs run on the tables of the next one, so that
    nodes can be renewed one after the other. Migrations have numbers of four digits.
    """
    return (revision_of(database) or "") < _head()


def is_known(revision: str) -> bool:
    """Whether this portal has a migration of that number."""
    return revision in _numbers()


def revision_of(database: Database) -> str | None:
    """The newest migration that was applied; None for an empty database."""
    with database.read.connect() as connection:
        if not sa.inspect(connection).has_table("alembic_version"):
            return None
        return cast("str | None", connection.scalar(sa.text("SELECT version_num FROM alembic_version")))


def migrate(database: Database, revision: str = "head", *, down: bool = False) -> None:
    """Bring *database* up (or *down*) to a numbered migration, in one transaction."""
    from alembic import command

    config = _migrations()
    with database.write.connect() as connection:
        if database.is_sqlite:
            # A table that is made anew is dropped in between, which keys in force would not let happen.
            # They can only be suspended outside a transaction; all are checked before it commits.
            _sqlite_keys(connection, in_force=False)
        try:
            with connection.begin():
                if not database.is_sqlite:  # nodes that start at once take turns
                    take_your_time(connection)
                    connection.execute(sa.select(sa.func.pg_advisory_xact_lock(_MIGRATION_LOCK)))
                config.attributes["connection"] = connection
                (command.downgrade if down else command.upgrade)(config, revision)
                if database.is_sqlite and connection.exec_driver_sql("PRAGMA foreign_key_check").first():
                    raise RuntimeError("a migration left rows that refer to nothing")
        finally:
            if database.is_sqlite:
                _sqlite_keys(connection, in_force=True)


def _sqlite_keys(connection: sa.Connection, *, in_force: bool) -> None:
    driver = connection.connection.driver_connection
    assert driver is not None
    driver.execute(f"PRAGMA foreign_keys={'ON' if in_force else 'OFF'}")
