"""Cancelling a numbered letter that cannot be sealed."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import app as portal_app
from portal import db
from portal.audit import log
from portal.audit.integrity import verify_log
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, StepUpRequiredError, ValidationError
from portal.jobs.models import Job, JobState
from portal.jobs.queue import list_failing_jobs
from portal.letters import service
from portal.letters.issuance import service as issuance
from portal.letters.issuance.cancellation import cancel_issue
from portal.signoffs.rounds.closing import abandon_letter
from portal.tasks import service as tasks
from tests.support.app import client_of, create_test_app
from tests.support.client import submit
from tests.support.races import Meeting, run_concurrently
from tests.support.scenario_snapshots import run_or_restore

pytestmark = pytest.mark.scenario(officers=1)

REASON = "The logo of Company 1 is damaged."


@pytest.fixture
def issue(scenario, installation):
    return run_or_restore(reserve, scenario, installation)


def reserve(scenario, installation):
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    return scenario.reserve(installation)


def cancel(scenario, issue, actor=None, reason=REASON):
    return db.run(cancel_issue, actor or scenario.staff, issue_id=issue.id, reason=reason)


def query(scenario, statement):
    return db.read(lambda session, _actor: session.execute(statement).all(), scenario.staff)


def fail_to_seal(scenario, installation, monkeypatch):
    def broken(*_args):
        raise OSError("the logo is unreadable")

    with monkeypatch.context() as patch:
        patch.setattr(issuance, "render_letter_pdf", broken)
        portal_app.make_worker(installation).drain(scenario.staff.at)


@pytest.mark.integration
def test_a_cancelled_letter_is_issued_under_a_new_number_after_a_new_vote(
    scenario, issue, installation, monkeypatch
):
    fail_to_seal(scenario, installation, monkeypatch)
    scenario.withdraw(1)
    assert cancel(scenario, issue).state == cancel(scenario, issue).state == "void"
    (entry,) = db.read(log.list_log_entries, scenario.staff, kind="letters:letter:cancelled")
    assert entry.content["payload"] == {"reference": issue.reference}
    key = issuance.get_seal_job_key(issue.id)
    assert (
        db.read(lambda session, _actor: tasks.find_task_by_key(session, key), scenario.staff).state
        == "cancelled"
    )
    portal_app.make_worker(installation).drain(scenario.staff.at)
    assert query(scenario, sa.select(Job.state, Job.last_error).where(Job.key == key)) == [
        (JobState.done, None)
    ]
    with pytest.raises(Conflict, match="has not been approved"):
        scenario.reserve(installation)

    second = reserve(scenario, installation)
    issuance.seal_issue(scenario.staff, issue_id=second.id, installation=installation)
    assert (issue.reference[-4:], second.reference[-4:]) == ("0001", "0002")
    issues = db.read(
        lambda session, _actor: service.list_campaign_issues(session, scenario.campaign_id), scenario.staff
    )
    assert [(view.id, view.state) for view in issues] == [(second.id, "sealed")]
    assert [reference.issue_id for reference in db.read(service.list_issue_references, scenario.staff)] == [
        second.id
    ]
    later = system_actor(scenario.staff.at + timedelta(minutes=1))
    portal_app.make_worker(installation).drain(later.at)
    assert db.fetch(verify_log, installation.log_key).is_intact
    assert db.read(list_failing_jobs, later) == ()


@pytest.mark.variation
def test_a_cancelled_letter_can_be_abandoned_and_has_no_record(scenario, issue):
    cancel(scenario, issue)
    db.run(abandon_letter, scenario.staff, letter_id=scenario.letter_id)
    with pytest.raises(NotFound, match="void"):
        db.read(service.get_full_record, scenario.staff, issue.id)


def test_cancelling_needs_staff_step_up_and_a_reason(scenario, issue):
    with pytest.raises(Forbidden):
        cancel(scenario, issue, scenario.signatories[scenario.member_ids[0]])
    with pytest.raises(StepUpRequiredError):
        cancel(scenario, issue, replace(scenario.staff, proof=None))
    with pytest.raises(ValidationError):
        cancel(scenario, issue, reason=" ")


def test_a_sealed_letter_cannot_be_cancelled(scenario, issue, installation):
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    with pytest.raises(Conflict, match="Withdraw it instead"):
        cancel(scenario, issue)


@pytest.mark.integration
def test_letter_cancelled_during_sealing_is_not_registered(scenario, issue, installation, monkeypatch):
    seal = issuance._seal_with_timestamp_failover

    def seal_then_cancel(*args):
        sealed = seal(*args)
        cancel(scenario, issue)
        return sealed

    monkeypatch.setattr(issuance, "_seal_with_timestamp_failover", seal_then_cancel)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    view = db.read(service.get_issue, scenario.staff, issue.id)
    assert (view.state, view.editions) == ("void", ())
    assert not db.read(log.list_log_entries, scenario.staff, kind="letters:letter:issued")


@pytest.mark.integration
def test_either_cancelling_or_registering_wins_a_race(scenario, issue, monkeypatch):
    monkeypatch.setattr(issuance, "notify_issued", lambda *_args: None)
    with Meeting(2, patience=0.3).held():
        run_concurrently(
            lambda: cancel(scenario, issue),
            lambda: db.run(issuance._register_editions, scenario.staff, issue_id=issue.id, sealed=[]),
        )
    entries = db.read(log.list_log_entries, scenario.staff)
    kinds = [entry.kind for entry in entries if entry.subject == issue.id]
    assert ("letters:letter:issued" in kinds) != ("letters:letter:cancelled" in kinds)
    assert scenario.now().was_returned == ("letters:letter:cancelled" in kinds)


def test_officers_and_members_are_notified_but_only_officers_of_the_reason(scenario, issue):
    cancel(scenario, issue)
    outbox = db.Base.metadata.tables["message"].c
    mails = query(scenario, sa.select(outbox.template, outbox.context))
    to_staff = [context for template, context in mails if template == "signoffs/number_cancelled"]
    to_members = [context for template, context in mails if template == "signoffs/sent_back"]
    assert [context["reason"] for context in to_staff] == [REASON, REASON]
    assert [context["void_reference"] for context in to_members] == [issue.reference] * 3
    assert REASON not in str(to_members)


@pytest.mark.variation
def test_staff_see_that_the_letter_is_waiting_for_a_time_stamp(
    scenario, issue, database, tmp_path, monkeypatch
):
    error = f"{issuance.TIMESTAMP_WAIT_PREFIX}tsa.example: HTTP status 429"
    monkeypatch.setattr("portal.jobs.queue.find_job_error", lambda *_: error)
    app = create_test_app(tmp_path)
    page = client_of(app, scenario.staff).get(f"/issues/{issue.id}").text
    for text in ("Waiting for a time stamp", error, "30 minutes after issuing"):
        assert text in page


@pytest.mark.integration
def test_pages_show_the_sealing_error_the_cancel_link_and_the_void_number(
    scenario, issue, installation, database, tmp_path, monkeypatch
):
    fail_to_seal(scenario, installation, monkeypatch)
    page = f"/issues/{issue.id}"
    app = create_test_app(tmp_path)
    staff, member = (
        client_of(app, scenario.staff),
        client_of(app, scenario.signatories[scenario.member_ids[0]]),
    )
    for text in ("the logo is unreadable", f"{page}/cancel"):
        assert text in staff.get(page).text
        assert text not in member.get(page).text
    assert submit(staff, f"{page}/cancel", reason="").status_code == 422
    assert submit(staff, f"{page}/cancel", reason=REASON).status_code == 303
    assert REASON in staff.get(f"/rounds/{issue.round_id}").text
    assert staff.get(f"{page}/certificate.pdf").status_code == 404
    anonymous = app.test_client()
    for client, path, status in (
        (member, page, 200),
        (member, f"/rounds/{issue.round_id}/sign", 200),
        (anonymous, f"/verify/{issue.reference}", 200),
        (anonymous, f"/letters/{issue.reference}", 404),
        (anonymous, f"/api/v1/letters/{issue.reference}", 404),
    ):
        response = client.get(path)
        assert (response.status_code, "is void" in response.text) == (status, True), path
        assert REASON not in response.text
        assert client is member or "Example Motion Labs" not in response.text
