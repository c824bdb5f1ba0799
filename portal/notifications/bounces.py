"""Mail that came back: reports of mail servers are read and the messages they name marked. Use cases."""

from __future__ import annotations

import re
from dataclasses import dataclass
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
from portal.notifications.models import MESSAGE_MOVES, Message, MessageState

_ID: Final = re.compile(r"[0-9a-f]{32}")


@dataclass
class Counts:
    """What a mailbox held: reports, messages marked, those marked before, reports of nothing of ours."""

    reports: int = 0
    marked: int = 0
    known: int = 0
    unknown: int = 0


def take_bounces(act: Actor, data: bytes) -> Counts:
    """Read the reports in *data* (a message or an mbox) and mark what came back; may be repeated.

    Each report is a transaction of its own. Raises `PortalError` for more than `dsn.MAX_BYTES`.
    """
    if len(data) > dsn.MAX_BYTES:
        raise PortalError(msg("The mailbox is larger than %(most)s MB. Divide it.", most=dsn.MAX_BYTES >> 20))
    counts = Counts()
    for message in dsn.split(data):
        for returned in dsn.read(message):
            counts.reports += 1
            outcome = db.run(mark_returned, act, returned=returned)
            setattr(counts, outcome, getattr(counts, outcome) + 1)
    return counts


def mark_returned(session: Session, act: Actor, *, returned: dsn.Returned) -> str:
    """Mark the message as bounced, with the reason: ``marked``, ``known`` (before) or ``unknown``."""
    if Role.system not in act.roles:
        raise NotFound
    message_id = _found(session, returned)
    if message_id is None:
        return "unknown"
    row = db.lock(session, Message, message_id)
    if row.state in {MessageState.bounced, MessageState.failed}:
        return "known"
    if row.state is MessageState.queued:  # it went out, and the worker died before it wrote that down
        row.state = transition(MESSAGE_MOVES, row.state, MessageState.sent, msg("The message"))
        row.sent_at = act.at
    row.state = transition(MESSAGE_MOVES, row.state, MessageState.bounced, msg("The message"))
    row.secret, row.last_error = None, returned.reason
    session.flush()
    log.append(session, act, "notifications:message:bounced", row.id, {})
    return "marked"


def _found(session: Session, returned: dsn.Returned) -> str | None:
    """By its own name; else the newest message that was sent to that address."""
    if returned.name is not None and _ID.fullmatch(returned.name):
        found = session.scalar(sa.select(Message.id).where(Message.id == returned.name))
        if found is not None:
            return found
    for recipient in returned.recipients:
        query = (
            sa.select(Message.id)
            .where(sa.func.lower(Message.recipient) == recipient.lower())
            .where(Message.state.in_([MessageState.sent, MessageState.bounced]))
            .order_by(Message.id.desc())
            .limit(1)
        )
        if (found := session.scalar(query)) is not None:
            return found
    return None
