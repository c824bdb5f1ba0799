"""Email delivery: correct content, at-least-once sending, wiped secrets, and retries during an outage."""

import email
import socket
from dataclasses import replace
from datetime import timedelta
from email import policy
from pathlib import Path

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.i18n.messages import LANGUAGES
from portal.notifications import leases, mailer
from portal.notifications.content import rendering
from portal.notifications.content.rendering import render_email
from portal.notifications.delivery import InboxMailer, deliver_due
from portal.notifications.mailer import PermanentMailError, TemporaryMailError
from portal.notifications.models import MessageState
from portal.notifications.smtp import transport
from portal.notifications.smtp.transport import SmtpMailer
from tests.support.factories import AT
from tests.support.notifications.queue import CONTEXT, Backend, enqueue_mail, use_backend
from tests.support.queued_mail import list_message_rows


def read_inbox(folder: Path) -> list[email.message.EmailMessage]:
    return [
        email.message_from_bytes(path.read_bytes(), policy=policy.default)
        for path in sorted(folder.glob("*.eml"))
    ]


def test_queued_email_is_sent_once_and_its_secret_is_wiped(database, inbox):
    enqueue_mail()
    assert deliver_due(AT) == 1
    assert deliver_due(AT) == 0
    (message,) = read_inbox(inbox)
    assert message["To"] == "aya@mizuki.example"
    assert message["From"] == "portal@alliance.example"
    assert message["Auto-Submitted"] == "auto-generated"
    assert message["Message-ID"].endswith("@alliance.example>")
    text = message.get_body(("plain",)).get_content()
    assert "http://localhost:8000/invitation/abc123" in text
    assert "水城 彩" in text
    (row,) = list_message_rows()
    assert (row.state, row.secret, row.sent_at) == (MessageState.sent, None, AT)
    assert not list(inbox.glob("*.tmp"))


@pytest.mark.parametrize("language", LANGUAGES)
def test_invitation_email_has_subject_and_link_in_every_language(database, inbox, language):
    enqueue_mail(language=language)
    deliver_due(AT)
    (message,) = read_inbox(inbox)
    assert len(message["Subject"]) > 5
    assert "%(" not in message["Subject"] + message.get_body(("plain",)).get_content()
    assert "/invitation/abc123" in message.get_body(("plain",)).get_content()
    assert message["Content-Language"] == language


def test_rare_japanese_characters_are_preserved_in_email_body(database, inbox):
    enqueue_mail(context={**CONTEXT, "name": "髙橋 﨑 𠮷田 é"}, language="ja")
    deliver_due(AT)
    assert "髙橋 﨑 𠮷田 é" in read_inbox(inbox)[0].get_body(("plain",)).get_content()


@pytest.mark.parametrize("line_break", ["\n", "\r", "\r\n", "\u2028", "\x0b", "\x85"])
@pytest.mark.asvs("1.3.11")
def test_line_break_in_member_name_cannot_inject_email_header(database, inbox, line_break):
    names = {"en": f"Evil Inc.{line_break}Bcc: everybody@victim.example"}
    enqueue_mail(context={**CONTEXT, "member_names": names})
    deliver_due(AT)
    (message,) = read_inbox(inbox)
    assert message["Bcc"] is None
    assert message["Subject"].startswith("Fictional Content Alliance invites you")


@pytest.mark.variation
def test_email_is_retried_with_same_message_id_until_server_recovers(database, inbox):
    backend = use_backend(Backend(OSError("down"), OSError("down")))
    enqueue_mail()
    assert deliver_due(AT) == 0
    assert list_message_rows()[0].state is MessageState.queued
    assert list_message_rows()[0].secret is not None
    assert deliver_due(AT) == 0
    assert len(backend.sent) == 1
    assert deliver_due(AT + timedelta(minutes=1)) == 0
    assert deliver_due(AT + timedelta(hours=2)) == 1
    ids = {message["Message-ID"] for _, message in backend.sent}
    assert len(backend.sent) == 3
    assert len(ids) == 1


def test_permanent_mail_error_fails_message_and_wipes_secret(database, inbox):
    use_backend(Backend(PermanentMailError("550 no such user")))
    enqueue_mail()
    assert deliver_due(AT) == 0
    (row,) = list_message_rows()
    assert (row.state, row.secret, row.last_error) == (MessageState.failed, None, "550 no such user")


@pytest.mark.variation
def test_a_deferred_message_is_retried_for_five_days(database, inbox):
    use_backend(Backend(*[TemporaryMailError("450 try later")] * 50))
    enqueue_mail()
    for hours in range(0, 120, 6):
        deliver_due(AT + timedelta(hours=hours))
    assert list_message_rows()[0].state is MessageState.queued
    deliver_due(AT + timedelta(days=5))
    (row,) = list_message_rows()
    assert (row.state, row.attempts, row.secret) == (MessageState.failed, 21, None)


def test_unrenderable_email_does_not_block_other_emails(database, inbox):
    enqueue_mail("1", context={})  # the template's values are missing
    enqueue_mail("2", template="there-is-none")
    enqueue_mail("3")
    assert deliver_due(AT) == 1
    assert [row.state for row in list_message_rows()] == [
        MessageState.failed,
        MessageState.failed,
        MessageState.sent,
    ]


def test_email_leased_by_dead_worker_is_sent_after_lease_expires(database, inbox):
    enqueue_mail()
    db.run(leases.lease_next, system_actor(AT))  # A worker leases the message and dies.
    assert deliver_due(AT + timedelta(seconds=30)) == 0
    assert deliver_due(AT + leases.LEASE + timedelta(seconds=1)) == 1


def test_email_template_without_subject_raises_permanent_error(tmp_path, monkeypatch, inbox):
    (tmp_path / "odd.txt").write_text("Hello\nthere\n")
    monkeypatch.setattr(rendering, "TEMPLATES", tmp_path)
    rendering._get_environment.cache_clear()
    try:
        with pytest.raises(PermanentMailError, match="Subject"):
            render_email("odd", "en", {}, mailer.get_mailer())
    finally:
        rendering._get_environment.cache_clear()


# --- SMTP -----------------------------------------------------------------------------------------


def test_smtp_delivers_to_ascii_and_internationalized_addresses(database, inbox, smtp):
    use_backend(SmtpMailer(smtp.url))
    enqueue_mail()
    enqueue_mail("2", to="山@例え.example")
    assert deliver_due(AT) == 2
    recipients, content = smtp.envelopes[0].rcpt_tos, smtp.envelopes[0].content
    assert recipients == ["aya@mizuki.example"]
    assert b"Message-ID: <" in content
    assert smtp.envelopes[1].rcpt_tos == ["山@例え.example"]


@pytest.mark.parametrize(("reply", "state"), [("550 no such user", "failed"), ("450 try later", "queued")])
def test_smtp_5xx_reply_fails_message_and_4xx_reply_defers_it(database, inbox, smtp, reply, state):
    smtp.refuse = reply
    use_backend(SmtpMailer(smtp.url))
    enqueue_mail()
    assert deliver_due(AT) == 0
    (row,) = list_message_rows()
    assert (row.state.value, row.last_error is not None) == (state, True)
    assert (row.secret is None) == (state == "failed")


@pytest.mark.integration
@pytest.mark.parametrize(("pause", "farewell"), [(0.1, "221 Bye"), (0, "421 closing")], ids=["slow", "rude"])
def test_accepted_email_is_not_resent_after_slow_reply_or_failed_quit(database, inbox, smtp, pause, farewell):
    smtp.pause, smtp.farewell = pause, farewell
    use_backend(SmtpMailer(smtp.url))
    enqueue_mail()
    assert [deliver_due(AT), deliver_due(AT + timedelta(hours=1))] == [1, 0]
    assert len(smtp.envelopes) == 1


def test_smtp_password_is_not_sent_without_starttls(database, inbox, smtp):
    use_backend(SmtpMailer(smtp.url.replace("smtp://", "smtp://user:pass@")))
    enqueue_mail()
    assert deliver_due(AT) == 0
    assert "STARTTLS" in list_message_rows()[0].last_error
    assert smtp.envelopes == []


@pytest.mark.asvs("12.3.1")
@pytest.mark.parametrize("host", ["localhost", "127.0.0.1"])
@pytest.mark.parametrize("is_local", [True, False])
def test_email_is_sent_without_starttls_only_to_loopback(database, inbox, smtp, monkeypatch, host, is_local):
    """An invitation contains a link that grants access, so it stays queued if a remote server has no TLS."""
    if not is_local:
        monkeypatch.setattr(transport, "LOOPBACK", transport.LOOPBACK - {host})
    use_backend(SmtpMailer(smtp.url.replace("127.0.0.1", host)))
    enqueue_mail()
    deliver_due(AT)
    (row,) = list_message_rows()
    if is_local:
        assert (row.state, len(smtp.envelopes)) == (MessageState.sent, 1)
    else:
        assert (row.state, smtp.envelopes) == (MessageState.queued, [])
        assert "STARTTLS" in row.last_error


@pytest.mark.asvs("16.5.2")
def test_refused_smtp_connection_raises_retryable_os_error(database, inbox):
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    with pytest.raises(OSError):
        SmtpMailer(f"smtp://127.0.0.1:{port}", timeout=2).send("x", email.message.EmailMessage())


def test_failed_inbox_write_leaves_no_partial_email_file(tmp_path, monkeypatch):
    message = email.message.EmailMessage()
    message.set_content("x")
    monkeypatch.setattr(Path, "replace", lambda *_: (_ for _ in ()).throw(OSError("disk")))
    with pytest.raises(OSError):
        InboxMailer(tmp_path).send("a" * 32, message)
    assert list(tmp_path.glob("*.eml")) == []


@pytest.mark.variation
def test_the_branding_is_read_once_per_batch(database, inbox):
    reads = []
    mailer.configure_mailer(
        replace(mailer.get_mailer(), branding=lambda: reads.append(1) or mailer.Branding())
    )
    for batch in (1, 2):
        enqueue_mail(f"first-{batch}")
        enqueue_mail(f"second-{batch}")
        assert deliver_due(AT) == 2
        assert len(reads) == batch
