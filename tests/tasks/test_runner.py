"""Background tasks finish exactly once, send at most one email, and are visible only to their owner."""

import json
import multiprocessing
import os
import signal
import time
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, DatabaseBusyError, NotFound
from portal.core.i18n.messages import msg
from portal.jobs import queue
from portal.jobs.worker import Worker
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from portal.models import load_models
from portal.tasks import runner
from portal.tasks import service as tasks
from portal.tasks.completion import finish_tracking
from portal.tasks.dto import NextLink, TaskFile, TaskStep
from portal.tasks.models import Task, TaskState
from portal.tasks.runner import TaskResult
from tests.support.factories import AT
from tests.tasks.scenario import time_after

pytestmark = pytest.mark.both_databases


def test_task_runs_as_its_owner_and_gives_a_message_file_and_next_link(task_scenario):
    task_id = task_scenario.enqueue(task_scenario.owner)
    task = task_scenario.get_task(task_scenario.owner, task_id)
    assert (task.state, task.percent, task.is_open, task.time_left) == (TaskState.waiting, 0, True, None)
    task_scenario.worker().drain(time_after(seconds=1))
    task = task_scenario.get_task(task_scenario.owner, task_id)
    assert (task.state, task.percent, str(task.message)) == (TaskState.done, 100, "3 works exported.")
    assert task.onward is not None
    assert task.onward.path == "/campaigns"
    assert (
        task_scenario.files.get(db.read(tasks.get_task_file, task_scenario.owner, task_id=task_id).digest)
        == b"made"
    )
    assert task_scenario.runs == [task_scenario.owner.person_id]  # The task runs as its owner.


def test_overlong_file_name_is_shortened_and_keeps_its_extension(task_scenario):
    file = TaskFile(task_scenario.files.put(b"made"), "w" * 200 + ".xlsx", "text/csv", 4)
    task_id = task_scenario.enqueue(task_scenario.owner)
    task_scenario.worker(lambda *_: TaskResult(lambda *_: msg("Done"), file)).drain(time_after(seconds=1))
    assert db.read(tasks.get_task_file, task_scenario.owner, task_id=task_id).name == "w" * 195 + ".xlsx"


def test_duplicate_request_returns_the_same_task_until_the_task_ends(task_scenario):
    first = task_scenario.enqueue(task_scenario.owner)
    assert task_scenario.enqueue(task_scenario.owner) == first
    assert task_scenario.enqueue(task_scenario.other) != first
    task_scenario.worker().drain(AT)
    assert task_scenario.enqueue(task_scenario.owner) != first


@pytest.mark.parametrize(
    "use_case", [tasks.get_task, tasks.get_task_file, tasks.mark_task_seen, tasks.cancel_task]
)
def test_task_is_not_found_for_anyone_but_its_owner(task_scenario, use_case):
    """Covers another company, staff, a colleague, and the same person in another seat."""
    task_id = task_scenario.enqueue(task_scenario.owner)
    other_seat = replace(task_scenario.owner, member_id=task_scenario.other.member_id)
    for actor in (task_scenario.other, task_scenario.staff, task_scenario.colleague, other_seat):
        with pytest.raises(NotFound):
            db.run(use_case, actor, task_id=task_id)
        assert db.read(tasks.list_own_tasks, actor) == ()
        assert db.read(tasks.list_unseen_tasks, actor) == ()
    assert len(db.read(tasks.list_own_tasks, task_scenario.owner)) == 1


# --- progress -------------------------------------------------------------------------------------


def test_task_progress_is_saved_at_most_once_a_second_with_the_time_left(task_scenario, monkeypatch):
    task_id, clock = task_scenario.enqueue(task_scenario.owner), [1000.0]
    monkeypatch.setattr(runner.time, "monotonic", lambda: clock[0])
    snapshots = []

    def work(_actor, _payload, progress):
        progress.step(1)
        for done in range(100):
            clock[0] += 0.25
            progress(done, 100)
            snapshots.append(task_scenario.get_task(task_scenario.owner, task_id))
        return TaskResult(lambda _session, _actor: msg("Done."))

    task_scenario.worker(work).run_once(AT)
    written = [view.done for view in snapshots]
    assert written == sorted(written)
    # Starting the step saves once. After that, one call in four does.
    assert 24 <= len({view.progressed_at for view in snapshots}) <= 26
    assert [view.percent for view in snapshots] == sorted(view.percent for view in snapshots)
    assert snapshots[-1].percent > 90
    assert str(snapshots[50].time_left) == "less than a minute"
    assert snapshots[2].time_left is None  # too soon to know


@pytest.mark.parametrize("error", [Conflict(msg("Somebody else did something.")), DatabaseBusyError()])
def test_failure_to_save_progress_does_not_stop_the_task(task_scenario, monkeypatch, error):
    def locked(*_args, **_more):
        raise error

    task_id = task_scenario.enqueue(task_scenario.owner)
    with monkeypatch.context() as patch:
        patch.setattr(runner, "_save_progress", locked)
        task_scenario.worker().drain(AT)
    assert task_scenario.get_task(task_scenario.owner, task_id).state is TaskState.done


# --- outcomes -------------------------------------------------------------------------------------


def test_task_that_raises_a_conflict_shows_the_message_and_is_not_retried(task_scenario):
    def work(actor, payload, progress):
        task_scenario.runs.append("x")
        raise Conflict(msg("The list is submitted."))

    task_id, worker = task_scenario.enqueue(task_scenario.owner), task_scenario.worker(work)
    worker.drain(AT)
    worker.drain(time_after(hours=1))
    task = task_scenario.get_task(task_scenario.owner, task_id)
    assert (task.state, str(task.message)) == (TaskState.refused, "The list is submitted.")
    assert task_scenario.runs == ["x"]
    with pytest.raises(NotFound):
        db.read(tasks.get_task_file, task_scenario.owner, task_id=task_id)


@pytest.mark.parametrize("times", [runner.MAX_TASK_ATTEMPTS - 1, runner.MAX_TASK_ATTEMPTS])
def test_task_is_retried_while_the_database_is_busy_up_to_the_attempt_limit(task_scenario, times):
    """The user is told that the portal is busy only after the last attempt."""

    def work(actor, payload, progress):
        task_scenario.runs.append("x")
        if len(task_scenario.runs) <= times:
            raise DatabaseBusyError
        return TaskResult(lambda _session, _actor: msg("Done."))

    task_id = task_scenario.enqueue(task_scenario.owner)
    for minutes in range(20):
        task_scenario.worker(work).drain(time_after(minutes=minutes))
    task = task_scenario.get_task(task_scenario.owner, task_id)
    assert len(task_scenario.runs) == runner.MAX_TASK_ATTEMPTS
    assert task.state is (TaskState.done if times < runner.MAX_TASK_ATTEMPTS else TaskState.refused)
    assert ("The portal is busy" in str(task.message)) is (times == runner.MAX_TASK_ATTEMPTS)


def test_crashing_task_is_retried_and_then_fails_without_revealing_the_exception(task_scenario):
    def work(actor, payload, progress):
        task_scenario.runs.append("x")
        raise RuntimeError("broken")

    task_id, worker = task_scenario.enqueue(task_scenario.owner), task_scenario.worker(work)
    for minutes in range(20):
        worker.drain(time_after(minutes=minutes))
    task = task_scenario.get_task(task_scenario.owner, task_id)
    assert (task.state, len(task_scenario.runs)) == (TaskState.refused, runner.MAX_TASK_ATTEMPTS)
    assert "broken" not in str(task.message)


def test_task_that_kills_its_worker_each_time_fails_permanently(task_scenario):
    """Each worker dies immediately, so no handler ever returns."""
    task_id, at = task_scenario.enqueue(task_scenario.owner), AT
    for _ in range(runner.MAX_TASK_ATTEMPTS):
        job = db.run(queue.claim_job, system_actor(at), owner="x", kinds=(tasks.RUN_JOB,))
        assert job is not None
        assert db.run(runner._claim_task, system_actor(at), errand_id=task_id) is not None
        at += queue.LEASE + timedelta(seconds=1)
    task_scenario.worker().drain(at)
    assert task_scenario.runs == []
    assert task_scenario.get_task(task_scenario.owner, task_id).state is TaskState.refused


def test_task_cancelled_while_queued_never_starts(task_scenario):
    task_id = task_scenario.enqueue(task_scenario.owner)
    db.run(tasks.cancel_task, task_scenario.owner, task_id=task_id)
    task_scenario.worker().drain(time_after(minutes=1))
    assert task_scenario.runs == []
    assert task_scenario.get_task(task_scenario.owner, task_id).state is TaskState.cancelled
    assert task_scenario.messages() == []
    with pytest.raises(Conflict):
        db.run(tasks.cancel_task, task_scenario.owner, task_id=task_id)


def test_task_cancelled_while_running_changes_nothing(task_scenario, monkeypatch):
    monkeypatch.setattr(runner, "PROGRESS_INTERVAL", 0)
    task_id, commits = task_scenario.enqueue(task_scenario.owner), []

    def work(_actor, _payload, progress):
        db.run(tasks.cancel_task, task_scenario.owner, task_id=task_id)
        if len(task_scenario.runs) == 0:
            progress(1, 2)  # This detects the cancellation.
        return TaskResult(lambda _session, _actor: commits.append(1) or msg("Done."))

    task_scenario.worker(work).drain(AT)
    assert commits == []
    assert task_scenario.get_task(task_scenario.owner, task_id).state is TaskState.cancelled


def test_task_cancelled_just_before_finishing_changes_nothing(task_scenario):
    task_id, commits = task_scenario.enqueue(task_scenario.owner), []

    def work(_actor, _payload, progress):
        db.run(tasks.cancel_task, task_scenario.owner, task_id=task_id)
        return TaskResult(lambda _session, _actor: commits.append(1) or msg("Done."))

    task_scenario.worker(work).drain(AT)
    assert commits == []
    assert task_scenario.get_task(task_scenario.owner, task_id).state is TaskState.cancelled


def test_cancelling_a_non_cancellable_task_is_rejected(task_scenario):
    task_id = task_scenario.enqueue(task_scenario.owner)
    with db.transaction() as session:
        session.get_one(Task, task_id).can_cancel = False
    with pytest.raises(Conflict):
        db.run(tasks.cancel_task, task_scenario.owner, task_id=task_id)


def test_worker_with_an_expired_lease_does_not_finish_the_task_again(task_scenario):
    """The slow worker's lease expires, and another worker finishes the task first."""
    commits = []
    task_scenario.enqueue(task_scenario.owner)

    def slow(actor, payload, progress):
        if not task_scenario.runs:
            task_scenario.runs.append("slow")
            task_scenario.worker(slow).run_once(time_after(minutes=5))
        return TaskResult(lambda _session, actor: commits.append(actor.at) or msg("Done."))

    task_scenario.worker(slow).run_once(AT)
    assert len(commits) == 1
    assert commits[0] >= time_after(minutes=5)


# --- notification ---------------------------------------------------------------------------------


def run_and_list_emails(scenario, seconds: float, *, was_seen: bool) -> list[tuple]:
    """Run a task that takes *seconds*, and return the emails. *was_seen*: the user saw the result."""

    def work(actor, payload, progress):
        progress._started -= seconds
        return scenario.export_works(actor, payload, progress)

    task_id = scenario.enqueue(scenario.other)
    scenario.worker(work).run_once(AT)
    if was_seen:
        db.run(
            tasks.mark_task_seen,
            replace(scenario.other, at=time_after(seconds=seconds + 5)),
            task_id=task_id,
        )
    scenario.worker().drain(time_after(minutes=2))
    scenario.worker().drain(time_after(minutes=3))
    return scenario.messages()


def test_long_task_sends_an_email_in_its_owners_language(task_scenario):
    [(recipient, language, template, context)] = run_and_list_emails(task_scenario, 11, was_seen=True)
    assert (recipient, language, template) == ("p2@member.example", "ja", "errands/ended")
    values = json.loads(context)
    assert values["has_file"] is True
    assert "works.csv" in values["title"]
    from portal.notifications import mailer
    from portal.notifications.content.rendering import render_email

    subject, text = render_email("errands/ended", "ja", values, mailer.get_mailer())
    assert "完了" in subject
    assert "/work/" not in text  # The owner has no credentials.
    subject, text = render_email(
        "errands/ended", "en", {**values, "is_done": False, "by_link": False}, mailer.get_mailer()
    )
    assert subject.startswith("Failed:")
    assert f"/work/{values['errand_id']}" in text


def test_short_task_sends_an_email_only_if_its_result_was_not_seen(task_scenario):
    assert run_and_list_emails(task_scenario, 1, was_seen=True) == []
    assert len(run_and_list_emails(task_scenario, 1, was_seen=False)) == 1


def test_task_can_be_marked_as_seen_only_after_finishing(task_scenario):
    task_id = task_scenario.enqueue(task_scenario.owner)
    db.run(tasks.mark_task_seen, task_scenario.owner, task_id=task_id)
    assert len(db.read(tasks.list_unseen_tasks, task_scenario.owner)) == 1
    task_scenario.worker().drain(AT)
    assert len(db.read(tasks.list_unseen_tasks, task_scenario.owner)) == 1
    db.run(tasks.mark_task_seen, task_scenario.owner, task_id=task_id)
    assert db.read(tasks.list_unseen_tasks, task_scenario.owner) == ()


# --- tracking another package's job --------------------------------------------------------------


def test_tracking_task_shows_a_jobs_progress_and_sends_no_email(task_scenario):
    def track(actor):
        return db.run(
            tasks.track_job,
            actor,
            kind="seal",
            key="seal:1",
            title=msg("Seal %(reference)s", reference="X-1"),
            steps=(TaskStep(msg("Read file")), TaskStep(msg("Validate rows"))),
            onward=NextLink("/x", msg("View")),
        )

    assert track(system_actor(AT)) is None
    task_id = track(task_scenario.staff)
    assert track(task_scenario.staff) == task_id
    progress = runner.JobProgress("seal:1", time_after(seconds=1))
    progress.step(1)
    task = task_scenario.get_task(task_scenario.staff, task_id)
    assert (task.state, task.step, task.percent) == (TaskState.running, 1, 50)
    db.run(
        lambda s, actor: finish_tracking(s, actor, key="seal:1", message=msg("Done.")),
        system_actor(time_after(minutes=1)),
    )
    progress.step(1)  # Progress after the task has finished is ignored.
    assert task_scenario.get_task(task_scenario.staff, task_id).state is TaskState.done
    task_scenario.worker().drain(time_after(hours=1))
    assert task_scenario.messages() == []  # The job's package sends its own email.
    runner.JobProgress("nobody:asked", AT).step(0)


# --- clean-up -------------------------------------------------------------------------------------


def test_task_file_is_deleted_after_the_retention_period(task_scenario):
    task_id = task_scenario.enqueue(task_scenario.owner, given=task_scenario.files.put(b"given"))
    task_scenario.worker().drain(AT)
    file = task_scenario.get_task(task_scenario.owner, task_id).file
    day_six, day_eight = (
        replace(task_scenario.owner, at=time_after(days=6)),
        replace(task_scenario.owner, at=time_after(days=8)),
    )
    week = timedelta(days=7)
    assert not db.read(runner.has_expired_tasks, day_six, retention=week)
    runner.clean_up_tasks(day_six, task_scenario.files, retention=week)
    assert task_scenario.files.get(db.read(tasks.get_task_file, day_six, task_id=task_id).digest) == b"made"
    later_id = db.run(
        tasks.enqueue_task,
        day_eight,
        kind="test",
        key="again",
        title=msg("View"),
        steps=(),
        payload={},
        given=task_scenario.files.put(b"given"),
    )
    assert db.read(runner.has_expired_tasks, day_eight, retention=week)
    runner.clean_up_tasks(day_eight, task_scenario.files, retention=2 * week)
    assert task_scenario.files.is_intact(db.read(tasks.get_task_file, day_eight, task_id=task_id).digest)
    runner.clean_up_tasks(day_eight, task_scenario.files, retention=week)
    assert not task_scenario.files.is_intact(file.digest)
    with pytest.raises(NotFound, match="file has expired"):
        db.read(tasks.get_task_file, day_eight, task_id=task_id)
    assert task_scenario.files.is_intact(
        task_scenario.files.put(b"given")
    )  # Another task still needs this file.
    runner.clean_up_tasks(
        replace(task_scenario.owner, at=time_after(days=31)), task_scenario.files, retention=week
    )
    assert [view.id for view in db.read(tasks.list_own_tasks, task_scenario.owner)] == [later_id]


# --- a worker is killed ---------------------------------------------------------------------------


def _run_until_killed(url: str, folder: str) -> None:
    load_models()
    db.set_database(db.Database(url))

    def work(actor, payload, progress):
        progress.step(1)
        (Path(folder) / "begun").write_text("x")
        for number in range(1, 600):
            time.sleep(0.1)
            progress(number, 600)
        raise AssertionError("it was to be killed")

    Worker({tasks.RUN_JOB: runner.make_run_handler({"test": work})}).run_once(AT)


@pytest.mark.integration
@pytest.mark.slow
def test_task_of_a_killed_worker_restarts_and_finishes_once(task_scenario, database, tmp_path):
    task_id = task_scenario.enqueue(task_scenario.owner)
    process = multiprocessing.get_context("spawn").Process(
        target=_run_until_killed, args=(database.url, str(tmp_path))
    )
    process.start()
    until = time.monotonic() + 60
    while task_scenario.get_task(task_scenario.owner, task_id).done == 0:
        assert process.is_alive()
        assert time.monotonic() < until
        time.sleep(0.1)
    os.kill(process.pid, signal.SIGKILL)
    process.join(20)
    task = task_scenario.get_task(task_scenario.owner, task_id)
    assert (task.state, task.done > 0) == (TaskState.running, True)
    assert task.is_stalled(time_after(minutes=5))
    worker = task_scenario.worker()
    worker.drain(time_after(seconds=30))
    assert (
        task_scenario.get_task(task_scenario.owner, task_id).state is TaskState.running
    )  # its lease has not ended
    worker.drain(time_after(minutes=2))
    task = task_scenario.get_task(task_scenario.owner, task_id)
    assert (task.state, task_scenario.runs) == (TaskState.done, [task_scenario.owner.person_id])
    worker.drain(time_after(hours=1))
    assert len(task_scenario.messages()) == 1


def test_unique_constraint_rejects_a_duplicate_open_task(task_scenario, database):
    task_scenario.enqueue(task_scenario.owner)
    row = dict(db.get_database().read.connect().execute(sa.text("SELECT * FROM errand")).mappings().one())
    row["id"] = "f" * 32
    names = ", ".join(row)
    statement = sa.text(f"INSERT INTO errand ({names}) VALUES ({', '.join(':' + n for n in row)})")
    with pytest.raises(sa.exc.IntegrityError, match=r"(?i)unique"), database.write.begin() as connection:
        connection.execute(statement, row)


def test_removing_a_missing_file_from_the_store_is_not_an_error(tmp_path):
    store = FileStore(FolderBackend(tmp_path))
    digest = store.put(b"x")
    store.remove(digest)
    store.remove(digest)
    assert not store.is_intact(digest)
