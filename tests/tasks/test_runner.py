"""Errands: asked for, done once whatever happens, told once, seen by nobody else."""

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
from portal.tasks.service import TaskResult, TaskState, TaskStep
from tests.tasks.conftest import AT, time_after


def test_an_errand_is_done_and_leads_on(place):
    asked = place.ask(place.one)
    seen = place.see(place.one, asked)
    assert (seen.state, seen.percent, seen.is_open, seen.left) == (TaskState.waiting, 0, True, None)
    place.worker().drain(time_after(seconds=1))
    seen = place.see(place.one, asked)
    assert (seen.state, seen.percent, str(seen.said)) == (TaskState.done, 100, "3 works exported.")
    assert seen.onward is not None
    assert seen.onward.path == "/campaigns"
    assert place.files.get(db.read(tasks.get_task_file, place.one, errand_id=asked).digest) == b"made"
    assert place.runs == [place.one.person_id]  # in the name of whoever asked


def test_the_same_work_asked_twice_is_one_errand_until_it_ends(place):
    first = place.ask(place.one)
    assert place.ask(place.one) == first
    assert place.ask(place.other) != first
    place.worker().drain(AT)
    assert place.ask(place.one) != first


@pytest.mark.parametrize(
    "use", [tasks.get_task, tasks.get_task_file, tasks.mark_task_seen, tasks.cancel_task]
)
def test_nobody_else_has_it(place, use):
    """Neither another company, nor staff, nor a colleague, nor the same person from another seat."""
    asked = place.ask(place.one)
    elsewhere = replace(place.one, member_id=place.other.member_id)
    for act in (place.other, place.staff, place.colleague, elsewhere):
        with pytest.raises(NotFound):
            db.run(use, act, errand_id=asked)
        assert db.read(tasks.list_own_tasks, act) == ()
        assert db.read(tasks.list_unseen_tasks, act) == ()
    assert len(db.read(tasks.list_own_tasks, place.one)) == 1


# --- progress -------------------------------------------------------------------------------------


def test_progress_is_written_at_most_every_second_and_tells_the_time_left(place, monkeypatch):
    asked, clock = place.ask(place.one), [1000.0]
    monkeypatch.setattr(runner.time, "monotonic", lambda: clock[0])
    seen = []

    def work(_act, _payload, progress):
        progress.step(1)
        for done in range(100):
            clock[0] += 0.25
            progress(done, 100)
            seen.append(place.see(place.one, asked))
        return TaskResult(lambda _session, _act: msg("Done."))

    place.worker(work).run_once(AT)
    written = [one.done for one in seen]
    assert written == sorted(written)
    # The step itself is the first; then one in four.
    assert 24 <= len({one.progressed_at for one in seen}) <= 26
    assert [one.percent for one in seen] == sorted(one.percent for one in seen)
    assert seen[-1].percent > 90
    assert str(seen[50].left) == "less than a minute"
    assert seen[2].left is None  # too soon to know


@pytest.mark.parametrize("trouble", [Conflict(msg("Somebody else did something.")), DatabaseBusyError()])
def test_progress_that_cannot_be_written_does_not_stop_the_work(place, monkeypatch, trouble):
    def locked(*_args, **_more):
        raise trouble

    asked = place.ask(place.one)
    with monkeypatch.context() as patch:
        patch.setattr(runner, "_save_progress", locked)
        place.worker().drain(AT)
    assert place.see(place.one, asked).state is TaskState.done


# --- how it ends ----------------------------------------------------------------------------------


def test_a_refusal_is_told_and_not_tried_again(place):
    def work(act, payload, progress):
        place.runs.append("x")
        raise Conflict(msg("The list is submitted."))

    asked, worker = place.ask(place.one), place.worker(work)
    worker.drain(AT)
    worker.drain(time_after(hours=1))
    seen = place.see(place.one, asked)
    assert (seen.state, str(seen.said)) == (TaskState.refused, "The list is submitted.")
    assert place.runs == ["x"]
    with pytest.raises(NotFound):
        db.read(tasks.get_task_file, place.one, errand_id=asked)


@pytest.mark.parametrize("times", [runner.MAX_TASK_ATTEMPTS - 1, runner.MAX_TASK_ATTEMPTS])
def test_a_database_that_is_busy_is_asked_again(place, times):
    """It refuses nothing: only after the last try is the person told that it had too much to do."""

    def work(act, payload, progress):
        place.runs.append("x")
        if len(place.runs) <= times:
            raise DatabaseBusyError
        return TaskResult(lambda _session, _act: msg("Done."))

    asked = place.ask(place.one)
    for minutes in range(20):
        place.worker(work).drain(time_after(minutes=minutes))
    seen = place.see(place.one, asked)
    assert len(place.runs) == runner.MAX_TASK_ATTEMPTS
    assert seen.state is (TaskState.done if times < runner.MAX_TASK_ATTEMPTS else TaskState.refused)
    assert ("The portal is busy" in str(seen.said)) is (times == runner.MAX_TASK_ATTEMPTS)


def test_a_fault_is_tried_again_and_given_up_at_last(place):
    def work(act, payload, progress):
        place.runs.append("x")
        raise RuntimeError("broken")

    asked, worker = place.ask(place.one), place.worker(work)
    for minutes in range(20):
        worker.drain(time_after(minutes=minutes))
    seen = place.see(place.one, asked)
    assert (seen.state, len(place.runs)) == (TaskState.refused, runner.MAX_TASK_ATTEMPTS)
    assert "broken" not in str(seen.said)


def test_what_kills_its_workers_is_given_up(place):
    """The worker dies at once each time: no handler ever comes to its end."""
    asked, at = place.ask(place.one), AT
    for _ in range(runner.MAX_TASK_ATTEMPTS):
        taken = db.run(queue.claim_job, system_actor(at), owner="x", kinds=(tasks.RUN_JOB,))
        assert taken is not None
        assert db.run(runner._claim_task, system_actor(at), errand_id=asked) is not None
        at += queue.LEASE + timedelta(seconds=1)
    place.worker().drain(at)
    assert place.runs == []
    assert place.see(place.one, asked).state is TaskState.refused


def test_stopped_while_it_waits_it_is_never_begun(place):
    asked = place.ask(place.one)
    db.run(tasks.cancel_task, place.one, errand_id=asked)
    place.worker().drain(time_after(minutes=1))
    assert place.runs == []
    assert place.see(place.one, asked).state is TaskState.cancelled
    assert place.messages() == []
    with pytest.raises(Conflict):
        db.run(tasks.cancel_task, place.one, errand_id=asked)


def test_stopped_while_it_runs_it_changes_nothing(place, monkeypatch):
    monkeypatch.setattr(runner, "PROGRESS_INTERVAL", 0)
    asked, changed = place.ask(place.one), []

    def work(_act, _payload, progress):
        db.run(tasks.cancel_task, place.one, errand_id=asked)
        if len(place.runs) == 0:
            progress(1, 2)  # notices
        return TaskResult(lambda _session, _act: changed.append(1) or msg("Done."))

    place.worker(work).drain(AT)
    assert changed == []
    assert place.see(place.one, asked).state is TaskState.cancelled


def test_stopped_at_the_last_moment_it_changes_nothing(place):
    asked, changed = place.ask(place.one), []

    def work(_act, _payload, progress):
        db.run(tasks.cancel_task, place.one, errand_id=asked)
        return TaskResult(lambda _session, _act: changed.append(1) or msg("Done."))

    place.worker(work).drain(AT)
    assert changed == []
    assert place.see(place.one, asked).state is TaskState.cancelled


def test_what_must_not_be_stopped_is_not(place):
    asked = place.ask(place.one, can_cancel=False)
    with pytest.raises(Conflict):
        db.run(tasks.cancel_task, place.one, errand_id=asked)


def test_a_worker_taken_for_dead_does_not_end_it_a_second_time(place):
    """Its lease ended while it was slow; another has done the work since."""
    changed = []
    place.ask(place.one)

    def slow(act, payload, progress):
        if not place.runs:
            place.runs.append("slow")
            place.worker(slow).run_once(time_after(minutes=5))
        return TaskResult(lambda _session, act: changed.append(act.at) or msg("Done."))

    place.worker(slow).run_once(AT)
    assert len(changed) == 1
    assert changed[0] >= time_after(minutes=5)


# --- how it is told -------------------------------------------------------------------------------


def told(place, seconds: float, *, looked: bool) -> list[tuple]:
    """The messages two minutes after an errand that took so long, its end on the screen or not."""

    def work(act, payload, progress):
        progress._begun -= seconds
        return place.do(act, payload, progress)

    asked = place.ask(place.other)
    place.worker(work).run_once(AT)
    if looked:
        db.run(
            tasks.mark_task_seen, replace(place.other, at=time_after(seconds=seconds + 5)), errand_id=asked
        )
    place.worker().drain(time_after(minutes=2))
    place.worker().drain(time_after(minutes=3))
    return place.messages()


def test_what_took_long_is_told_by_mail_in_the_readers_language(place):
    [(to, language, template, context)] = told(place, 11, looked=True)
    assert (to, language, template) == ("p2@member.example", "ja", "errands/ended")
    values = json.loads(context)
    assert values["has_file"] is True
    assert "works.csv" in values["title"]
    from portal.notifications import delivery, mailer

    subject, text = delivery.render_email("errands/ended", "ja", values, mailer.get_mailer())
    assert "完了" in subject
    assert f"/work/{values['errand_id']}" in text
    subject, _text = delivery.render_email(
        "errands/ended", "en", {**values, "is_done": False}, mailer.get_mailer()
    )
    assert subject.startswith("Failed:")


def test_what_was_short_is_told_only_where_the_page_was_left(place):
    assert told(place, 1, looked=True) == []
    assert len(told(place, 1, looked=False)) == 1


def test_seen_is_said_once_and_not_before_the_end(place):
    asked = place.ask(place.one)
    db.run(tasks.mark_task_seen, place.one, errand_id=asked)
    assert len(db.read(tasks.list_unseen_tasks, place.one)) == 1
    place.worker().drain(AT)
    assert len(db.read(tasks.list_unseen_tasks, place.one)) == 1
    db.run(tasks.mark_task_seen, place.one, errand_id=asked)
    assert db.read(tasks.list_unseen_tasks, place.one) == ()


# --- what another room's job tells ----------------------------------------------------------------


def test_errands_that_follow_a_job(place):
    def follow(act):
        return db.run(
            tasks.track_job, act, kind="seal", key="seal:1", title=msg("Seal %(reference)s", reference="X-1"),
            steps=(TaskStep(msg("Read file")), TaskStep(msg("Validate rows"))), onward=tasks.NextLink("/x", msg("View")),
        )  # fmt: skip

    assert follow(system_actor(AT)) is None
    asked = follow(place.staff)
    assert follow(place.staff) == asked
    progress = tasks.JobProgress("seal:1", time_after(seconds=1))
    progress.step(1)
    seen = place.see(place.staff, asked)
    assert (seen.state, seen.step, seen.percent) == (TaskState.running, 1, 50)
    db.run(
        lambda s, act: tasks.finish_tracking(s, act, key="seal:1", said=msg("Done.")),
        system_actor(time_after(minutes=1)),
    )
    progress.step(1)  # too late, and harmless
    assert place.see(place.staff, asked).state is TaskState.done
    place.worker().drain(time_after(hours=1))
    assert place.messages() == []  # that room has its own
    tasks.JobProgress("nobody:asked", AT).step(0)


# --- what is swept --------------------------------------------------------------------------------


def test_a_file_is_kept_as_long_as_was_chosen(place):
    asked = place.ask(place.one, given=place.files.put(b"given"))
    place.worker().drain(AT)
    file = place.see(place.one, asked).file
    six, eight = replace(place.one, at=time_after(days=6)), replace(place.one, at=time_after(days=8))
    week = timedelta(days=7)
    assert not db.read(tasks.has_expired_tasks, six, kept=week)
    tasks.clean_up_tasks(six, place.files, kept=week)
    assert place.files.get(db.read(tasks.get_task_file, six, errand_id=asked).digest) == b"made"
    again = db.run(
        tasks.enqueue_task, eight, kind="test", key="again", title=msg("View"), steps=(), payload={}, given=place.files.put(b"given")
    )  # fmt: skip
    assert db.read(tasks.has_expired_tasks, eight, kept=week)
    tasks.clean_up_tasks(eight, place.files, kept=2 * week)
    assert place.files.sound(db.read(tasks.get_task_file, eight, errand_id=asked).digest)
    tasks.clean_up_tasks(eight, place.files, kept=week)
    assert not place.files.sound(file.digest)
    with pytest.raises(NotFound, match="file has expired"):
        db.read(tasks.get_task_file, eight, errand_id=asked)
    assert place.files.sound(place.files.put(b"given"))  # another still reads it
    tasks.clean_up_tasks(replace(place.one, at=time_after(days=31)), place.files, kept=week)
    assert [one.id for one in db.read(tasks.list_own_tasks, place.one)] == [again]


# --- a worker is killed ---------------------------------------------------------------------------


def _doomed(url: str, folder: str) -> None:
    load_models()
    db.set_database(db.Database(url))

    def work(act, payload, progress):
        progress.step(1)
        (Path(folder) / "begun").write_text("x")
        for number in range(1, 600):
            time.sleep(0.1)
            progress(number, 600)
        raise AssertionError("it was to be killed")

    Worker({tasks.RUN_JOB: tasks.make_run_handler({"test": work})}).run_once(AT)


@pytest.mark.slow
def test_a_killed_worker_s_errand_goes_on_and_ends_once(place, database, tmp_path):
    asked = place.ask(place.one)
    process = multiprocessing.get_context("spawn").Process(target=_doomed, args=(database.url, str(tmp_path)))
    process.start()
    until = time.monotonic() + 60
    while place.see(place.one, asked).done == 0:
        assert process.is_alive()
        assert time.monotonic() < until
        time.sleep(0.1)
    os.kill(process.pid, signal.SIGKILL)
    process.join(20)
    seen = place.see(place.one, asked)
    assert (seen.state, seen.done > 0) == (TaskState.running, True)
    assert seen.is_quiet(time_after(minutes=5))
    worker = place.worker()
    worker.drain(time_after(seconds=30))
    assert place.see(place.one, asked).state is TaskState.running  # its lease has not ended
    worker.drain(time_after(minutes=2))
    seen = place.see(place.one, asked)
    assert (seen.state, place.runs) == (TaskState.done, [place.one.person_id])
    worker.drain(time_after(hours=1))
    assert len(place.messages()) == 1


def test_two_that_ask_at_once_meet_at_the_unique_key(place, database):
    place.ask(place.one)
    row = dict(db.get_database().read.connect().execute(sa.text("SELECT * FROM errand")).mappings().one())
    row["id"] = "f" * 32
    names = ", ".join(row)
    statement = sa.text(f"INSERT INTO errand ({names}) VALUES ({', '.join(':' + n for n in row)})")
    with pytest.raises(sa.exc.IntegrityError), database.write.begin() as connection:
        connection.execute(statement, row)


def test_removing_a_file_that_is_not_there(tmp_path):
    store = FileStore(FolderBackend(tmp_path))
    digest = store.put(b"x")
    store.remove(digest)
    store.remove(digest)
    assert not store.sound(digest)
