"""A send to 200 members survives a day without a mail server."""

from datetime import timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.notifications.delivery import deliver_due
from portal.notifications.leases import has_due_message
from portal.notifications.queue_status import get_queue_status
from tests.support.app import create_test_app
from tests.support.databases import stamp_revision
from tests.support.notifications.relay import Relay
from tests.support.scenarios.office import create_office
from tests.support.sessions import client_for

pytestmark = pytest.mark.integration

SIGNERS = [f"signer@company{number}.example" for number in range(200)]
PAUSED = "Sending emails is paused."


def run_worker(at):
    while db.read(has_due_message, system_actor(at)):
        deliver_due(at)


def test_every_request_arrives_once_after_a_day_long_outage(tmp_path, sqlite_database, relay, monkeypatch):
    monkeypatch.setattr(
        "portal.notifications.delivery.SOFT_TIME_LIMIT", 0
    )  # The first batch must not be all.
    stamp_revision(sqlite_database)
    app = create_test_app(tmp_path / "data", mail=f"smtp://127.0.0.1:{relay.port}")
    office = create_office()
    start = office.staff.at
    office.send("\n".join(f"Company {number}, Kim Lee, {email}" for number, email in enumerate(SIGNERS)))
    deliver_due(start)
    delivered = len(relay.messages)
    assert 0 < delivered < len(SIGNERS)

    relay.stop()
    for minutes in range(0, 24 * 60, 30):
        run_worker(start + timedelta(minutes=minutes))
    status = db.read(get_queue_status, office.staff)
    assert (status.paused_since, status.queued, status.failed) == (start, len(SIGNERS) - delivered, 0)
    doctor = app.test_cli_runner().invoke(args=["portal", "doctor"])
    assert (doctor.exit_code, PAUSED in doctor.output) == (1, True), doctor.output
    staff = client_for(app, office.staff.person_id)
    assert "Email sending has been paused since" in staff.get("/", follow_redirects=True).text

    restarted = Relay(relay.port)
    try:
        run_worker(start + timedelta(days=1, minutes=15))
        assert PAUSED not in app.test_cli_runner().invoke(args=["portal", "doctor"]).output
    finally:
        restarted.stop()
    assert sorted(relay.recipients + restarted.recipients) == sorted(SIGNERS)
    assert office.column("SELECT DISTINCT attempts FROM message") == [1]
    assert "paused" not in staff.get("/", follow_redirects=True).text
