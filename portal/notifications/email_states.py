"""Email delivery states, for features that show them beside their own records. The caller checks access."""

from __future__ import annotations

from datetime import datetime
from typing import Final

import sqlalchemy as sa

from portal.notifications import mailer
from portal.notifications.models import Message, MessageState

TEST_INBOX: Final = "test_inbox"
"""The state of an email that was saved as a file instead of being given to a mail server."""


def select_messages() -> sa.Subquery:
    """Return a subquery of all messages, to join by ``key``.

    ``failed_mailboxes`` describes the bounces from behind the address of a message that remains sent.
    """
    failed = sa.case((Message.state == MessageState.sent, Message.last_error)).label("failed_mailboxes")
    return sa.select(Message.id, Message.key, Message.created_at, Message.state, failed).subquery()


def select_undelivered_addresses(since: datetime) -> sa.Select[str]:
    """Select the addresses, in lower case, to which an email queued since then has bounced or failed."""
    is_undelivered = sa.or_(Message.state == MessageState.bounced, Message.state == MessageState.failed)
    return sa.select(sa.func.lower(Message.recipient)).where(is_undelivered, Message.created_at >= since)


def get_email_state(message_id: str, stored_state: str) -> str:
    """Return the stored state, or `TEST_INBOX`.

    The outbox stores both outcomes as ``sent``. The file distinguishes them even after a server has been set,
    and also for emails that predate ``Message.accepted_as``.
    """
    folder = mailer.get_mailer().inbox
    if stored_state == MessageState.sent and folder and (folder / f"{message_id}.eml").exists():
        return TEST_INBOX
    return str(stored_state)
