"""An idle worker polls without writing and picks up new work promptly, on both databases."""

import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from pathlib import Path
from unittest.mock import Mock

import pytest
from sqlalchemy import event, select

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.jobs import queue
from portal.jobs.worker import IDLE_AFTER, IDLE_CHECK_INTERVAL, POLL_INTERVAL, PeriodicJob, Worker
from portal.notifications import delivery, mailer, outbox
from portal.notifications.models import Message, MessageState
from portal.worker import make_worker
from tests.support.installations import open_test_installation
from tests.support.tiers import PATIENCE

pytestmark = pytest.mark.both_databases

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)


@contextmanager
def record_writes(database: db.Database) -> Iterator[list[int]]:
    """Yield a list with an item for each write transaction. On PostgreSQL, both engines share their events."""
    writes: list[int] = []

    def record(connection) -> None:
        if not connection.get_execution_options().get("postgresql_readonly"):
            writes.append(1)

    event.listen(database.write, "begin", record)
    try:
        yield writes
    finally:
        event.remove(database.write, "begin", record)


@pytest.fixture
def worker(database: db.Database, tmp_path: Path) -> Worker:
    """Return the application's worker, with no work pending."""
    installation = open_test_installation(tmp_path)
    mailer.configure_mailer(delivery.create_mailer(installation.settings))
    idle_worker = make_worker(installation)
    idle_worker.drain()
    return idle_worker


def append_log_entry() -> None:
    db.run(lambda session, actor: log.append(session, actor, "jobs:test:done", "x", {}), system_actor(AT))


def add_mail(session, actor) -> None:
    outbox.enqueue_message(
        session,
        actor,
        key=new_id(),
        to="a@b.example",
        language="en",
        template="letters/issued",
        context={"reference": "R", "issue_id": "i", "subject": {"en": "S"}, "member": {}},
    )


def test_an_idle_worker_writes_nothing(worker: Worker, database: db.Database):
    now = datetime.now(UTC)
    with record_writes(database) as writes:
        for tick in range(5):
            assert not worker.run_once(now + timedelta(seconds=2 * tick))
        assert writes == []
        append_log_entry()
        worker.run_once(now + timedelta(seconds=20))
        assert len(writes) > 1  # The listener does detect writes.


def get_checkpoint_size() -> int:
    checkpoint = db.read(lambda session, _actor: log.get_latest_checkpoint(session), system_actor(AT))
    return checkpoint.size if checkpoint else -1


def is_all_mail_sent() -> bool:
    states = db.read(lambda session, _actor: set(session.scalars(select(Message.state))), system_actor(AT))
    return states == {MessageState.sent}


def becomes_true(condition) -> bool:
    """Return whether *condition* becomes true before the wait runs out."""
    until = time.monotonic() + PATIENCE
    while time.monotonic() < until:
        if condition():
            return True
        time.sleep(0.02)
    return False


@pytest.mark.integration
def test_idle_worker_handles_a_new_job_log_entry_or_email(worker: Worker):
    done = threading.Event()
    worker._handlers["test"] = lambda actor, payload: done.set()
    stop = threading.Event()
    thread = threading.Thread(target=worker.run_forever, args=(stop,))
    thread.start()
    try:
        time.sleep(1.2)  # idle by now
        actor = system_actor(datetime.now(UTC))
        db.run(lambda session, actor: queue.enqueue_job(session, "test", "1", {}, actor.at), actor)
        assert done.wait(PATIENCE)
        append_log_entry()
        assert becomes_true(lambda: get_checkpoint_size() == 1)
        db.run(add_mail, system_actor(datetime.now(UTC)))
        assert becomes_true(is_all_mail_sent)
    finally:
        stop.set()
        thread.join(20)


def test_idle_portal_is_checked_rarely_until_the_next_write(database, monkeypatch):
    clock, checked_at, marker = Mock(), [], Mock(return_value="before")
    clock.monotonic.return_value = 0
    monkeypatch.setattr("portal.jobs.worker.time", clock)
    monkeypatch.setattr(db, "get_change_marker", marker)
    written_at = IDLE_AFTER + 2 * IDLE_CHECK_INTERVAL + 1

    def wait(seconds):
        clock.monotonic.return_value += seconds
        if clock.monotonic() >= written_at:
            marker.return_value = "after"

    worker = Worker({})
    monkeypatch.setattr(worker, "run_once", lambda: checked_at.append(clock.monotonic()))
    worker.run_forever(Mock(wait=wait, is_set=lambda: clock.monotonic() > written_at + POLL_INTERVAL))
    assert checked_at[-6:] == [
        IDLE_AFTER - POLL_INTERVAL,
        IDLE_AFTER,
        IDLE_AFTER + IDLE_CHECK_INTERVAL,
        IDLE_AFTER + 2 * IDLE_CHECK_INTERVAL,
        written_at,
        written_at + POLL_INTERVAL,
    ]


def test_change_marker_changes_after_a_write(database):
    append_log_entry()
    marker = db.get_change_marker()
    if database.is_sqlite:  # On PostgreSQL, writes to other tests' databases change it too.
        get_checkpoint_size()
        assert db.get_change_marker() == marker
    time.sleep(0.05)  # A file's modification time advances in steps.
    append_log_entry()
    assert db.get_change_marker() != marker


def test_periodic_job_runs_as_soon_as_due_and_then_waits_for_the_next_slot(database):
    due, runs = [False], []
    schedule = [
        PeriodicJob("p", timedelta(seconds=10), lambda actor, _: runs.append(actor.at), lambda _: due[0])
    ]
    worker = Worker({}, schedule)
    times = [AT + timedelta(seconds=second) for second in range(12)]
    worker.run_once(times[0])
    due[0] = True
    worker.run_once(times[1])
    worker.run_once(times[2])
    assert runs == [times[1]]
    worker.run_once(times[10])
    assert runs == [times[1], times[10]]


def test_only_a_run_that_follows_the_check_skips_the_handlers_own_check(database):
    due, run, run_due = Mock(return_value=False), Mock(return_value=False), Mock(side_effect=ValueError)
    worker = Worker({}, [PeriodicJob("p", timedelta(days=1), run, due, run_due)])
    worker.drain(AT)
    assert (run.call_count, run_due.call_count) == (1, 0)
    due.return_value = True
    worker.run_once(AT)
    worker.run_once(AT + timedelta(minutes=1))  # Retries the failed run.
    assert (run.call_count, run_due.call_count) == (2, 1)


def test_idle_worker_polls_infrequent_periodic_jobs_less_often(database, monkeypatch):
    polled = []

    def periodic(kind, every):
        return PeriodicJob(kind, every, lambda *_: None, lambda _: bool(polled.append(kind)))

    worker = Worker(
        {}, [periodic("each second", timedelta(seconds=1)), periodic("each hour", timedelta(hours=1))]
    )
    clock = Mock(wraps=datetime)
    monkeypatch.setattr("portal.jobs.worker.datetime", clock)
    for tick in range(3):
        clock.now.return_value = AT + timedelta(milliseconds=10 * tick)
        worker.run_once()
    assert Counter(polled) == {"each second": 3, "each hour": 1}


@pytest.mark.integration
def test_each_job_gets_its_own_start_time(database):
    start_times = []

    def handler(actor, payload):
        start_times.append(actor.at)
        time.sleep(0.2)

    worker = Worker({"k": handler}, [PeriodicJob("p", timedelta(days=1), handler)])
    for key in "12":
        db.run(
            lambda session, actor, key: queue.enqueue_job(session, "k", key, {}, actor.at),
            system_actor(datetime.now(UTC)),
            key,
        )
    worker.run_once()
    worker.run_once()
    assert len(start_times) == 3
    assert all(later - earlier >= timedelta(seconds=0.2) for earlier, later in pairwise(start_times))


def test_drain_repeats_a_periodic_job_while_the_job_reports_progress(database):
    remaining = list(range(3))
    worker = Worker(
        {},
        [PeriodicJob("p", timedelta(seconds=1), lambda actor, _: remaining and remaining.pop() is not None)],
    )
    worker.drain(AT)
    assert remaining == []


@pytest.mark.variation
def test_drain_sends_more_email_than_fits_in_one_batch(worker: Worker):
    actor = system_actor(datetime.now(UTC))
    for _ in range(delivery.MIN_BATCH_SIZE * 2 + 1):
        db.run(add_mail, actor)
    worker.drain(actor.at)
    assert is_all_mail_sent()
