"""Schedule reminders for members that have not answered.

The days are a setting of the association; `portal.members.reminder_settings` has the defaults.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

MIN_SCHEDULED_INTERVAL: Final = timedelta(hours=12)
"""A scheduled reminder is skipped if it would follow the last message about the round by less than this."""
MIN_MANUAL_INTERVAL: Final = timedelta(days=1)
"""The minimum time between a member's last reminder and a manual one."""


def compute_next_reminder(days: Iterable[int], *, deadline: datetime, last: datetime) -> datetime | None:
    """Return the time of the next scheduled reminder, or None if none is left before the deadline.

    *days* lists days before the deadline. *last* is when the member was last notified: at opening, on an
    extension or by a reminder. Reminders missed during downtime are coalesced into one, because sending it
    moves *last* past them all.
    """
    times = (deadline - timedelta(days=day) for day in sorted(days, reverse=True))
    return next((at for at in times if at >= last + MIN_SCHEDULED_INTERVAL), None)


def is_reminder_due(days: Iterable[int], *, deadline: datetime, last: datetime, at: datetime) -> bool:
    """Return True if a scheduled reminder is due at time *at*."""
    due = compute_next_reminder(days, deadline=deadline, last=last)
    return due is not None and due <= at < deadline
