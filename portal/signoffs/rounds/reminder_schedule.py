"""When a member is reminded of a vote that it has not answered. Pure."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final

APART: Final = timedelta(hours=12)
"""A reminder of the schedule that would come sooner after the last message about the vote is left out."""
BY_HAND: Final = timedelta(days=1)
"""Nobody reminds a member by hand sooner after its last reminder."""


def next_reminder(days: Iterable[int], *, deadline: datetime, last: datetime) -> datetime | None:
    """When the schedule reminds next; None where it does not any more before the deadline.

    *days* are days before the deadline. *last* is when the member last heard of the vote: its opening, a
    later deadline, a reminder. Days that passed while the portal stood still are made up for once, not one
    by one: once the late reminder is out, they lie before it.
    """
    times = (deadline - timedelta(days=day) for day in sorted(days, reverse=True))
    return next((at for at in times if at >= last + APART), None)


def is_due(days: Iterable[int], *, deadline: datetime, last: datetime, at: datetime) -> bool:
    """Whether the schedule reminds at this time."""
    due = next_reminder(days, deadline=deadline, last=last)
    return due is not None and due <= at < deadline
