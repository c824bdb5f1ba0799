"""Submit every form of the portal with each of its SQL statements failing in turn.

After each failure the response must be an error and all tables must be unchanged. Finally, the same request
must succeed without a failure.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import partial

import sqlalchemy as sa
from werkzeug.routing import Rule
from werkzeug.test import TestResponse

from portal import db
from tests.application.access import walk
from tests.application.access.bodies import body_for
from tests.application.access.world import MEMBER_PERSONAS, STAFF_PERSONAS, World
from tests.faults.failure_injection import StatementFailer
from tests.support import db_snapshots
from tests.support.rows import hash_rows

NOTHING_CHANGED = ("nothing was changed", "no changes were made", "your changes were not saved")
RESULT_UNKNOWN = ("check whether your action took effect", "check whether it was processed")
ACTORS = tuple(dict.fromkeys(("signatory", *MEMBER_PERSONAS, *STAFF_PERSONAS, "no seat", "anonymous")))
"""The signatory is first, because a signed works list redirects other users without writing anything."""
SEPARATELY_COMMITTED = {
    "throttle": "attempts are counted before they are checked",
}
"""Tables that are written in a separate transaction, with the reason."""
LEFT_TO_THE_WORKER = {
    "status.countersign_and_issue": {"letter_edition", "message"},
}
"""Tables that a form writes in a later transaction. If that fails, a job from the first one writes them."""
MAX_STATEMENTS = 2_000
"""More statements than this in one request mean an endless loop."""


def digests(database: db.Database) -> dict[str, str]:
    """Return a digest of each table's rows, except for `SEPARATELY_COMMITTED`."""
    return hash_rows(database, SEPARATELY_COMMITTED)


@dataclass(frozen=True)
class Snapshot:
    """A database snapshot that can be restored."""

    database: db.Database
    where: str
    digests: dict[str, str]

    @classmethod
    def of(cls, database: db.Database) -> Snapshot:
        return cls(database, db_snapshots.save_snapshot(database), digests(database))

    def restore(self) -> None:
        db_snapshots.restore_snapshot(self.database, self.where)


def touch_sessions(database: db.Database) -> None:
    """Mark every session as active for the next day, so that requests do not write that update."""
    table = db.Base.metadata.tables["session"]
    with database.write.begin() as connection:
        connection.execute(sa.update(table).values(last_seen_at=datetime.now(UTC) + timedelta(days=1)))


@dataclass
class RouteFaultResults:
    """The results of a run: the number of failed statements and actions, and the violations."""

    failed: int = 0
    actions: int = 0
    violations: list[str] = field(default_factory=list)
    useless: list[str] = field(default_factory=list)
    """Actions that no persona could perform even without a failure."""


Send = Callable[[], TestResponse]
"""A function that submits a form as an authorised user, with a new body each time."""


def find_sender(world: World, rule: Rule, snapshot: Snapshot, failer: StatementFailer) -> Send | None:
    """Return a sender for the first persona who can use the route, or None. Changes are undone."""
    for persona in ACTORS:
        (url,) = walk.build_urls(world, rule, persona, "own")
        send = partial(walk.send_request, world, rule, "POST", persona, url, partial(_build_body, failer))
        failer.begin(0)
        status = send().status_code
        if failer.commits:
            snapshot.restore()
        if status in {200, 204, 303}:
            return send
    return None


def _build_body(failer: StatementFailer, endpoint: str, world: World) -> object:
    """Build the form's body, with fault injection suspended for the test's own queries."""
    nth = failer.nth
    failer.begin(0)
    body = body_for(endpoint, world)
    failer.begin(nth)
    return body


def fail_each(
    name: str,
    send: Send,
    snapshot: Snapshot,
    failer: StatementFailer,
    results: RouteFaultResults,
    *,
    step: int = 1,
) -> None:
    """Call *send* repeatedly, failing every *step*-th statement in turn, and record violations in *results*."""
    failer.begin(0)
    send()
    expected = list_changed_tables(snapshot)
    snapshot.restore()
    results.actions += 1
    # Each action starts at another offset, because all of them begin with the same statements.
    for nth in range(1 + results.actions % step, MAX_STATEMENTS, step):
        failer.begin(nth)
        try:
            response, crash = send(), ""
        except Exception as error:  # A server would show only "Internal Server Error".
            response, crash = None, f"no page: {type(error).__name__}"
        statement, failer.nth = "".join(failer.failed[:1]), 0
        changed = list_changed_tables(snapshot) if failer.commits else set()
        if failer.commits:
            snapshot.restore()
        if not statement:
            if response is None or response.status_code >= 400 or changed != expected:
                results.violations.append(f"{name}: does not succeed without a failure")
            return
        results.failed += 1
        if "job" in changed:
            changed |= LEFT_TO_THE_WORKER.get(name, set())
        results.violations += [
            f"{name}, {nth}. {statement}: {problem}"
            for problem in find_response_problems(response, changed, expected, crash)
        ]
    raise AssertionError(f"{name} executes statements endlessly")


def list_changed_tables(snapshot: Snapshot) -> set[str]:
    """Return the tables that differ from the snapshot."""
    return {name for name, value in digests(snapshot.database).items() if value != snapshot.digests[name]}


def find_response_problems(
    response: TestResponse | None, changed: set[str], expected: set[str], crash: str
) -> Iterator[str]:
    """Yield the problems with a response after a failure, given the changed tables."""
    if response is None:
        yield crash
    elif response.status_code >= 500:
        text = response.text.lower()
        is_clear = any(phrase in text for phrase in (*NOTHING_CHANGED, *RESULT_UNKNOWN))
        if "traceback" in text or not is_clear:
            yield f"{response.status_code} without a clear message"
    elif response.status_code >= 400:
        yield f"answered {response.status_code}, as if the request were wrong"
    elif changed != expected:
        yield f"reported success, but changed {sorted(changed)} and not {sorted(expected)}"
    if (
        response is not None
        and changed == expected
        and any(phrase in response.text.lower() for phrase in RESULT_UNKNOWN)
    ):
        return  # Fully committed. Only the following page failed, and it allows for that.
    if changed and (response is None or response.status_code >= 400):
        yield f"reported an error, but changed {sorted(changed)}"
