"""Delivery: messages that are due are written out and handed to the mail server, by the worker.

Each is leased for the time of one attempt and sent outside any transaction. If the worker dies in
between, the message is sent again under the same Message-ID, which mail programs show once.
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
from portal.core.i18n.dates import Style, write_instant
from portal.core.i18n.messages import msg, msg_plural, text_in
from portal.core.i18n.salutations import salutation
from portal.core.paths import TEMPLATES_DIR
from portal.core.state_machine import transition
from portal.jobs.queue import delay
from portal.notifications import headers, mailer
from portal.notifications.dsn import without_secrets
from portal.notifications.mailer import Backend, Mailer, NotNow, Reader, Rejected, configure
from portal.notifications.models import MESSAGE_MOVES, Message, MessageState

__all__ = [
    "InboxMailer",
    "Mailer",
    "SmtpMailer",
    "configure",
    "deliver_due",
    "is_waiting",
    "mailer_for",
    "written",
]

log = logging.getLogger(__name__)

LEASE: Final = timedelta(minutes=4)
"""Longer than one attempt takes within the time-outs of `SmtpMailer`."""
ATTEMPTS: Final = 12
"""After about 2 hours of trying a message has failed."""
BATCH: Final = 20
"""Messages that one call of `deliver_due` hands over in any case, unless they take `SECONDS`."""
SLICE: Final = 0.4
"""Seconds for which it goes on beyond those. It is called every second, and leaves the rest to people."""
SECONDS: Final = 5.0
"""After these it begins no message at all."""
TEMPLATES: Final = TEMPLATES_DIR / "mail"


# --- writing --------------------------------------------------------------------------------------


@lru_cache(maxsize=64)
def _environment(style: Style) -> jinja2.Environment:
    """Mail templates for one way of reading. Plain text: nothing is escaped; what is missing is an error."""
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
        return str(text_in(texts, language))

    def greeting(company: Mapping[str, str] | None = None, person: str = "") -> str:
        """The lines that a message begins with, and an empty one; nothing where nobody is named."""
        found = salutation(in_language(company), person)
        return f"{found.render(language)}\n\n" if found else ""

    environment.globals.update(
        _=translate, gettext=translate, ngettext=translate_n, language=language, greeting=greeting
    )
    environment.filters.update(in_language=in_language, when=lambda iso: _when(iso, style))
    return environment


def _when(iso: str, style: Style) -> str:
    """A time (ISO 8601 with zone) in the reader's way, with its weekday and its zone."""
    return " ".join(write_instant(datetime.fromisoformat(iso), style, weekday=True))


def written(
    template: str, language: str, values: Mapping[str, Any], mail: Mailer, to: Reader | None = None
) -> tuple[str, str]:
    """Subject and text of a message, as *to* reads dates. The template gets *values* and ``base_url``.

    Raises `Rejected` where the template is missing, breaks on the values, or has no subject.
    """
    style = Style(language, (to and to.zone) or mail.timezone, era=bool(to and to.era))
    try:
        text = _environment(style).get_template(f"{template}.txt").render(**values, base_url=mail.base_url)
    except (jinja2.TemplateError, KeyError, TypeError, ValueError) as error:
        raise Rejected(f"{template}.txt: {type(error).__name__}: {error}") from error
    first, _, body = text.partition("\n")
    if not first.startswith("Subject: ") or not body.strip():
        raise Rejected(f"{template}.txt must begin with a line “Subject: …” and have a text")
    # A line break in a name must not become a header of its own.
    return " ".join(first.removeprefix("Subject: ").split()), body.strip() + "\n"


def _composed(due: Message, at: datetime, mail: Mailer) -> EmailMessage:
    values = {**due.context, **(mail.decrypt(due.secret) if due.secret else {})}
    if due.template in mail.later:
        values |= mail.later[due.template](values)
    subject, text = written(due.template, due.language, values, mail, mail.reader(due.recipient))
    ascii_only = due.recipient.isascii() and mail.sender.isascii()
    message = EmailMessage(policy=headers.ASCII if ascii_only else headers.UTF8)
    local, _, domain = due.recipient.rpartition("@")
    message["From"] = mail.sender
    message["To"] = Address(username=local, domain=domain)
    message["Subject"] = subject
    # What is our own and ASCII is set as it is, not parsed and written again.
    message.set_raw("Date", format_datetime(at))
    # Its own id: a second sending can be seen to be the same, and what comes back is found by it.
    message["Message-ID"] = f"<{due.id}@{mail.domain}>"
    if due.request_id:
        message.set_raw("X-Request-Id", due.request_id)  # whoever has the mail finds the act in the log
    message.set_raw("Auto-Submitted", "auto-generated")  # RFC 3834: no holiday replies
    message.set_content(text, cte="base64" if not text.isascii() else None)
    message["Content-Language"] = due.language
    return message


# --- ways out -------------------------------------------------------------------------------------


@dataclass(frozen=True)
class InboxMailer:
    """Puts each message into *folder* as ``<id>.eml``; the inbox page shows them (laptop, rehearsal)."""

    folder: Path

    def send(self, name: str, message: EmailMessage) -> None:
        """Write the file so that it is there whole or not at all, whatever happens meanwhile."""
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
            os.fsync(descriptor)  # the name too
        finally:
            os.close(descriptor)


@dataclass(frozen=True)
class SmtpMailer:
    """Hands messages to a mail server: ``smtp://user:password@host:587`` or ``smtps://host:465``."""

    url: str
    timeout: float = 10.0
    """Seconds for connecting, and for each answer until the server has let us in."""
    taking: float = 45.0
    """Seconds for each answer about the message. A server may have it and scan it before it says so: who
    gives up then sends it twice (RFC 5321 §4.5.3.2.6)."""

    def send(self, name: str, message: EmailMessage) -> None:  # noqa: ARG002 - the server has no names
        """Send one message.

        Raises `Rejected` for a final refusal (5xx), `NotNow` for a passing one (4xx), and `OSError` where
        the server cannot be reached or takes nothing from us, whichever message it were.
        """
        with self._connected() as server, _smtp_errors():
            assert server.sock is not None
            server.sock.settimeout(self.taking)
            server.send_message(message)

    @cached_property
    def _trust(self) -> ssl.SSLContext:
        """Reading the system's certificates takes longer than sending a message."""
        return ssl.create_default_context()

    @contextmanager
    def _connected(self) -> Iterator[smtplib.SMTP]:
        try:
            server = self._connect()
        except smtplib.SMTPException as error:
            # Even a final answer (“554 no service here”) is about us, not about the message.
            raise OSError(f"the mail server cannot be used: {error}") from error
        with closing(server):
            try:
                yield server
            finally:
                if server.sock is not None:
                    with suppress(OSError):  # how it says goodbye changes nothing about the message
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
            # Somebody in between could have taken the offer away to get the password, or a link that lets in.
            raise OSError("the mail server offers no STARTTLS; nothing is sent in the clear")
        if url.username:
            server.login(unquote(url.username), unquote(url.password or ""))


@contextmanager
def _smtp_errors() -> Iterator[None]:
    """Smtplib's errors as the two kinds that matter: final or passing."""
    try:
        yield
    except smtplib.SMTPRecipientsRefused as error:
        code, reason = next(iter(error.recipients.values()))
        raise _refusal(code, reason) from error
    except smtplib.SMTPAuthenticationError as error:
        raise OSError(f"{error.smtp_code} the mail server did not accept user and password") from error
    except smtplib.SMTPResponseException as error:
        raise _refusal(error.smtp_code, error.smtp_error) from error
    except smtplib.SMTPNotSupportedError as error:
        raise Rejected("the mail server cannot take this address (no SMTPUTF8)") from error


def _refusal(code: int, reason: object) -> Exception:
    words = reason.decode("utf-8", "replace") if isinstance(reason, bytes) else str(reason)
    if code == 421:  # RFC 5321 §3.8: the server is closing down, whatever it was asked
        return OSError(f"{code} {words}")
    return (Rejected if code >= 500 else NotNow)(f"{code} {words}")


def mailer_for(settings: Settings, reader: Callable[[str], Reader] | None = None) -> Mailer:
    """The mailer that the settings ask for; give it to `configure`. For *reader* see `Mailer`."""
    inbox = settings.mail == "inbox"
    backend: Backend = InboxMailer(settings.outbox_dir) if inbox else SmtpMailer(settings.mail)
    made = Mailer(backend, settings.mail_from, settings.base_url, settings.secrets, settings.timezone)
    return replace(made, reader=reader) if reader else made


# --- sending --------------------------------------------------------------------------------------


@db.prepared
def _leased(at: datetime, until: datetime) -> sa.Executable:
    due = sa.select(Message.id).where(Message.state == MessageState.queued, Message.next_at <= at)
    first = due.order_by(Message.next_at, Message.id).limit(1).with_for_update(skip_locked=True)
    taken = sa.update(Message).where(Message.id == first.correlate(None).scalar_subquery())
    return taken.values(attempts=Message.attempts + 1, next_at=until).returning(*Message.__table__.columns)


def _lease(session: Session, act: Actor) -> Message | None:
    return db.first(_leased(session, act.at, act.at + LEASE))


def is_waiting(session: Session, act: Actor) -> bool:
    """Whether a message is due: a look, so that an idle worker takes no write lock."""
    query = (
        sa.select(Message.id).where(Message.state == MessageState.queued, Message.next_at <= act.at).limit(1)
    )
    return session.scalar(query) is not None


@db.prepared
def _sent(message_id: str, at: datetime) -> sa.Executable:
    # Not "=": PostgreSQL knows the queue as empty, and would look for the message among all that wait.
    is_queued = Message.state.is_not_distinct_from(MessageState.queued)
    queued = sa.update(Message).where(Message.id == message_id, is_queued)
    return queued.values(state=MessageState.sent, sent_at=at, secret=sa.null(), last_error=sa.null())


def _settle(
    session: Session, act: Actor, *, due: Message, trouble: Exception | None, more: bool
) -> Message | None:
    """Write down what became of a message; with *more*, lease the next in the same wait for the disk."""
    if trouble is None:
        _sent(session, due.id, act.at)
    else:
        _not_sent(session, act, due, trouble)
    return _lease(session, act) if more else None


def _not_sent(session: Session, act: Actor, due: Message, trouble: Exception) -> None:
    row = db.lock(session, Message, due.id)
    if row.state is not MessageState.queued or row.attempts != due.attempts:
        return  # another worker had it after our lease ended, and knows better
    final = isinstance(trouble, Rejected)
    row.last_error = without_secrets(str(trouble) if final else f"{type(trouble).__name__}: {trouble}")
    if final or row.attempts >= ATTEMPTS:
        row.state = transition(MESSAGE_MOVES, row.state, MessageState.failed, msg("The message"))
        row.secret = None
    else:
        row.next_at = act.at + delay(row.attempts)


def deliver_due(at: datetime, *, clock: Callable[[], datetime] | None = None) -> int:
    """Send some of what is due (`BATCH`, `SLICE`); how many messages were handed over.

    Runs its own transactions. Begins no message after `SECONDS`, and none after one that showed that the
    mail server cannot be reached: the next would wait for the same time-out. Such messages are tried again
    after growing delays. The time is *at*, or *clock*'s if that is later.
    """

    def now() -> datetime:
        return max(clock(), at).astimezone(UTC) if clock else at

    # One at a time: a lease must not run out while its message waits its turn.
    begun, tried, sent = time.monotonic(), 0, 0
    due = db.run(_lease, system_actor(now())) if db.read(is_waiting, system_actor(now())) else None
    while due is not None:
        trouble = _send(due, now())
        tried, sent = tried + 1, sent + (trouble is None)
        in_time = time.monotonic() - begun < (SECONDS if tried < BATCH else SLICE)
        more = in_time and not isinstance(trouble, OSError)
        due = db.run(_settle, system_actor(now()), due=due, trouble=trouble, more=more)
    return sent


def _send(due: Message, at: datetime) -> Exception | None:
    """Hand one message over; the trouble, if there was any."""
    mail = mailer.current()
    trouble: Exception | None = None
    try:
        mail.backend.send(due.id, _composed(due, at, mail))
    except Exception as found:  # noqa: BLE001 - one message that cannot be sent does not hold up the others
        trouble = found
    outcome = "sent" if trouble is None else "refused" if isinstance(trouble, Rejected) else "not yet"
    facts = {
        "event": "mail",
        "message": due.id,
        "template": due.template,
        "attempt": due.attempts,
        "outcome": outcome,
        "request": due.request_id,
    }
    log.info("mail", extra={"facts": facts})
    return trouble
