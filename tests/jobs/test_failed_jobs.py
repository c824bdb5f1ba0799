"""Permanently failed jobs are shown to staff, who can retry or drop them."""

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

pytestmark = pytest.mark.variation


@pytest.fixture
def failed_job(site):
    def fail(_actor, _payload):
        raise OSError("somebody’s data")

    queued_at = datetime.now(UTC) - timedelta(days=2)
    with db.transaction() as session:
        queue.enqueue_job(session, "letters.publish", "a-secret-key", {"which": 1}, queued_at)
    for hours in range(queue.MAX_JOB_ATTEMPTS):
        assert Worker({"letters.publish": fail}).run_once(queued_at + timedelta(hours=hours))


@pytest.mark.parametrize("interface", ["page", "command"])
def test_failed_job_is_shown_without_private_data_and_can_be_retried(
    site, failed_job, monkeypatch, interface
):
    staff, payloads = site.client(site.scenario.staff), []
    worker = Worker({"letters.publish": lambda _actor, payload: payloads.append(payload)})
    page = staff.get("/messages").text
    assert "Publishing an embargoed letter (1)" in page
    assert "a-secret-key" not in page
    assert "somebody’s data" not in page
    assert not worker.drain()
    for _ in range(2):
        if interface == "page":
            site.app.config["WTF_CSRF_ENABLED"] = False
            assert staff.post("/messages/jobs/repeat").status_code == 303
            worker.drain()
        else:
            monkeypatch.setattr(
                "portal.cli.server.require_database", lambda: None
            )  # The schema is not migrated.
            site.app.extensions["rensho-worker"] = lambda: worker
            assert site.app.test_cli_runner().invoke(args="portal worker --again --once").exit_code == 0
    assert payloads == [{"which": 1}]
    assert "embargo" not in staff.get("/messages").text


@pytest.mark.parametrize("interface", ["page", "command"])
def test_failed_job_is_dropped_and_logged_but_not_from_a_stale_page(site, failed_job, monkeypatch, interface):
    staff = site.client(site.scenario.staff)
    site.app.config["WTF_CSRF_ENABLED"] = False
    with db.transaction() as session:
        queue.enqueue_job(session, "letters.publish", "to come", {}, datetime.now(UTC) + timedelta(days=1))
    assert staff.post("/messages/jobs/dismiss", data={"shown": "0"}).status_code == 409
    assert 'name="shown" value="1"' in staff.get("/messages").text
    if interface == "page":
        assert staff.post("/messages/jobs/dismiss", data={"shown": "1"}).status_code == 303
    else:
        monkeypatch.setattr("portal.cli.server.require_database", lambda: None)
        assert site.app.test_cli_runner().invoke(args="portal worker --drop --once").exit_code == 0
    assert db.read(queue.list_failing_jobs, site.scenario.staff) == ()
    remaining = sa.select(Job.key).where(Job.kind == "letters.publish")
    assert db.read(lambda session, _actor: session.scalars(remaining).all(), site.scenario.staff) == [
        "to come"
    ]
    logged = sa.select(LogEntry.content).where(LogEntry.kind == "jobs:job:dropped")
    (entry,) = db.read(lambda session, _actor: session.scalars(logged).all(), site.scenario.staff)
    assert entry["payload"] == {"kinds": {"letters.publish": 1}}
    assert (entry["person"] is not None) is (interface == "page")


def test_every_job_kind_that_can_fail_permanently_has_a_label(site):
    worker = make_worker(site.app.extensions["rensho-installation"])
    recurring = {job.kind for job in worker._schedule} | worker._endless
    assert set(JOB_LABELS) == set(worker._handlers) - recurring
