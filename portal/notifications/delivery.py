"""Render due messages from the outbox and send them by SMTP or to the local inbox.

The worker leases each message for one attempt and sends it outside any transaction. If the worker dies, the
message is sent again with the same Message-ID, so that mail clients show it only once.
"""

from __future__ import annotations

import logging
import os
import smtplib
import ssl
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from email.headerregistry import Address
from email.message import EmailMessage
from email.utils import format_datetime
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote, urlsplit

import jinja2
import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.config import LOOPBACK, Settings
from portal.core.actor import Actor, system_actor
from portal.core.i18n.dates import DateStyle, format_instant
from portal.core.i18n.messages import get_localized_text, msg, msg_plural
from portal.core.i18n.salutations import build_salutation
from portal.core.paths import TEMPLATES_DIR
from portal.core.state_machine import transition
from portal.jobs.queue import get_retry_delay
from portal.notifications import headers, mailer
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
TEMPLATES: Final = TEMPLATES_DIR / "mail"


# --- Rendering ---


@lru_cache(maxsize=64)
def _get_environment(style: DateStyle) -> jinja2.Environment:
    """Return the Jinja environment for one date style. Nothing is escaped; undefined values raise."""
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(TEMPLATES),
        extensions=["jinja2.ext.i18n"],
        undefined=jinja2.StrictUndefined,
        auto_reload=False,
        keep_trailing_newline=True,
        trim_blocks=True,
        lstrip_blocks=True,
        autoescape=False,  # noqa: S701 - plain text
    )
    language = style.language

    def translate(msgid: str, /, **params: object) -> str:
        return msg(msgid, **params).render(language)

    def translate_n(singular: str, plural: str, n: int, /, **params: object) -> str:
        return msg_plural(singular, plural, n, **params).render(language)

    def in_language(texts: Mapping[str, str] | None) -> str:
        return str(get_localized_text(texts, language))

    def greeting(company: Mapping[str, str] | None = None, person: str = "") -> str:
        """Return the salutation followed by a blank line, or "" if there is no name."""
        opening = build_salutation(in_language(company), person)
        return f"{opening.render(language)}\n\n" if opening else ""

    environment.globals.update(
        _=translate, gettext=translate, ngettext=translate_n, language=language, greeting=greeting
    )
    environment.filters.update(in_language=in_language, when=lambda iso: _format_time(iso, style))
    return environment


def _format_time(iso: str, style: DateStyle) -> str:
    """Format an ISO 8601 time with offset in the reader's style, including the weekday and zone."""
    return " ".join(format_instant(datetime.fromisoformat(iso), style, weekday=True))


def render_email(
    template: str,
    language: str,
    values: Mapping[str, Any],
    mail: Mailer,
    to: RecipientPreferences | None = None,
) -> tuple[str, str]:
    """Render a message's subject and body, formatting dates as *to* prefers.

    The template receives *values* and ``base_url``. Raises `PermanentMailError` if the template is missing,
    fails to render, or has no subject or body.
    """
    style = DateStyle(language, (to and to.zone) or mail.timezone, era=bool(to and to.era))
    try:
        text = (
            _get_environment(style).get_template(f"{template}.txt").render(**values, base_url=mail.base_url)
        )
    except (jinja2.TemplateError, KeyError, TypeError, ValueError) as error:
        raise PermanentMailError(f"{template}.txt: {type(error).__name__}: {error}") from error
    first, _, body = text.partition("\n")
    if not first.startswith("Subject: ") or not body.strip():
        raise PermanentMailError(f"{template}.txt must begin with a line “Subject: …” and have a text")
    # Collapse whitespace, so that a line break in a name cannot inject a header.
    return " ".join(first.removeprefix("Subject: ").split()), body.strip() + "\n"


def _compose_email(due: Message, at: datetime, mail: Mailer) -> EmailMessage:
    values = {**due.context, **(mail.decrypt(due.secret) if due.secret else {})}
    if due.template in mail.later:
        values |= mail.later[due.template](values)
    subject, text = render_email(due.template, due.language, values, mail, mail.reader(due.recipient))
    ascii_only = due.recipient.isascii() and mail.sender.isascii()
    message = EmailMessage(policy=headers.ASCII_POLICY if ascii_only else headers.UTF8_POLICY)
    local, _, domain = due.recipient.rpartition("@")
    message["From"] = mail.sender
    message["To"] = Address(username=local, domain=domain)
    message["Subject"] = subject
    # Our own ASCII values are set raw, which avoids parsing and refolding them.
    message.set_raw("Date", format_datetime(at))
    # A stable id lets recipients detect a duplicate and lets us match bounces.
    message["Message-ID"] = f"<{due.id}@{mail.domain}>"
    if due.request_id:
        message.set_raw("X-Request-Id", due.request_id)  # Links the email to its request in the logs.
    message.set_raw("Auto-Submitted", "auto-generated")  # RFC 3834: suppress auto-replies.
    message.set_content(text, cte="base64" if not text.isascii() else None)
    message["Content-Language"] = due.language
    return message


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
    instance = Mailer(backend, settings.mail_from, settings.base_url, settings.secrets, settings.timezone)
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
        row.state = transition(MESSAGE_TRANSITIONS, row.state, MessageState.failed, msg("The message"))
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
        mail.backend.send(due.id, _compose_email(due, at, mail))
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
