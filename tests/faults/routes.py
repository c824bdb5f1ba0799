"""Each act that a form of the portal sends, with each statement that it takes failed once in turn.

After each failure the answer must be a refusal, and every table as it was; after the last one, the same
request without a failure does what it does.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import partial
from hashlib import sha256

import sqlalchemy as sa
from werkzeug.routing import Rule
from werkzeug.test import TestResponse

from portal import db
from tests.application.access import walk
from tests.application.access.bodies import body_for
from tests.application.access.world import MEMBERS_ALONE, STAFF_ALONE, World
from tests.faults.failure_injection import Failing
from tests.support import db_snapshots

ACTORS = (*MEMBERS_ALONE, *STAFF_ALONE, "no seat", "anonymous")
APART = {
    "throttle": "attempts are counted before they are looked at",
}
"""Tables whose rows are kept by a transaction of their own, and why."""
MOST = 2_000
"""Statements of one request: more are an endless loop."""


def digests(database: db.Database) -> dict[str, str]:
    """By table, a digest over all its rows, but for those of `APART`."""
    found = {}
    with database.read.connect() as connection:
        for table in db.Base.metadata.sorted_tables:
            if table.name not in APART:
                rows = sorted(repr(tuple(row)) for row in connection.execute(sa.select(table)))
                found[table.name] = sha256("\n".join(rows).encode()).hexdigest()
    return found


@dataclass(frozen=True)
class Snapshot:
    """A database as it was, to go back to it."""

    database: db.Database
    where: str
    digests: dict[str, str]

    @classmethod
    def of(cls, database: db.Database) -> Snapshot:
        return cls(database, db_snapshots.keep(database), digests(database))

    def restore(self) -> None:
        db_snapshots.take(self.database, self.where)


def seen(database: db.Database) -> None:
    """Have every session seen just now, for an hour: that it is written down is not what is looked at here."""
    table = db.Base.metadata.tables["session"]
    with database.write.begin() as connection:
        connection.execute(sa.update(table).values(last_seen_at=datetime.now(UTC) + timedelta(hours=1)))


@dataclass
class Found:
    """What a campaign has met: how many statements failed, in how many acts, and what went wrong."""

    failed: int = 0
    acts: int = 0
    violations: list[str] = field(default_factory=list)
    useless: list[str] = field(default_factory=list)
    """Acts that nobody could do even without a failure."""


Send = Callable[[], TestResponse]
"""Sends one form, as somebody who may: each time anew."""


def possible(made: World, rule: Rule, snapshot: Snapshot, failing: Failing) -> Send | None:
    """The act of a route by the first who can do it; None where nobody can. Nothing of the try is kept."""
    for persona in ACTORS:
        (address,) = walk.addresses(made, rule, persona, "own")
        send = partial(walk.ask, made, rule, "POST", persona, address, partial(_spared, failing))
        failing.begin(0)
        status = send().status_code
        if failing.commits:
            snapshot.restore()
        if status in {200, 204, 303}:
            return send
    return None


def _spared(failing: Failing, endpoint: str, made: World) -> object:
    """What the form sends; looking that up is the test's own business, and does not fail."""
    nth = failing.nth
    failing.begin(0)
    body = body_for(endpoint, made)
    failing.begin(nth)
    return body


def fail_each(name: str, send: Send, snapshot: Snapshot, failing: Failing, found: Found) -> None:
    """Do *send* until it meets no failure any more, each time with the next statement failed."""
    failing.begin(0)
    send()
    wanted = changed(snapshot)
    snapshot.restore()
    found.acts += 1
    for nth in range(1, MOST):
        failing.begin(nth)
        try:
            answer, trouble = send(), ""
        except Exception as error:  # a server would say no more than "Internal Server Error"
            answer, trouble = None, f"no page: {type(error).__name__}"
        at, failing.nth = "".join(failing.failed[:1]), 0
        now = changed(snapshot) if failing.commits else set()
        if failing.commits:
            snapshot.restore()
        if not at:
            if answer is None or answer.status_code >= 400 or now != wanted:
                found.violations.append(f"{name}: it does not go on afterwards")
            return
        found.failed += 1
        found.violations += [f"{name}, {nth}. {at}: {one}" for one in wrong(answer, now, wanted, trouble)]
    raise AssertionError(f"{name} has no end")


def changed(snapshot: Snapshot) -> set[str]:
    """The tables that are no more as they were."""
    return {name for name, value in digests(snapshot.database).items() if value != snapshot.digests[name]}


def wrong(answer: TestResponse | None, now: set[str], wanted: set[str], trouble: str) -> Iterator[str]:
    """What is wrong with an answer that met a failure, after which the tables *now* are others."""
    if answer is None:
        yield trouble
    elif answer.status_code >= 500:
        said = answer.text.lower()
        clear = "nothing was changed" in said or "look first whether it was done" in said
        if "traceback" in said or not clear:
            yield f"{answer.status_code} without a clear sentence"
    elif answer.status_code >= 400:
        yield f"answered {answer.status_code}, as if the request were wrong"
    elif now != wanted:
        yield f"said to be done, but changed were {sorted(now)} and not {sorted(wanted)}"
    if answer is not None and now == wanted and "look first whether it was done" in answer.text.lower():
        return  # done whole; what failed was the page after it, which does not deny that
    if now and (answer is None or answer.status_code >= 400):
        yield f"refused, but changed were {sorted(now)}"
