"""Send due messages from the outbox by SMTP, through Microsoft Graph or to the local inbox.

The worker leases each message for one attempt and sends it outside any transaction. If the worker dies, the
message is sent again with the same Message-ID, so that mail clients show it only once. The letter to its
recipient is the exception: see `portal.notifications.copies`.

With SMTP, an attempt waits 10 seconds to connect and 45 for each reply. The letter to its recipient, and each
copy, waits ten minutes for its last reply on either transport, and delays no other email. Any other
unconfirmed email pauses the queue, gets a second attempt, and then fails. While the queue is paused, one
email is tried at intervals that grow from 10 seconds to 15 minutes.
"""

import logging
import os
import time
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from email.message import EmailMessage
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.config.settings import Settings
from portal.core.actor import Actor, system_actor
from portal.core.i18n.messages import msg
from portal.core.state_machine import transition
from portal.jobs.queue import get_retry_delay
from portal.lib.storage.factory import open_file_store
from portal.notifications import mailer
from portal.notifications.content.composition import compose_email
from portal.notifications.copies import IN_FLIGHT_KEY, claim_copies
from portal.notifications.dsn import redact_server_text
from portal.notifications.failures.resend import FailedEmail
from portal.notifications.graph.transport import create_graph_mailer
from portal.notifications.leases import (
    has_due_message,
    lease_first_group,
    lease_group,
    lease_next,
    release_lease,
)
from portal.notifications.mailer import (
    MailBackend,
    Mailer,
    MailFailure,
    MailServerError,
    PermanentMailError,
    RecipientPreferences,
    TemporaryMailError,
    UnknownOutcomeError,
)
from portal.notifications.models import MESSAGE_TRANSITIONS, URGENT, Message, MessageState
from portal.notifications.outbox import COVER_NOTE, EXPIRED, OUTCOME_UNKNOWN
from portal.notifications.queue_status import (
    QUEUE_LOCK,
    THROTTLED,
    clear_pause,
    get_pause,
    hand_over_pause,
    pause_queue,
)
from portal.notifications.smtp.transport import SmtpMailer, create_smtp_mailer

log = logging.getLogger(__name__)

RETRY_PERIOD: Final = timedelta(days=5)
"""How long a message is retried after it was queued (RFC 5321 §4.5.4.1)."""
_CHECK_EXPIRY_AFTER: Final = timedelta(hours=1)
"""A message that has waited this long is checked with `Mailer.has_expired` before a server gets it."""
MAX_SEND_ATTEMPTS: Final = 300
"""A backstop in case the clock is wrong: more attempts than fit into `RETRY_PERIOD`."""
MIN_BATCH_SIZE: Final = 20
"""The number of ordinary messages that `deliver_due` attempts, unless it exceeds `HARD_TIME_LIMIT`."""
SOFT_TIME_LIMIT: Final = 0.4
"""After `MIN_BATCH_SIZE` ordinary messages, sending continues only until this many seconds have elapsed.

The job runs every second, and the rest of that second is left for web requests.
"""
HARD_TIME_LIMIT: Final = 5.0
"""No new message is started after this many seconds."""
_UNCONFIRMED_KEY: Final = "_unconfirmed"
"""The mark in the context of a message that has had one unknown outcome."""


class _UnconfirmedError(MailServerError):
    """An unknown outcome of any email but the letter to its recipient. It pauses the queue."""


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


def create_mailer(settings: Settings, reader: Callable[[str], RecipientPreferences] | None = None) -> Mailer:
    """Build the mailer for *settings*, to pass to `configure_mailer`. For *reader*, see `Mailer`."""
    create_backend = create_graph_mailer if settings.uses_graph else create_smtp_mailer
    backend: MailBackend = (
        InboxMailer(settings.outbox_dir) if settings.mail == "inbox" else create_backend(settings)
    )
    files = open_file_store(settings, settings.files_dir)
    instance = Mailer(
        backend=backend,
        sender=settings.mail_from,
        base_url=settings.base_url,
        secret_key=settings.secrets,
        timezone=settings.timezone,
        is_timezone_fixed=settings.is_timezone_fixed,
        files=files,
        rate=settings.mail_rate,
        inbox=settings.outbox_dir,
        daily_limit=settings.mail_daily_limit,
        is_rehearsal=settings.demo or settings.rehearsal,
    )
    return replace(instance, reader=reader) if reader else instance


# --- Sending ---


@db.prepared_query
def _mark_sent(message_id: str, at: datetime, accepted_as: str | None) -> sa.Executable:
    # Avoid "=": PostgreSQL's statistics show the queue as empty, so it would scan all queued messages.
    is_queued = Message.state.is_not_distinct_from(MessageState.queued)
    queued = sa.update(Message).where(Message.id == message_id, is_queued)
    return queued.values(
        state=MessageState.sent, sent_at=at, accepted_as=accepted_as, secret=sa.null(), last_error=sa.null()
    )


class _Attempt(NamedTuple):
    """An attempt and its error, if any. It carried *copies*, and was composed from the last of them."""

    copies: Sequence[Message]
    error: Exception | None


def _record_outcomes(
    session: Session,
    actor: Actor,
    *,
    group: Sequence[Message],
    attempts: Sequence[_Attempt],
    mail: Mailer,
    more: bool,
    letters: bool | None,
) -> list[Message]:
    """Record the attempts on *group*, and release the rest of it. With *more*, lease the next group."""
    is_outage = isinstance(attempts[-1].error, OSError)  # An outage ends the batch.
    if is_outage or group[0].paused_since or mail.rate or mail.daily_limit or mail.uses_graph:
        db.acquire_advisory_lock(session, QUEUE_LOCK)  # Before any row lock, to avoid deadlocks.
    if group[0].paused_since and not is_outage:
        clear_pause(session)
    for message in group[len(attempts) :]:
        release_lease(session, message)
    for copies, error in attempts:
        accepted_as = None if isinstance(mail.backend, InboxMailer) else mail.format_message_id(copies[-1].id)
        for copy in copies:
            if error is None:
                _mark_sent(session, copy.id, actor.at, accepted_as)
            else:
                _record_failure(session, actor, copy, error)
    if not more or (mail.uses_graph and get_pause(session)):  # Another worker may have been throttled.
        return []
    return lease_group(session, actor, lease_next(session, actor, letters=letters))


def _record_failure(session: Session, actor: Actor, leased: Message, error: Exception) -> None:
    row = db.lock_row(session, Message, leased.id)
    if row.state is not MessageState.queued or row.attempts != leased.attempts:
        return  # Our lease expired, and another worker has taken over.
    is_described = isinstance(error, PermanentMailError | TemporaryMailError | MailServerError)
    row.last_error = redact_server_text(str(error) if is_described else f"{type(error).__name__}: {error}")
    if IN_FLIGHT_KEY in row.context and isinstance(error, UnknownOutcomeError):
        row.last_error, error = OUTCOME_UNKNOWN, PermanentMailError()
    row.context = {key: value for key, value in row.context.items() if key != IN_FLIGHT_KEY}
    is_exhausted = row.attempts >= MAX_SEND_ATTEMPTS or actor.at - row.created_at >= RETRY_PERIOD
    if isinstance(error, OSError):
        row.attempts -= 1  # An outage is not the message's fault.
        retry_after = error.retry_after if isinstance(error, MailServerError) else None
        if isinstance(error, MailServerError) and (retry_after or error.failure is MailFailure.throttled):
            row.last_error = f"{THROTTLED}{row.last_error}"
        session.flush()
        pause_queue(session, actor, row, retry_after)
        if isinstance(error, _UnconfirmedError):
            _count_unknown_outcome(session, actor, row)
        # The time that messages spent waiting for a server to be entered is not part of an outage.
        elif leased.paused_since and actor.at - leased.paused_since >= RETRY_PERIOD:
            _fail_overdue_messages(session, actor, row)
    elif isinstance(error, PermanentMailError) or is_exhausted:
        row.state = transition(MESSAGE_TRANSITIONS, row.state, MessageState.failed, msg("The email"))
        row.secret = None
    else:
        row.next_at = actor.at + get_retry_delay(row.attempts)


def _count_unknown_outcome(session: Session, actor: Actor, row: Message) -> None:
    """Fail *row*, which has paused the queue, at its second unknown outcome: each may have sent a copy."""
    row.attempts += 1
    if _UNCONFIRMED_KEY not in row.context:
        row.context = {**row.context, _UNCONFIRMED_KEY: True}
        return
    hand_over_pause(session, actor)
    row.state = transition(MESSAGE_TRANSITIONS, row.state, MessageState.failed, msg("The email"))
    row.secret, row.last_error = None, f"{OUTCOME_UNKNOWN}: {row.last_error}"
    # A copy that staff resend inherits the context, and gets two attempts of its own.
    row.context = {key: value for key, value in row.context.items() if key != _UNCONFIRMED_KEY}


def _fail_overdue_messages(session: Session, actor: Actor, probe: Message) -> None:
    """Fail the messages that an outage has held up for `RETRY_PERIOD`, with the error of *probe*."""
    overdue = sa.update(Message).where(
        Message.state == MessageState.queued,
        Message.created_at <= actor.at - RETRY_PERIOD,
        sa.or_(Message.next_at <= actor.at, Message.id == probe.id),
    )
    session.execute(overdue.values(state=MessageState.failed, secret=None, last_error=probe.last_error))


def can_deliver(actor: Actor, *, letters: bool | None = None) -> bool:
    """Return whether a message is due and there is somewhere to send it. Runs its own read transactions."""
    return db.read(has_due_message, actor, letters=letters) and not mailer.refresh_mailer().awaits_server


def deliver_due(
    at: datetime, *, clock: Callable[[], datetime] | None = None, letters: bool | None = None
) -> int:
    """Send a batch of due messages on one connection and return how many were sent.

    The batch is bounded by `MIN_BATCH_SIZE`, `SOFT_TIME_LIMIT`, `HARD_TIME_LIMIT` and the mailer's rate. If
    the mail server cannot be used, the batch ends and the whole queue pauses. This function runs its own
    transactions, at the time *at* or that of *clock* if it is later. For *letters*, see `leases`.
    """

    def now() -> datetime:
        return max(clock(), at).astimezone(UTC) if clock else at

    return deliver_batch(now, letters=letters) if can_deliver(system_actor(now()), letters=letters) else 0


def deliver_batch(now: Callable[[], datetime], *, letters: bool | None) -> int:
    """Do the work of `deliver_due` after `can_deliver` has returned True. *now* is the clock."""
    mail = mailer.get_mailer()
    mail = replace(mail, branding=cache(mail.branding))  # Read it once per batch.
    started, ordinary, sent = time.monotonic(), 0, 0
    with mail.backend.batch() if isinstance(mail.backend, SmtpMailer) else nullcontext() as connection:
        group = db.run(lease_first_group, system_actor(now()), letters=letters)
        while group:
            # A server that was saved during this batch must get the emails that saving it queued.
            if isinstance(mail.backend, InboxMailer):
                mail = replace(mailer.refresh_mailer(), branding=mail.branding)
            attempts = []
            for due in group:
                copies = [due]
                if due.template == COVER_NOTE and IN_FLIGHT_KEY not in due.context:
                    copies = db.run(claim_copies, system_actor(now()), due=due, is_joint=mail.uses_graph)
                if not copies:
                    return sent
                error = _try_send(due, now(), mail, connection or mail.backend, copies)
                ordinary, sent = ordinary + (due.priority != URGENT), sent + (error is None)
                time_limit = HARD_TIME_LIMIT if ordinary < MIN_BATCH_SIZE else SOFT_TIME_LIMIT
                more = time.monotonic() - started < time_limit and not isinstance(error, OSError)
                if _is_caused_by_message(error, due, others_sent=sent > 0):
                    error = TemporaryMailError(str(error))
                attempts.append(_Attempt(copies, error))
                if not more:
                    break
            group = db.run(
                _record_outcomes,
                system_actor(now()),
                group=group,
                attempts=attempts,
                mail=mail,
                more=more,
                letters=letters,
            )
    return sent


def _is_caused_by_message(error: Exception | None, due: Message, *, others_sent: bool) -> bool:
    """Return whether a reply that suggests an outage concerns only *due*, which must not pause the queue.

    That is so if the message fails again although the server accepts others, and on its later attempts.
    """
    if not isinstance(error, MailServerError) or error.failure is not MailFailure.message:
        return False
    return due.attempts > 1 or (others_sent and due.last_error is not None)


def _compose(due: Message, at: datetime, mail: Mailer, copies: Sequence[Message]) -> EmailMessage:
    if IN_FLIGHT_KEY in due.context:
        raise UnknownOutcomeError("the worker stopped while it was sending the letter")
    is_late = at - due.created_at >= _CHECK_EXPIRY_AFTER and not isinstance(mail.backend, InboxMailer)
    if is_late and mail.has_expired and mail.has_expired(FailedEmail(due.key, due.template, due.context), at):
        raise PermanentMailError(EXPIRED)
    try:
        return compose_email(due, at, mail, recipients=[copy.recipient for copy in copies])
    except OSError as error:  # Not an outage of the mail server.
        raise TemporaryMailError(f"{type(error).__name__}: {error}") from error


def _try_send(
    due: Message, at: datetime, mail: Mailer, backend: MailBackend, copies: Sequence[Message]
) -> Exception | None:
    """Send one message. Return the exception if it fails, otherwise None."""
    error: Exception | None = None
    try:
        backend.send(due.id, _compose(due, at, mail, copies))
    except UnknownOutcomeError as exc:
        error = exc if due.template == COVER_NOTE else _UnconfirmedError(str(exc))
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
