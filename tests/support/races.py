"""Run use cases at the same time."""

import threading
from contextlib import contextmanager
from dataclasses import dataclass, field
from unittest.mock import patch

from sqlalchemy import event
from sqlalchemy.orm import Session

from portal import db
from portal.core.errors import PortalError
from tests.support.tiers import PATIENCE


def run_concurrently(*calls, sabotaged=False):
    """Start the calls together in threads. Return each one's result, or the `PortalError` that it raised.

    Any other exception fails the test, unless the database was deliberately *sabotaged*.
    """
    results, start = [None] * len(calls), threading.Barrier(len(calls))

    def run(index, call):
        start.wait(PATIENCE)
        try:
            results[index] = call()
        except Exception as error:  # Kept for the assertion below.
            results[index] = error

    threads = [threading.Thread(target=run, args=pair) for pair in enumerate(calls)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(120)
        assert not thread.is_alive()
    errors = [result for result in results if isinstance(result, Exception)]
    assert sabotaged or all(isinstance(error, PortalError) for error in errors), errors
    return results


# Seconds to wait for the other threads when no lock can block them. Long enough for a busy machine.
UNLOCKED_TIMEOUT = 60


@dataclass
class Meeting:
    """Pause each thread before a transaction's first write until *parties* arrive or *patience* seconds pass.

    With *before*, only a write to that model counts. A thread that sets `mine.after` to an event writes only
    after the event, which makes the order of writes deterministic.
    """

    parties: int
    patience: float = 0.4
    before: type | None = None
    met: int = 0
    lock: threading.Lock = field(default_factory=threading.Lock)

    def __post_init__(self):
        self.barrier = threading.Barrier(self.parties)
        self.mine = threading.local()

    def wait(self, session, _context=None, past_the_orm=None):
        writing = [*session.new, *session.dirty, *(past_the_orm or ())]
        if session.info.get("met") or not writing:
            return
        if self.before is not None and not any(isinstance(row, self.before) for row in writing):
            return
        session.info["met"] = True
        try:
            self.barrier.wait(self.patience)
        except threading.BrokenBarrierError:
            return
        with self.lock:
            self.met += 1
        after = getattr(self.mine, "after", None)
        if after is not None:
            after.wait(UNLOCKED_TIMEOUT)

    @contextmanager
    def held(self):
        def bulk_insert(session, table, rows, real=db.bulk_insert):
            self.wait(session, past_the_orm=[table])
            return real(session, table, rows)

        event.listen(Session, "before_flush", self.wait)
        try:
            with patch.object(db, "bulk_insert", bulk_insert):
                yield self
        finally:
            event.remove(Session, "before_flush", self.wait)


def run_in_race(*calls):
    """Run *calls* concurrently, assert that they were serialized, and return their results or errors."""
    with Meeting(len(calls)).held() as meeting:
        results = run_concurrently(*calls)
    assert meeting.met == 0, "both had decided before either wrote"
    return results
