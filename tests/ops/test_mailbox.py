"""The worker reads bounces from a real IMAP server."""

import imaplib
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.notifications import imap
from portal.notifications.smtp.oauth import OAuthClient
from portal.ops import alerts, mailbox
from portal.ops.system.records import get_records
from portal.worker import make_worker
from tests.support.dovecot import PASSWORD, Dovecot
from tests.support.notifications.queue import deliver_all, enter_server, make_report, with_date
from tests.support.ops.settings_pages import ACCOUNT, get_current
from tests.support.scenarios.office import ACME, AOZORA, JANE, YAMADA
from tests.support.sending.staff_pages import Status
from tests.support.servers import free_port

UNCHECKED = "Bounces are not being checked"


@pytest.fixture
def dovecot(monkeypatch, relay):
    with TemporaryDirectory() as folder:  # Only its owner can reach tmp_path.
        server = Dovecot(Path(folder))
        monkeypatch.setenv("SSL_CERT_FILE", str(server.certificate))
        relay.offer_tls(server.certificate)
        server.start()
        yield server
        server.stop()


@pytest.fixture
def installation(app, office, relay, dovecot):
    """An installation that has sent two requests and then turned on bounce checking."""
    enter_server(app, relay.port)
    office.send()
    deliver_all(datetime.now(UTC))
    assert UNCHECKED in Status(app, office).text
    enter_server(app, relay.port, RENSHO_MAIL_PASSWORD=PASSWORD, RENSHO_MAIL_IMAP=f"localhost:{dovecot.port}")
    return app.extensions["rensho-installation"]


def make_bounce(office, to):
    ids = dict(
        zip(
            office.column("SELECT recipient FROM message ORDER BY id DESC"),
            office.column("SELECT id FROM message ORDER BY id DESC"),
            strict=True,
        )
    )
    return make_report(f"<{ids[to]}@ha.example>", to)


def list_bounced(office):
    return office.column("SELECT recipient FROM message WHERE state = 'bounced' ORDER BY recipient")


@pytest.mark.integration
def test_bounce_reaches_status_once_despite_outage_reset_and_unrelated_mail(
    app, office, dovecot, installation
):
    worker, now = make_worker(installation), datetime.now(UTC)

    def run(minutes):
        actor = system_actor(now + timedelta(minutes=minutes))
        worker.run_once(actor.at)
        kinds = [alert.kind for alert in alerts.list_alerts(installation, actor)]
        return len(db.read(log.list_log_entries, actor, kind="notifications:message:bounced")), kinds

    dovecot.deliver(
        b"From: jane@acme.example\nSubject: Lunch\n\n" + b"Lunch?\n" * 200_000,
        b"From: postmaster@acme.example\n\nUnzustellbar.\n",
        with_date(make_report("<lunch@ha.example>", YAMADA), now),
        make_bounce(office, JANE),
    )
    files = dovecot.list_files()
    dovecot.stop()
    assert run(0) == (0, [])
    assert run(60) == run(65) == (0, ["mailbox"])
    assert office.column("SELECT recipient FROM message WHERE template = 'alert'") == ["sam@ha.example"]
    assert UNCHECKED in Status(app, office).text

    dovecot.start()
    assert run(70) == run(75) == (1, [])
    status = Status(app, office)
    assert status.cell(ACME, "Signer").endswith("Bounced")
    assert "Email: Sent" in status.actions(AOZORA)
    assert UNCHECKED not in status.text
    assert (
        mailbox.get_status(installation.current().settings, db.read(get_records, office.staff)).not_understood
        == 1
    )
    assert dovecot.list_files() == files

    dovecot.reset()
    dovecot.deliver(make_bounce(office, YAMADA), make_bounce(office, JANE))
    assert run(80) == (2, [])
    assert list_bounced(office) == [JANE, YAMADA]


def check(installation):
    """Check the mailbox, and return the problem that staff would see."""
    actor = system_actor(datetime.now(UTC))
    mailbox.check_mailbox(installation, actor)
    return mailbox.get_status(installation.current().settings, db.read(get_records, actor)).problem


@pytest.mark.integration
def test_unreadable_message_is_retried_quietly_and_holds_up_no_other(office, dovecot, installation):
    dovecot.deliver(make_bounce(office, JANE))
    (unreadable,) = dovecot.list_files()
    dovecot.deliver(make_bounce(office, YAMADA))
    unreadable.chmod(0)
    assert [check(installation) for _ in range(2)] == [None, None]
    assert list_bounced(office) == [YAMADA]
    unreadable.chmod(0o600)
    assert (check(installation), list_bounced(office)) == (None, [JANE, YAMADA])


@pytest.mark.integration
@pytest.mark.parametrize("reply", [("NO", [b"Try later."]), ("OK", [None])])
def test_message_that_the_server_withholds_is_retried(office, dovecot, installation, monkeypatch, reply):
    def withhold_first(self, *args):
        return reply if args[:2] == ("FETCH", "1") else imaplib.IMAP4.uid(self, *args)

    dovecot.deliver(make_bounce(office, JANE), make_bounce(office, YAMADA))
    monkeypatch.setattr(imap, "_SEARCH_SIZE", 1)
    with monkeypatch.context() as patch:
        patch.setattr(imap._Connection, "uid", withhold_first)
        assert (check(installation), list_bounced(office)) == (None, [YAMADA])
    assert (check(installation), list_bounced(office)) == (None, [JANE, YAMADA])


@pytest.mark.integration
def test_rejected_search_is_not_blamed_on_the_password(office, dovecot, installation, monkeypatch):
    monkeypatch.setattr(imap._Connection, "uid", lambda *_args: ("NO", [b"Not found"]))
    assert check(installation) is None  # The inbox is empty.
    dovecot.deliver(make_bounce(office, JANE))
    assert str(check(installation)) == "The IMAP server could not list the messages (Not found)."


@pytest.mark.integration
def test_connection_test_signs_in_to_the_mailbox_and_suggests_the_next_step(
    administrator, dovecot, relay, monkeypatch
):
    fields = {**ACCOUNT, "host": "localhost", "port": relay.port, "imap": f"localhost:{dovecot.port}"}
    administrator.post("/settings/email", **fields)
    assert "IMAP is turned on" in administrator.post("/settings/email/test", 422, page="/settings/email")
    monkeypatch.setattr(OAuthClient, "get_token", lambda _self: PASSWORD)
    administrator.post(
        "/settings/email", **fields, method="microsoft", tenant="t", client_id="c", client_secret="s"
    )
    administrator.post("/settings/email/test", page="/settings/email")
    installation = get_current(administrator)
    mailbox.check_mailbox(installation, system_actor(datetime.now(UTC)))
    assert "Last checked for bounces" in administrator.get("/settings/email")
    for change, advice in (
        ({"mail_imap": f"127.0.0.1:{dovecot.port}"}, "name on its certificate"),
        ({"mail_imap": f"localhost:{free_port()}"}, "hosting provider"),
        ({"is_mail_public_only": True}, "public IMAP server"),
    ):
        assert advice in str(imap.check_access(replace(installation.settings, **change)))


def test_stored_password_is_not_sent_to_a_new_imap_server(administrator):
    blank = {**ACCOUNT, "smtp_password": ""}
    assert "Enter a host name" in administrator.post(
        "/settings/email", 422, **ACCOUNT, imap="imaps://localhost"
    )
    administrator.post("/settings/email", **ACCOUNT)
    assert "Enter this again" in administrator.post("/settings/email", 422, **blank, imap="localhost")
    administrator.post("/settings/email", **ACCOUNT, imap="localhost")
    assert "Enter this again" in administrator.post("/settings/email", 422, **blank, imap="localhost:1993")
    administrator.post("/settings/email", **blank, imap="")
    assert not get_current(administrator).settings.mail_imap
