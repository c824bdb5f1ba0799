"""Send due messages from the outbox by SMTP or to the local inbox.

The worker leases each message for one attempt and sends it outside any transaction. If the worker dies, the
message is sent again with the same Message-ID, so that mail clients show it only once.
"""

from __future__ import annotations

import logging
import os
import smtplib
import ssl
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from email.message import EmailMessage
from functools import cached_property
from pathlib import Path
from typing import Final
from urllib.parse import unquote, urlsplit

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.config import LOOPBACK, Settings
from portal.core.actor import Actor, system_actor
from portal.core.i18n.messages import msg
from portal.core.state_machine import transition
from portal.jobs.queue import get_retry_delay
from portal.lib.storage.factory import open_file_store
from portal.notifications import mailer
from portal.notifications.composition import compose_email
from portal.notifications.dsn import redact_server_text
from portal.notifications.mailer import (
    MailBackend,
    Mailer,
    PermanentMailError,
    RecipientPreferences,
    TemporaryMailError,
    configure_mailer,
)
from portal.notifications.models import MESSAGE_TRANSITIONS, Message, MessageState
from portal.notifications.rendering import render_email

__all__ = [
    "InboxMailer",
    "Mailer",
    "SmtpMailer",
    "configure_mailer",
    "create_mailer",
    "deliver_due",
    "has_due_message",
    "render_email",
]

log = logging.getLogger(__name__)

LEASE: Final = timedelta(minutes=4)
"""Longer than one attempt can take within the timeouts of `SmtpMailer`."""
MAX_SEND_ATTEMPTS: Final = 12
"""A message fails permanently after this many attempts, which take about 2 hours."""
MIN_BATCH_SIZE: Final = 20
"""The number of messages that one call of `deliver_due` attempts, unless it exceeds `HARD_TIME_LIMIT`."""
SOFT_TIME_LIMIT: Final = 0.4
"""After `MIN_BATCH_SIZE` messages, sending continues only until this many seconds have elapsed.

The job runs every second, and the rest of that second is left for web requests.
"""
HARD_TIME_LIMIT: Final = 5.0
"""No new message is started after this many seconds."""


# --- Backends ---


@dataclass(frozen=True)
class InboxMailer:
    """A backend for local development and rehearsals that writes ``<id>.eml`` files to *folder*.

    The inbox page displays them.
    """

    folder: Path

    def send(self, name: str, message: EmailMessage) -> None:
        """Write the message's file atomically and durably."""
        self.folder.mkdir(parents=True, exist_ok=True)
        path = self.folder / f"{name}.eml"
        temporary = path.with_suffix(f".{os.getpid()}.tmp")
        with temporary.open("wb") as file:
            file.write(message.as_bytes())
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(path)
        descriptor = os.open(self.folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)  # Persist the directory entry too.
        finally:
            os.close(descriptor)


@dataclass(frozen=True)
class SmtpMailer:
    """A backend that sends by SMTP: ``smtp://user:password@host:587`` or ``smtps://host:465``."""

    url: str
    timeout: float = 10.0
    """The timeout in seconds for connecting and for each reply up to authentication."""
    taking: float = 45.0
    """The timeout in seconds for each reply about the message.

    A server may scan a message that it has received before acknowledging it, so timing out early causes
    duplicates (RFC 5321 §4.5.3.2.6).
    """

    def send(self, name: str, message: EmailMessage) -> None:  # noqa: ARG002 - SMTP does not need the id
        """Send one message.

        Raises `PermanentMailError` for a 5xx reply, `TemporaryMailError` for a 4xx reply, and `OSError` if
        the server is unreachable or accepts no messages at all.
        """
        with self._connected() as server, _smtp_errors():
            assert server.sock is not None
            server.sock.settimeout(self.taking)
            server.send_message(message)

    @cached_property
    def _trust(self) -> ssl.SSLContext:
        """The TLS context, cached because loading the system's certificates is slower than sending."""
        return ssl.create_default_context()

    @contextmanager
    def _connected(self) -> Iterator[smtplib.SMTP]:
        try:
            server = self._connect()
        except smtplib.SMTPException as error:
            # Even a permanent error ("554 no service here") concerns the connection, not the message.
            raise OSError(f"the mail server cannot be used: {error}") from error
        with closing(server):
            try:
                yield server
            finally:
                if server.sock is not None:
                    with suppress(OSError):  # A failed QUIT does not affect the message.
                        server.sock.settimeout(1)
                        server.quit()

    def _connect(self) -> smtplib.SMTP:
        url = urlsplit(self.url)
        server: smtplib.SMTP
        if url.scheme == "smtps":
            server = smtplib.SMTP_SSL(
                url.hostname or "", url.port or 465, timeout=self.timeout, context=self._trust
            )
        else:
            server = smtplib.SMTP(url.hostname or "", url.port or 587, timeout=self.timeout)
        try:
            self._greet(server)
        except BaseException:
            server.close()
            raise
        return server

    def _greet(self, server: smtplib.SMTP) -> None:
        url = urlsplit(self.url)
        server.ehlo_or_helo_if_needed()
        if url.scheme == "smtp" and server.has_extn("starttls"):
            server.starttls(context=self._trust)
        elif url.scheme == "smtp" and (url.username or url.hostname not in LOOPBACK):
            # An attacker could have stripped STARTTLS to capture the password or a sign-in link.
            raise OSError("the mail server offers no STARTTLS; nothing is sent in the clear")
        if url.username:
            server.login(unquote(url.username), unquote(url.password or ""))


@contextmanager
def _smtp_errors() -> Iterator[None]:
    """Classify smtplib errors as permanent, temporary, or a failure of the server."""
    try:
        yield
    except smtplib.SMTPRecipientsRefused as error:
        code, reason = next(iter(error.recipients.values()))
        raise _error_for_reply(code, reason) from error
    except smtplib.SMTPAuthenticationError as error:
        raise OSError(f"{error.smtp_code} the mail server did not accept user and password") from error
    except smtplib.SMTPResponseException as error:
        raise _error_for_reply(error.smtp_code, error.smtp_error) from error
    except smtplib.SMTPNotSupportedError as error:
        raise PermanentMailError("the mail server cannot take this address (no SMTPUTF8)") from error


def _error_for_reply(code: int, reason: object) -> Exception:
    text = reason.decode("utf-8", "replace") if isinstance(reason, bytes) else str(reason)
    if code == 421:  # RFC 5321 §3.8: the server is shutting down, whatever the command was.
        return OSError(f"{code} {text}")
    return (PermanentMailError if code >= 500 else TemporaryMailError)(f"{code} {text}")


def create_mailer(settings: Settings, reader: Callable[[str], RecipientPreferences] | None = None) -> Mailer:
    """Build the mailer for *settings*, to pass to `configure_mailer`. For *reader*, see `Mailer`."""
    inbox = settings.mail == "inbox"
    backend: MailBackend = InboxMailer(settings.outbox_dir) if inbox else SmtpMailer(settings.mail)
    files = open_file_store(settings, settings.files_dir)
    instance = Mailer(
        backend, settings.mail_from, settings.base_url, settings.secrets, settings.timezone, files=files
    )
    return replace(instance, reader=reader) if reader else instance


# --- Sending ---


@db.prepared_query
def _lease_statement(at: datetime, until: datetime) -> sa.Executable:
    due = sa.select(Message.id).where(Message.state == MessageState.queued, Message.next_at <= at)
    first = due.order_by(Message.next_at, Message.id).limit(1).with_for_update(skip_locked=True)
    update = sa.update(Message).where(Message.id == first.correlate(None).scalar_subquery())
    return update.values(attempts=Message.attempts + 1, next_at=until).returning(*Message.__table__.columns)


def _lease_next(session: Session, act: Actor) -> Message | None:
    return db.first_or_none(_lease_statement(session, act.at, act.at + LEASE))


def has_due_message(session: Session, act: Actor) -> bool:
    """Return whether a message is due. Read-only, so that an idle worker takes no write lock."""
    query = (
        sa.select(Message.id).where(Message.state == MessageState.queued, Message.next_at <= act.at).limit(1)
    )
    return session.scalar(query) is not None


@db.prepared_query
def _mark_sent(message_id: str, at: datetime) -> sa.Executable:
    # Avoid "=": PostgreSQL's statistics show the queue as empty, so it would scan all queued messages.
    is_queued = Message.state.is_not_distinct_from(MessageState.queued)
    queued = sa.update(Message).where(Message.id == message_id, is_queued)
    return queued.values(state=MessageState.sent, sent_at=at, secret=sa.null(), last_error=sa.null())


def _record_outcome(
    session: Session, act: Actor, *, due: Message, trouble: Exception | None, more: bool
) -> Message | None:
    """Record the outcome of an attempt. With *more*, lease the next message in the same commit."""
    if trouble is None:
        _mark_sent(session, due.id, act.at)
    else:
        _record_failure(session, act, due, trouble)
    return _lease_next(session, act) if more else None


def _record_failure(session: Session, act: Actor, due: Message, trouble: Exception) -> None:
    row = db.lock_row(session, Message, due.id)
    if row.state is not MessageState.queued or row.attempts != due.attempts:
        return  # Our lease expired, and another worker has taken over.
    final = isinstance(trouble, PermanentMailError)
    row.last_error = redact_server_text(str(trouble) if final else f"{type(trouble).__name__}: {trouble}")
    if final or row.attempts >= MAX_SEND_ATTEMPTS:
        row.state = transition(MESSAGE_TRANSITIONS, row.state, MessageState.failed, msg("The email"))
        row.secret = None
    else:
        row.next_at = act.at + get_retry_delay(row.attempts)


def deliver_due(at: datetime, *, clock: Callable[[], datetime] | None = None) -> int:
    """Send a batch of due messages and return how many were sent.

    The batch is bounded by `MIN_BATCH_SIZE`, `SOFT_TIME_LIMIT` and `HARD_TIME_LIMIT`. It also ends if the
    mail server is unreachable, since the next message would hit the same timeout. Such messages are retried
    with backoff. This function runs its own transactions, at the time *at* or that of *clock* if it is later.
    """

    def now() -> datetime:
        return max(clock(), at).astimezone(UTC) if clock else at

    # Lease one message at a time, so that no lease expires while its message is waiting.
    started, tried, sent = time.monotonic(), 0, 0
    due = db.run(_lease_next, system_actor(now())) if db.read(has_due_message, system_actor(now())) else None
    while due is not None:
        error = _try_send(due, now())
        tried, sent = tried + 1, sent + (error is None)
        in_time = time.monotonic() - started < (
            HARD_TIME_LIMIT if tried < MIN_BATCH_SIZE else SOFT_TIME_LIMIT
        )
        more = in_time and not isinstance(error, OSError)
        due = db.run(_record_outcome, system_actor(now()), due=due, trouble=error, more=more)
    return sent


def _try_send(due: Message, at: datetime) -> Exception | None:
    """Send one message. Return the exception if it fails, otherwise None."""
    mail = mailer.get_mailer()
    error: Exception | None = None
    try:
        mail.backend.send(due.id, compose_email(due, at, mail))
    except Exception as exc:  # noqa: BLE001 - one bad message must not block the others
        error = exc
    outcome = "sent" if error is None else "refused" if isinstance(error, PermanentMailError) else "not yet"
    facts = {
        "event": "mail",
        "message": due.id,
        "template": due.template,
        "attempt": due.attempts,
        "outcome": outcome,
        "request": due.request_id,
    }
    log.info("mail", extra={"facts": facts})
    return error
