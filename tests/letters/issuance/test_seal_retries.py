"""Sealing a numbered letter is retried indefinitely, and failures are reported."""

from datetime import timedelta
from unittest.mock import Mock

import pytest
import sqlalchemy as sa

from portal import app, db
from portal.core.actor import system_actor
from portal.jobs import queue
from portal.jobs.queue import list_failing_jobs
from portal.letters.issuance import service as issuance
from portal.letters.issuance.sealing_status import get_sealing_status
from portal.letters.models import Issue, IssueState
from portal.lib.storage.backend import StorageUnavailableError


@pytest.fixture
def reserved(database, make_scenario, installation):
    """Return a scenario whose letter is numbered but not yet sealed."""
    scenario = make_scenario(3, officers=1)
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    scenario.reserve(installation)
    return scenario


def get_issue_state() -> IssueState:
    with db.get_database().readers() as session:
        return session.scalars(sa.select(Issue.state)).one()


@pytest.mark.integration
def test_failed_sealing_is_reported_and_retried_until_it_succeeds(reserved, installation, monkeypatch):
    def broken(*_args, **_more):
        raise OSError("the disk is full")

    worker, at = app.make_worker(installation), reserved.staff.at
    with monkeypatch.context() as patch:
        patch.setattr(issuance, "render_letter_pdf", broken)
        for _ in range(queue.MAX_JOB_ATTEMPTS + 2):
            worker.run_once(at)
            at += timedelta(hours=2)
        assert any("the disk is full" in line for line in db.read(list_failing_jobs, system_actor(at)))
    assert get_issue_state() is IssueState.reserved
    worker.drain(at)
    assert get_issue_state() is IssueState.sealed
    assert db.read(list_failing_jobs, system_actor(at)) == ()


@pytest.mark.integration
def test_issuing_again_requeues_a_permanently_failed_seal_job(reserved, installation):
    worker, at = app.make_worker(installation), reserved.staff.at
    for _ in range(queue.MAX_JOB_ATTEMPTS):  # earlier versions let seal jobs fail permanently
        job = db.run(queue.claim_job, system_actor(at), owner="x", kinds=(issuance.SEAL_JOB,))
        db.run(queue.fail_job, system_actor(at), taken=job, owner="x", error="the disk is full")
        at += timedelta(hours=2)
    at = reserved.staff.at + timedelta(hours=1)
    worker.drain(at)
    assert get_issue_state() is IssueState.reserved
    db.run(
        issuance.reserve_issue,
        reserved.staff,
        letter_id=reserved.letter_id,
        installation=installation,
        accept_empty_annex=True,
    )
    worker.drain(at)
    assert get_issue_state() is IssueState.sealed


@pytest.mark.integration
def test_storage_failure_is_shown_without_the_servers_path(reserved, installation, monkeypatch):
    error = StorageUnavailableError("/srv/files cannot be written: [Errno 28]")
    monkeypatch.setattr(issuance, "render_letter_pdf", Mock(side_effect=error))
    app.make_worker(installation).drain(reserved.staff.at)
    issue_id = db.fetch(lambda session: session.scalars(sa.select(Issue.id)).one())
    assert db.read(get_sealing_status, reserved.staff, issue_id).storage_problem == error.message
