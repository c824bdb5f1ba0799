"""The warning that staff see when email is not being delivered."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.notifications import queue_status
from portal.notifications.failures import resend
from portal.notifications.models import Message, MessageState
from portal.notifications.outbox import OVER_DAILY_LIMIT


@dataclass(frozen=True)
class MailWarning:
    """The pause of the queue, if any, and the failed emails that staff have not yet dealt with."""

    paused_since: datetime | None
    reason: str | None
    waiting: int
    failed: int
    is_over_daily_limit: bool = False


def get_mail_warning(session: Session, act: Actor) -> MailWarning:
    """Return the data for the warning, in one indexed statement. The caller must check permissions."""
    return _load_mail_warning(session, resend.get_cutoff(act.at))


@db.cached_query
def _load_mail_warning(session: Session, cutoff: datetime) -> MailWarning:
    return MailWarning(*_select_warning(session, cutoff)[0])


@db.prepared_query
def _select_warning(cutoff: datetime) -> sa.Executable:
    last_tried = aliased(Message)
    is_paused = (
        last_tried.paused_since.is_not(None),
        # The cast keeps SQLite on the index of paused messages. By state, it would read the whole queue.
        sa.cast(last_tried.state, sa.Text) == MessageState.queued.value,
    )
    count = sa.select(sa.func.count()).select_from(Message)
    return sa.select(
        sa.select(last_tried.paused_since).where(*is_paused).limit(1).scalar_subquery().label("paused_since"),
        sa.select(last_tried.last_error).where(*is_paused).limit(1).scalar_subquery().label("reason"),
        count.where(Message.state == MessageState.queued).scalar_subquery().label("waiting"),
        count.where(resend.is_unhandled_failure(cutoff)).scalar_subquery().label("failed"),
        sa.exists()
        .where(Message.state == MessageState.queued, Message.last_error == OVER_DAILY_LIMIT)
        .label("is_over_daily_limit"),
    )


def retry_queue(session: Session, act: Actor) -> None:
    """Make a paused queue try the mail server now."""
    require_permission(act, Permission.messages_repeat)
    queue_status.resume_queue(session, act)
