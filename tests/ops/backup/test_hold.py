"""A disk that may have gone back in time: the hold, the administrator's answer and the recovery in place."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from importlib import import_module
from itertools import count

import pytest
import sqlalchemy as sa

from portal import db
from portal.api.models import WebhookEndpoint
from portal.api.webhooks import delivery as webhook_delivery
from portal.api.webhooks import service as webhooks
from portal.audit import integrity, log, recovery
from portal.audit.hold import find_hold
from portal.core.actor import system_actor
from portal.core.errors import Conflict, StepUpRequiredError, ValidationError
from portal.core.permissions import Role
from portal.correspondence import letter_email
from portal.jobs.queue import RetryLaterError
from portal.letters import embargo
from portal.letters import service as letters
from portal.letters.installation import open_installation
from portal.letters.issuance import service as issuance
from portal.letters.preflight import service as preflight
from portal.letters.verification.service import get_log_proof
from portal.notifications import leases, outbox
from portal.notifications.models import Message
from portal.ops import alerts
from portal.ops.backup import create, ownership, restored_disk, schedule
from portal.ops.backup import recovery as backup_recovery
from portal.ops.backup.running_mark import remove_mark, write_mark
from portal.ops.monitoring import checks
from portal.ops.system.records import Operation, Record
from portal.signoffs.rounds import closing
from portal.worker import make_worker
from tests.support.actors import system_now
from tests.support.app import client_of, create_test_app
from tests.support.client import submit
from tests.support.letters.issued import issue_or_restore
from tests.support.queued_mail import list_mail

HELD = "must wait until an administrator"
PUBLIC_URL = "https://portal.association.example"


def start_after(settings, **gap):
    write_mark(settings, system_now().at - timedelta(**gap))
    restored_disk.hold_if_interrupted(settings, system_now())


def run_worker(installation, **later):
    make_worker(installation).drain(system_now(**later).at)


def fetch_all(sql):
    return db.fetch(lambda session: session.scalars(sa.text(sql)).all())


@pytest.fixture
def open_scenario(database, make_scenario):
    scenario = make_scenario(3, officers=1, at=datetime.now(UTC))
    scenario.open("1", deadline=scenario.staff.at + timedelta(days=2))
    return scenario


@pytest.fixture
def issued(database, make_scenario, installation):
    return issue_or_restore(make_scenario, installation, 4)


def reserve(scenario, installation):
    return scenario.reserve(installation, accept_restored=True)


def test_only_a_long_unclean_stop_of_a_public_portal_starts_a_hold(open_scenario, installation):
    settings = installation.settings
    start_after(settings, minutes=14)
    start_after(replace(settings, base_url="http://localhost:8000"), days=1)
    remove_mark(settings)
    restored_disk.hold_if_interrupted(settings, system_now(days=1))
    assert db.fetch(find_hold) is None
    start_after(settings, minutes=16)
    held = db.fetch(find_hold)
    open_scenario.sign(0)
    start_after(settings, days=1)
    assert held is not None
    assert db.fetch(find_hold) == held


def test_portal_that_is_not_set_up_asks_nothing(database, installation):
    start_after(installation.settings, days=1)
    assert db.fetch(find_hold) is None


@pytest.mark.both_databases
def test_hold_records_answers_but_closes_and_signs_nothing_until_denied(
    open_scenario, installation, tmp_path
):
    start_after(installation.settings, days=1)
    for member in range(3):
        open_scenario.sign(member)
    open_scenario.withdraw(2)
    run_worker(installation, days=3)
    assert db.run(closing.close_round_if_due, system_now(days=3), open_scenario.round.id).state == "open"
    assert db.fetch(log.get_latest_checkpoint) is None
    assert set(fetch_all("SELECT attempts FROM message WHERE template = 'signoffs/receipt'")) == {0}
    assert not db.read(schedule.is_backup_due, system_now(), settings=installation.settings)
    with pytest.raises(Conflict, match=HELD):
        db.run(closing.close_round, open_scenario.staff, round_id=open_scenario.round.id)
    with pytest.raises(Conflict, match=HELD):
        create.create_backup(tmp_path / "held.rensho", system_now(), installation=installation)

    db.run(restored_disk.deny_rollback, system_now())
    run_worker(installation, days=3)
    assert open_scenario.now().state == "carried"
    assert set(fetch_all("SELECT state FROM message WHERE template = 'signoffs/receipt'")) == {"sent"}
    assert not db.fetch(recovery.list_recoveries)


def test_hold_stops_countersigning_from_closing_a_finished_round(open_scenario, installation):
    for member in range(3):
        open_scenario.sign(member)
    start_after(installation.settings, days=1)
    with pytest.raises(Conflict, match=HELD):
        db.run(closing.close_if_finished, open_scenario.officers[0], round_id=open_scenario.round.id)


def test_hold_stops_numbering_and_sealing(open_scenario, installation):
    open_scenario.carry()
    open_scenario.countersign()
    start_after(installation.settings, days=1)
    with pytest.raises(Conflict, match=HELD):
        reserve(open_scenario, installation)
    findings = db.read(
        preflight.check_round, open_scenario.staff, round_id=open_scenario.round.id, installation=installation
    )
    assert "hold" in [finding.code for finding in findings if finding.blocking]
    db.run(restored_disk.deny_rollback, system_now())
    issue = reserve(open_scenario, installation)
    start_after(installation.settings, days=1)
    with pytest.raises(RetryLaterError):
        issuance.seal_issue(system_now(), issue_id=issue.id, installation=installation)
    with pytest.raises(Conflict, match=HELD):  # A worker that was already sealing.
        db.run(issuance._register_editions, system_now(), issue_id=issue.id, sealed=[])


def test_hold_stops_publication_and_delivery_until_denied(issued):
    installation = replace(
        issued.installation, settings=replace(issued.installation.settings, mail="smtp://mail.example")
    )

    def send(address):
        issued.run(
            letter_email.send_letter,
            email=letter_email.LetterEmail(to=[address], cc=()),
            installation=installation,
        )

    def is_published():
        return db.read(letters.get_issue, system_now(), issued.letter.id).state == "published"

    send("legal@recipient.example")
    db.run(
        lambda session, _actor: session.execute(
            sa.delete(Message).where(Message.template != outbox.COVER_NOTE)
        ),
        system_now(),
    )
    start_after(installation.settings, days=1)
    later = system_actor(max(system_now().at, issued.scenario.staff.at) + timedelta(hours=2))
    assert not db.read(leases.has_due_message, later)
    with pytest.raises(Conflict, match=HELD):
        send("counsel@recipient.example")
    with pytest.raises(Conflict, match=HELD):
        issued.run(letters.publish_issue, confirmed=True)
    issued.run(embargo.set_embargo, until=later.at - timedelta(hours=1), confirmed=True)
    worker = make_worker(issued.installation)
    worker._schedule = ()
    worker.drain(later.at)
    assert not is_published()

    db.run(restored_disk.deny_rollback, later)
    assert db.read(leases.has_due_message, later)
    worker.drain(later.at)
    assert is_published()


@pytest.mark.both_databases
def test_recovery_keeps_answers_given_during_the_hold_and_starts_a_new_series(open_scenario, installation):
    db.run(log.sign_checkpoint, system_now(), key=installation.log_key)
    assert ownership.owns_file_stores(system_now(), installation=installation)
    endpoint = {"url": "http://127.0.0.1:9/", "kinds": (), "secret_key": "k" * 32, "loopback": True}
    db.run(webhooks.register_endpoint, open_scenario.staff, **endpoint)
    start_after(installation.settings, days=1)
    size = db.fetch(find_hold).size
    open_scenario.sign(0)
    db.run(webhook_delivery.enqueue_webhooks, system_now())
    assert fetch_all("SELECT sent_to FROM webhook_endpoint") == [size]
    assert backup_recovery.recover_in_place(system_now(), installation=installation) is None

    db.run(restored_disk.confirm_rollback, system_now())
    with pytest.raises(Conflict, match="already started"):
        db.run(restored_disk.deny_rollback, system_now())
    result = backup_recovery.recover_in_place(system_now(), installation=installation)
    reopened = open_installation(installation.settings)
    assert (result.restored_entries, result.former[0].size) == (size, size)
    assert len(list_mail("signoffs/recovered")) == 3
    assert db.fetch(integrity.verify_log, reopened.log_key).is_intact
    assert ownership.owns_file_stores(system_now(), installation=reopened)
    webhook_id = db.fetch(
        lambda session: webhook_delivery._build_message_id(
            session, session.scalar(sa.select(WebhookEndpoint)), size
        )
    )
    assert result.series in webhook_id
    open_scenario.round = db.run(
        closing.close_round, open_scenario.staff, round_id=open_scenario.round.id, answers_checked=True
    )
    open_scenario.countersign()
    assert result.series in reserve(open_scenario, reopened).reference


def test_letter_that_no_checkpoint_covered_keeps_a_proof_under_its_key(issued):
    start_after(issued.installation.settings, days=1)
    db.run(restored_disk.confirm_rollback, system_now())
    backup_recovery.recover_in_place(system_now(), installation=issued.installation)
    assert issued.installation.log_key.origin + "\n" in db.fetch(get_log_proof, issued.letter.id)


@pytest.mark.variation
@pytest.mark.parametrize("is_restored", [False, True])
def test_backup_missed_before_the_answer_is_not_overdue(open_scenario, installation, tmp_path, is_restored):
    settings = replace(installation.settings, backup_dir=tmp_path)
    stored = {Operation.scheduled_backup: Record(system_now(days=-3).at, {})}
    assert checks.find_schedule_problem(settings, stored, system_now())
    start_after(settings, days=3)
    db.run(restored_disk.confirm_rollback if is_restored else restored_disk.deny_rollback, system_now())
    backup_recovery.recover_in_place(system_now(), installation=installation)
    assert checks.find_schedule_problem(settings, stored, system_now()) is None
    assert checks.find_schedule_problem(settings, stored, system_now(days=1))


class Killed(BaseException):
    pass


@pytest.mark.variation
@pytest.mark.parametrize(
    "last_step", [pytest.param(n, marks=[] if n == 2 else pytest.mark.variation) for n in range(6)]
)
def test_interrupted_recovery_resumes(open_scenario, installation, monkeypatch, last_step):
    open_scenario.sign(0)
    old = db.run(log.sign_checkpoint, system_now(), key=installation.log_key)
    db.run(restored_disk.confirm_rollback, system_now(), data_at=system_now(days=-1).at)
    steps = count()

    def interrupt(function):
        def run(*args, **kwargs):
            if next(steps) == last_step:
                raise Killed
            return function(*args, **kwargs)

        return run

    with monkeypatch.context() as patch:
        for name in (
            "portal.audit.recovery.write_file_atomically",
            "portal.audit.keys.load_or_make_signer",
            "portal.audit.log.sign_first_checkpoint",
            "portal.audit.keys.write_file_atomically",
        ):
            module, _, attribute = name.rpartition(".")
            patch.setattr(name, interrupt(getattr(import_module(module), attribute)))
        with pytest.raises(Killed):
            backup_recovery.recover_in_place(system_now(), installation=installation)
    backup_recovery.recover_in_place(system_now(), installation=open_installation(installation.settings))

    key = open_installation(installation.settings).log_key
    (result,) = db.fetch(recovery.list_recoveries)
    assert (result.origin, result.former[0].checkpoint) == (key.origin, old.text)
    assert db.fetch(integrity.verify_log, key).is_intact
    assert (db.fetch(find_hold), len(fetch_all("SELECT id FROM signoff"))) == (None, 1)


def test_report_needs_step_up_and_a_past_time(open_scenario):
    administrator = replace(open_scenario.staff, roles=frozenset({Role.administrator}))
    with pytest.raises(StepUpRequiredError):
        db.run(
            restored_disk.confirm_rollback, replace(administrator, proof=None), data_at=system_now(days=-1).at
        )
    for data_at in (None, system_now(days=1).at):
        with pytest.raises(ValidationError):
            db.run(restored_disk.confirm_rollback, system_now(), data_at=data_at)


@pytest.mark.parametrize("is_countersigned", [False, True])
def test_pages_promise_nothing_during_a_hold(tmp_path, database, open_scenario, is_countersigned):
    open_scenario.carry()
    if is_countersigned:
        open_scenario.countersign()
    actor, button = (
        (open_scenario.staff, "Issue letter")
        if is_countersigned
        else (open_scenario.officers[0], "and issue")
    )
    app = create_test_app(tmp_path)
    start_after(replace(app.extensions["rensho-installation"].settings, base_url=PUBLIC_URL), days=1)
    client = client_of(app, actor)
    status = f"/rounds/{open_scenario.round.id}"
    held = client.get(status, follow_redirects=True).text
    assert HELD in held
    assert f"{button}</button>" not in held
    signoff_id = fetch_all("SELECT id FROM signoff")[0]
    assert "not ready yet" in client_of(app, open_scenario.staff).get(f"/signoffs/{signoff_id}").text
    db.run(restored_disk.deny_rollback, system_now())
    assert f"{button}</button>" in client.get(status, follow_redirects=True).text


def test_administrator_is_emailed_signs_in_again_and_answers(app, make_scenario):
    installation = app.extensions["rensho-installation"]
    issued = issue_or_restore(make_scenario, installation, 4)
    staff = issued.scenario.staff
    earlier = client_of(app, staff)
    start_after(replace(installation.settings, base_url=PUBLIC_URL), days=1)
    assert earlier.get("/settings/restored").status_code == 303
    alerts.send_alerts(installation, system_now())
    assert {context["path"] for _recipient, context in list_mail("alert")} == {"/settings/restored"}

    assert "may have been lost" in app.test_client().get("/verify/FCA-2026-0099").text

    client = client_of(app, staff)
    assert "Yes is the safe answer" in client.get("/").text
    assert "/settings/restored" in client.get("/").text
    question = client.get("/settings/restored").text
    assert issued.letter.reference in question
    assert "No, the disk was not restored" in question
    submit(client, "/settings/restored/deny", on="/settings/restored")
    assert db.fetch(find_hold) is None
    assert submit(client, "/settings/restored").status_code == 422
    remove_mark(installation.settings)
    assert "rensho recover" in submit(client, "/settings/restored", data_at="2020-01-02T03:04").text
    assert db.fetch(find_hold).is_confirmed
