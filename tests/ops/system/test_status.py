"""The system checks, as ``rensho doctor`` and the status page report them."""

import re
import socket
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.core.errors import Forbidden
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.jobs import queue
from portal.lib.storage.store import FileStore
from portal.members.seats.service import add_seat
from portal.notifications import delivery, outbox
from portal.ops.monitoring import checks
from portal.ops.monitoring.checks import Level
from portal.ops.settings import store
from portal.ops.system import service
from tests.support.actors import make_actor, system_now
from tests.support.app import create_test_app
from tests.support.client import submit
from tests.support.databases import stamp_revision
from tests.support.html_checks import page, text_of
from tests.support.sessions import client_for

PATH = "/settings/status"
PASSWORD = "the-mail-password"


@pytest.fixture
def settings():
    """Yield the settings for a mail server that refuses connections."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield {"mail": f"smtp://portal:{PASSWORD}@127.0.0.1:{closed.getsockname()[1]}"}


@pytest.fixture
def configured_app(tmp_path, sqlite_database, settings):
    stamp_revision(sqlite_database)
    return create_test_app(tmp_path, **settings)


@pytest.fixture
def installation(configured_app):
    return configured_app.extensions["rensho-installation"].current()


@pytest.fixture
def client(configured_app):
    person = db.run(create_person, system_now(), email="admin@association.example", name="Aya", language="en")
    seat = db.run(add_seat, system_now(), person_id=person.id, member_id=None, roles=[Role.administrator])
    return client_for(configured_app, person.id, seat.id)


def run_command(app, *arguments):
    return app.test_cli_runner().invoke(args=["portal", *arguments])


def report(installation, level, at=None):
    """Return the messages of the quick checks at *level*, joined into one string."""
    findings = checks.run_quick_checks(
        installation, system_actor(at) if at else system_now(), for_operator=True
    )
    return " ".join(str(finding.message) for finding in findings if finding.level is level)


def read_page(client):
    response = client.get(PATH)
    assert response.status_code == 200
    assert PASSWORD not in response.text
    return text_of(page(response.text))


def queue_email():
    db.run(
        outbox.enqueue_message,
        system_now(),
        key=new_id(),
        to="a@member.example",
        language="en",
        template="test",
        context={},
    )


@pytest.mark.variation
def test_doctor_fails_if_the_mail_server_is_unreachable_but_readyz_does_not(configured_app):
    result = run_command(configured_app, "doctor")
    assert result.exit_code == 1
    assert "BAD Could not connect to the" in result.output
    assert "Warning: Links in emails and letters lead to http://localhost" in result.output
    assert PASSWORD not in result.output
    assert configured_app.test_client().get("/readyz").status_code == 200


@pytest.mark.variation
def test_paused_email_queue_is_reported_as_an_error(installation, client):
    queue_email()
    assert not report(installation, Level.error)
    delivery.deliver_due(datetime.now(UTC))
    assert "paused" in report(installation, Level.error)
    assert "Paused since" in read_page(client)


@pytest.mark.parametrize("settings", [{}])
def test_missing_mail_server_is_an_error_unless_the_installation_is_local(installation):
    assert not report(installation, Level.error)
    public = replace(installation.settings, base_url="https://portal.association.example")
    assert "No email server" in report(replace(installation, settings=public), Level.error)


@pytest.mark.variation
@pytest.mark.parametrize("work", ["job", "email", "log entry"])
def test_overdue_job_email_or_log_entry_is_reported_as_a_warning(installation, work):
    later = datetime.now(UTC) + timedelta(hours=2)
    assert "overdue" not in report(installation, Level.warning, later)
    if work == "job":
        db.run(
            lambda session, actor: queue.enqueue_job(session, "test.job", "key", {}, actor.at), system_now()
        )
    elif work == "email":
        queue_email()
    else:
        db.run(log.append, system_now(), "backup:test:happened", new_id(), {})
    assert "overdue" not in report(installation, Level.warning)
    assert "overdue" in report(installation, Level.warning, later)


@pytest.mark.variation
def test_seal_that_expires_soon_is_a_warning(installation):
    end = installation.sealer.not_after
    assert "expires in 29 days" in report(installation, Level.warning, end - timedelta(days=29))
    assert not report(installation, Level.error, end - timedelta(days=29))
    assert "expired" in report(installation, Level.error, end + timedelta(days=1))


def test_seal_with_a_limitation_is_an_error(installation):
    sealer = replace(installation.sealer, limitation=msg("Not found."))
    assert report(replace(installation, sealer=sealer), Level.error) == "Not found."


@pytest.mark.parametrize("settings", [{}])
def test_doctor_reports_a_revoked_seal_or_an_unknown_status(configured_app, monkeypatch):
    status = checks.revocation.CertificateStatus((), error="no CRL")
    monkeypatch.setattr(checks.revocation, "has_revocation_source", lambda _der: True)
    monkeypatch.setattr(checks.revocation, "fetch_status", lambda *_: status)
    assert "Could not check whether the seal" in run_command(configured_app, "doctor").output
    status = checks.revocation.CertificateStatus((), is_revoked=True)
    result = run_command(configured_app, "doctor")
    assert result.exit_code == 1
    assert f"BAD {checks.REVOKED}" in result.output


@pytest.mark.variation
@pytest.mark.parametrize("settings", [{}])
def test_manual_backup_is_reported_by_doctor_and_the_status_page(configured_app, client, tmp_path):
    before = run_command(configured_app, "doctor")
    assert (before.exit_code, "No backup" in before.output) == (0, False)
    assert run_command(configured_app, "backup", str(tmp_path / "manual.rensho")).exit_code == 0
    after = run_command(configured_app, "doctor").output
    assert "Warning: Backups do not include the keys" in after
    shown = read_page(client)
    assert "manual.rensho" in shown
    assert str(tmp_path) not in shown
    assert "RENSHO_" not in shown


@pytest.mark.variation
def test_status_page_makes_no_connections_and_writes_nothing(client, monkeypatch):
    calls = []
    monkeypatch.setattr(socket.socket, "connect", lambda *args: calls.append(args))
    monkeypatch.setattr(FileStore, "put", lambda *args: calls.append(args))
    monkeypatch.setattr(checks.integrity, "verify_log", lambda *args: calls.append(args))
    text = read_page(client)
    assert "SQLite" in text
    assert "The database is responding." in text
    assert not calls


def test_status_page_reports_a_wrong_proxy_count(client):
    assert "RENSHO_TRUSTED_PROXIES" not in read_page(client)
    assert "RENSHO_TRUSTED_PROXIES is 0" in client.get(PATH, headers={"X-Forwarded-For": "192.0.2.1"}).text


def test_status_page_hides_the_errors_of_failing_jobs(installation, client, monkeypatch):
    monkeypatch.setattr(queue, "list_failing_jobs", lambda _session, _actor: (f"job: {PASSWORD}",))
    assert "1 background task is failing" in read_page(client)
    assert PASSWORD in report(installation, Level.error)


def test_full_system_check_runs_in_the_background_and_its_results_are_shown(configured_app, client):
    response = submit(client, f"{PATH}/check", on=PATH)
    assert response.status_code == 303
    assert "The log is intact" not in read_page(client)
    configured_app.extensions["rensho-worker"]().drain()
    result = client.get(response.location).text.partition("<p data-end>")[2].partition("</p>")[0]
    assert "The checks found errors." in result
    assert "Failed" in result
    text = read_page(client)
    assert "The log is intact" in text
    assert "Could not connect to the" in text


@pytest.mark.variation
def test_only_administrators_can_read_system_status_or_request_a_check(installation):
    actor = make_actor(Role.case_manager, Role.auditor)
    with pytest.raises(Forbidden):
        service.get_system_status(installation, actor)
    with pytest.raises(Forbidden):
        db.run(service.request_full_check, actor)


@pytest.mark.parametrize("settings", [{}])
def test_doctor_fails_for_each_group_of_settings_that_cannot_be_decrypted(configured_app, installation):
    pem = installation.sealer.pem()
    for section, name in [
        ("mail", "email settings"),
        ("timestamps", "time-stamp settings"),
        ("seal", "seal certificate"),
    ]:
        write = partial(
            store.write_section,
            section=store.Section(section),
            values={},
            secrets="another key",
            certificates=pem,
        )
        db.run(lambda session, _actor, write=write: write(session), system_now())
        findings = checks.run_quick_checks(
            configured_app.extensions["rensho-installation"], system_now(), for_operator=True
        )
        errors = [
            finding.message.render_by_language(["en"])["en"]
            for finding in findings
            if finding.level is Level.error
        ]
        assert any(f"The saved {name} cannot be read" in error for error in errors)
    assert run_command(configured_app, "doctor").exit_code == 1


@pytest.mark.variation
def test_self_signed_seal_is_a_warning_unless_the_installation_is_local(installation):
    assert "is self-signed" not in report(installation, Level.warning)
    public = replace(installation.settings, base_url="https://portal.association.example")
    assert "is self-signed" in report(replace(installation, settings=public), Level.warning)


@pytest.mark.variation
def test_status_page_marks_settings_as_current_in_the_navigation(client):
    assert re.search(r'<a href="/settings"[^>]* aria-current', client.get(PATH).text)
