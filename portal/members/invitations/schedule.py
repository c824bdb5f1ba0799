"""Reminder schedules for invitations and votes, read from the association's settings."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg

DEFAULT_REMINDER_DAYS: Final = (3, 7, 11)
"""Default days after an invitation is sent on which reminders go out."""
SETTING: Final = "invitation_reminders"
MAX_REMINDER_DAYS: Final = 5
LAST_DAY: Final = 13
"""Invitations are valid for 14 days, so the latest reminder leaves one day to answer."""

VOTE_DAYS: Final = (7, 3, 1)
"""Default days before a vote's deadline on which members that have not answered are reminded."""
VOTE_SETTING: Final = "vote_reminders"
VOTE_LAST_DAY: Final = 60
DEFAULT_MAX_VOTE_REMINDERS: Final = 5
"""Default maximum reminders per member per vote, automatic and manual combined."""
MAX_VOTE_REMINDERS_SETTING: Final = "vote_reminders_most"


def get_vote_reminder_days(settings: Mapping[str, Any]) -> tuple[int, ...]:
    """Return the reminder days before a vote's deadline, descending. Empty means no reminders."""
    chosen = settings.get(VOTE_SETTING)
    if not isinstance(chosen, list):
        return VOTE_DAYS
    days = {day for day in chosen if isinstance(day, int) and 1 <= day <= VOTE_LAST_DAY}
    return tuple(sorted(days, reverse=True))


def get_max_vote_reminders(settings: Mapping[str, Any]) -> int:
    """Return the maximum reminders per member per vote. 0 also disables manual reminders."""
    chosen = settings.get(MAX_VOTE_REMINDERS_SETTING)
    return chosen if isinstance(chosen, int) and chosen >= 0 else DEFAULT_MAX_VOTE_REMINDERS


def get_invitation_reminder_days(settings: Mapping[str, Any]) -> tuple[int, ...]:
    """Return the invitation reminder days, ascending. Empty means no reminders."""
    chosen = settings.get(SETTING)
    if not isinstance(chosen, list):
        return DEFAULT_REMINDER_DAYS
    return tuple(sorted({day for day in chosen if isinstance(day, int) and 1 <= day <= LAST_DAY}))


def parse_reminder_days(text: str, last: int = LAST_DAY) -> tuple[tuple[int, ...], LazyMessage | None]:
    """Parse a list of days such as "3, 7, 11" and return the days and an error message or None.

    Full-width digits are accepted. *last* is the highest day allowed.
    """
    words = [word for word in re.split(r"[\s,、;]+", unicodedata.normalize("NFKC", text)) if word]
    invalid = [word for word in words if not re.fullmatch("[0-9]{1,2}", word) or not 1 <= int(word) <= last]
    if invalid or len(words) > MAX_REMINDER_DAYS:
        return (), msg(
            "Give at most %(most)s days from 1 to %(last)s, like “3, 7, 11”; empty means no reminders.",
            most=MAX_REMINDER_DAYS,
            last=last,
        )
    return tuple(sorted({int(word) for word in words})), None


def next_reminder(
    days: Sequence[int], *, sent_at: datetime, reminded_at: datetime | None, expires_at: datetime
) -> datetime | None:
    """Return when the next reminder is due, or None if none remains before the invitation expires.

    Reminders that were missed during downtime are coalesced into one.
    """
    since = reminded_at or sent_at
    times = (sent_at + timedelta(days=day) for day in sorted(days))
    return next((at for at in times if since < at < expires_at), None)
