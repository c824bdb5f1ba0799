"""What a transaction knows: its database, the time of its act, and what it was told before."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from datetime import UTC, datetime
from functools import wraps
from typing import Any, Concatenate, Final, ParamSpec, TypeVar, cast

from sqlalchemy import Connection
from sqlalchemy.orm import Session

P = ParamSpec("P")
T = TypeVar("T")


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

    def at_one_moment(self) -> Connection:
        """Begin so that all is seen as it is at the first statement, as on SQLite; its connection."""
        one_moment = {} if is_sqlite(self) else {"isolation_level": "REPEATABLE READ"}
        return self.connection(execution_options=one_moment)

    def recall(self) -> None:
        """Go on with the answers of this connection's last page, if nobody has committed anything since.

        The database itself says so, whoever wrote and by whatever way: nothing has to be told to forget
        (docs/decisions/0028).
        """
        connection = self.at_one_moment()  # or old answers would meet newer rows
        ask = "PRAGMA data_version" if is_sqlite(self) else "SELECT pg_current_snapshot()::text"
        now = connection.exec_driver_sql(ask).scalar_one()
        then, answers = connection.info.get("answers", (None, {}))
        if now == then and len(answers) < self.MOST:
            self.answers = answers
        connection.info["answers"] = now, self.answers

    def end(self) -> None:
        """Give the connection back. At a ROLLBACK psycopg would have the server forget all its plans."""
        if self.in_transaction():
            with self:
                if not is_sqlite(self):
                    self.commit()


def cached_query(query: Callable[Concatenate[Session, P], T]) -> Callable[Concatenate[Session, P], T]:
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


TIME = "time of the act"


def time_of(session: Session) -> datetime:
    """The time of the act that this transaction carries out; the present one where there is no act.

    For what is derived from time (an authority that has ended) in queries that get a session alone.
    """
    if isinstance(session, Reading) and session.timeless:
        raise RuntimeError("an answer that is remembered was about to depend on the time")
    at: datetime = session.info.get(TIME) or datetime.now(UTC)
    return at


def is_sqlite(session: Session) -> bool:
    """Whether it is one of SQLite; else it is one of PostgreSQL."""
    return session.get_bind().dialect.name == "sqlite"
