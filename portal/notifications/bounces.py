"""Process bounce reports and mark the messages they refer to as bounced.

A report is matched by the returned ``X-Rensho-Message-Id`` header (Amazon SES replaces the Message-ID), then
by the Message-ID. One that returns neither is matched to the last email sent to that recipient in the week
before its date. ``rensho bounces`` also matches by recipient if the Message-ID is unknown or the email is
older than a week. An address that differs only in its domain counts as the same mailbox. Over IMAP, an
unreadable message is retried at each check.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.core.errors import NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.core.state_machine import transition
from portal.notifications import dsn
from portal.notifications.models import MESSAGE_TRANSITIONS, Message, MessageState

_ID: Final = re.compile(r"[0-9a-f]{32}")
_CLOCK_TOLERANCE: Final = timedelta(seconds=5)
"""A report's date is rounded down, and it can be written before the worker records the message as sent."""
_MAX_REPORT_DELAY: Final = timedelta(days=7)
"""Mail servers give up after about five days (RFC 5321 §4.5.4.1)."""


@dataclass
class BounceCounts:
    """Totals for a mailbox: reports read, and messages newly marked, already marked or not found."""

    reports: int = 0
    marked: int = 0
    known: int = 0
    unknown: int = 0
    not_understood: int = 0
    """Messages from mail servers whose form is unknown. They are not among the reports."""


def process_bounces(actor: Actor, data: bytes) -> BounceCounts:
    """Mark the messages reported as bounced in *data* (one message or an mbox). Idempotent.

    Each report runs in its own transaction. Raises `PortalError` if *data* exceeds `dsn.MAX_MAILBOX_BYTES`.
    """
    if len(data) > dsn.MAX_MAILBOX_BYTES:
        raise PortalError(
            msg(
                "The mailbox file is larger than %(most)s MB. Split it into smaller files.",
                most=dsn.MAX_MAILBOX_BYTES >> 20,
            )
        )
    return process_messages(actor, dsn.split_mailbox(data))


def process_messages(actor: Actor, messages: Iterable[bytes], *, strict: bool = False) -> BounceCounts:
    """Apply the bounce reports among *messages*. Idempotent. For *strict*, see `mark_bounced`."""
    counts = BounceCounts()
    for message in messages:
        bounces = dsn.parse_report(message)
        if bounces is None:
            counts.not_understood += 1
        for bounce in bounces or ():
            counts.reports += 1
            outcome = db.run(mark_bounced, actor, returned=bounce, strict=strict)
            setattr(counts, outcome, getattr(counts, outcome) + 1)
    return counts


def get_oldest_message_time(session: Session, actor: Actor) -> datetime:
    """Return the time before which no report can concern a message in the outbox."""
    return session.scalar(sa.select(Message.created_at).order_by(Message.id).limit(1)) or actor.at


def mark_bounced(session: Session, actor: Actor, *, returned: dsn.Bounce, strict: bool = False) -> str:
    """Apply the bounce report *returned*. Return ``marked``, ``known`` (already marked) or ``unknown``.

    *strict* is for a mailbox from which people may send mail too. A report is then matched by its recipient
    only if it names no other message and is dated within a week of ours.
    """
    if Role.system not in actor.roles:
        raise NotFound
    message_id = _find_bounced_message(session, actor, returned, strict=strict)
    if message_id is None:
        return "unknown"
    row = db.lock_row(session, Message, message_id)
    if _is_for_another_mailbox(returned, row.recipient):
        return _note_failed_mailbox(row, returned)
    row.bounce_report = row.bounce_report or returned.digest
    if row.state in {MessageState.bounced, MessageState.failed}:
        return "known"
    if row.state is MessageState.queued:  # It was sent, but the worker died before recording that.
        row.state = transition(MESSAGE_TRANSITIONS, row.state, MessageState.sent, msg("The email"))
        row.sent_at = actor.at
    row.state = transition(MESSAGE_TRANSITIONS, row.state, MessageState.bounced, msg("The email"))
    row.secret, row.last_error = None, returned.reason
    session.flush()
    log.append(session, actor, "notifications:message:bounced", row.id, {})
    return "marked"


def _is_for_another_mailbox(bounce: dsn.Bounce, recipient: str) -> bool:
    """Return whether the report is about a mailbox behind *recipient*, such as one member of a group.

    Domains are not compared, because servers rewrite them on the way to the recipient's own mailbox.
    """
    final = bounce.recipients[-1] if bounce.recipients else recipient
    return final.rpartition("@")[0].lower() != recipient.rpartition("@")[0].lower()


def _note_failed_mailbox(row: Message, bounce: dsn.Bounce) -> str:
    """Add the mailbox to ``last_error``. The message stays sent, because others may have received it."""
    notes = (row.last_error or "").splitlines()
    note = f"{bounce.recipients[-1]} ({bounce.reason})"
    if row.state is not MessageState.sent or note in notes or len(notes) >= dsn.MAX_RECIPIENTS:
        return "known"
    row.last_error = "\n".join([*notes, note])
    return "marked"


def _find_bounced_message(session: Session, actor: Actor, bounce: dsn.Bounce, *, strict: bool) -> str | None:
    """Find the message by its id, by an earlier reading of this report, or else by its recipient."""
    if bounce.name is not None and _ID.fullmatch(bounce.name):
        message_id = session.scalar(sa.select(Message.id).where(Message.id == bounce.name))
        if message_id is not None:
            return message_id
    if bounce.has_id_header:
        return None  # The message was purged, or another installation sent it.
    if bounce.digest is not None:
        query = sa.select(Message.id).where(
            Message.state == MessageState.bounced, Message.bounce_report == bounce.digest
        )
        if (message_id := session.scalar(query.limit(1))) is not None:
            return message_id
    if strict and (bounce.name is not None or bounce.reported_at is None):
        return None
    reported_at = min(bounce.reported_at or actor.at, actor.at)
    for recipient in bounce.recipients:
        query = (
            sa.select(Message.id)
            .where(sa.func.lower(Message.recipient) == recipient.lower())
            .where(Message.state.in_([MessageState.sent, MessageState.bounced]))
            .where(Message.sent_at <= reported_at + _CLOCK_TOLERANCE)
            .order_by(Message.id.desc())
            .limit(1)
        )
        if strict:
            query = query.where(Message.sent_at >= reported_at - _MAX_REPORT_DELAY)
        if (message_id := session.scalar(query)) is not None:
            return message_id
    return None
