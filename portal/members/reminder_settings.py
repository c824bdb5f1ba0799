"""The association's settings for reminders of votes, with their defaults."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

DEFAULT_VOTE_REMINDER_DAYS: Final = (7, 3, 1)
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
        return DEFAULT_VOTE_REMINDER_DAYS
    days = {day for day in chosen if isinstance(day, int) and 1 <= day <= VOTE_LAST_DAY}
    return tuple(sorted(days, reverse=True))


def get_max_vote_reminders(settings: Mapping[str, Any]) -> int:
    """Return the maximum reminders per member per vote. 0 also disables manual reminders."""
    chosen = settings.get(MAX_VOTE_REMINDERS_SETTING)
    return chosen if isinstance(chosen, int) and chosen >= 0 else DEFAULT_MAX_VOTE_REMINDERS
