"""What the worker has given up is shown to staff, and can be tried again or dropped."""

from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit.models import LogEntry
from portal.jobs import queue
from portal.jobs.models import Job
from portal.jobs.worker import Worker
from portal.notifications.views import JOB_LABELS
from portal.worker import make_worker
from tests.signoffs.conftest import stage_of
from tests.signoffs.views.test_voting import site

__all__ = ["site", "stage_of"]


@pytest.fixture
def given_up(site):
    def fail(_act, _payload):
        raise OSError("somebody’s data")

    then = datetime.now(UTC) - timedelta(days=2)
    with db.transaction() as session:
        queue.enqueue_job(session, "letters.publish", "a-secret-key", {"which": 1}, then)
    for hours in range(queue.MAX_JOB_ATTEMPTS):
        assert Worker({"letters.publish": fail}).run_once(then + timedelta(hours=hours))


@pytest.mark.parametrize("by", ["page", "command"])
def test_it_is_shown_and_tried_again(site, given_up, monkeypatch, by):
    staff, done = site.client(site.stage.staff), []
    worker = Worker({"letters.publish": lambda _act, payload: done.append(payload)})
    page = staff.get("/messages").text
    assert "Publishing an embargoed letter (1)" in page
    assert "a-secret-key" not in page
    assert "somebody’s data" not in page
    assert not worker.drain()
    for _ in range(2):
        if by == "page":
            site.app.config["WTF_CSRF_ENABLED"] = False
            assert staff.post("/messages/jobs/repeat").status_code == 303
            worker.drain()
        else:
            monkeypatch.setattr("portal.cli.server.require_database", lambda: None)  # made without migrations
            site.app.extensions["rensho-worker"] = lambda: worker
            assert site.app.test_cli_runner().invoke(args="portal worker --again --once").exit_code == 0
    assert done == [{"which": 1}]
    assert "embargo" not in staff.get("/messages").text


@pytest.mark.parametrize("by", ["page", "command"])
def test_it_is_dropped_with_its_error_but_only_if_it_was_seen(site, given_up, monkeypatch, by):
    staff = site.client(site.stage.staff)
    site.app.config["WTF_CSRF_ENABLED"] = False
    with db.transaction() as session:
        queue.enqueue_job(session, "letters.publish", "to come", {}, datetime.now(UTC) + timedelta(days=1))
    assert staff.post("/messages/jobs/dismiss", data={"shown": "0"}).status_code == 409
    assert 'name="shown" value="1"' in staff.get("/messages").text
    if by == "page":
        assert staff.post("/messages/jobs/dismiss", data={"shown": "1"}).status_code == 303
    else:
        monkeypatch.setattr("portal.cli.server.require_database", lambda: None)
        assert site.app.test_cli_runner().invoke(args="portal worker --drop --once").exit_code == 0
    assert db.read(queue.list_failing_jobs, site.stage.staff) == ()
    left = sa.select(Job.key).where(Job.kind == "letters.publish")
    assert db.read(lambda session, _act: session.scalars(left).all(), site.stage.staff) == ["to come"]
    logged = sa.select(LogEntry.content).where(LogEntry.kind == "jobs:job:dropped")
    (entry,) = db.read(lambda session, _act: session.scalars(logged).all(), site.stage.staff)
    assert entry["payload"] == {"kinds": {"letters.publish": 1}}
    assert (entry["person"] is not None) is (by == "page")


def test_all_that_can_be_given_up_has_words(site):
    worker = make_worker(site.app.extensions["rensho-house"])
    comes_again = {one.kind for one in worker._schedule} | worker._endless
    assert set(JOB_LABELS) == set(worker._handlers) - comes_again
