"""A round whose emails fail."""

from datetime import UTC, datetime

import sqlalchemy as sa

from portal import db
from portal.notifications.models import Message, MessageState


def execute(statement):
    with db.transaction() as session:
        session.execute(statement)


def fail(*templates, error="550 5.4.5 Daily user sending limit exceeded", **values):
    """Fail the queued emails of these templates, and deliver the others."""
    queued = sa.update(Message).where(Message.state == MessageState.queued).values(secret=None)
    values = {"state": MessageState.failed, "last_error": error, "next_at": datetime.now(UTC), **values}
    execute(queued.where(Message.template.in_(templates)).values(**values))
    execute(queued.values(state=MessageState.sent))
