"""When an invitation is reminded of, and what the association chose for reminders of votes. Pure."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg

DAYS: Final = (3, 7, 11)
"""Days after the sending on which a reminder goes out, unless the association chose others."""
SETTING: Final = "invitation_reminders"
MOST: Final = 5
LAST_DAY: Final = 13
"""An invitation is valid for 14 days; a reminder on the last of them leaves a day to answer."""

VOTE_DAYS: Final = (7, 3, 1)
"""Days before the deadline of a vote on which members that have not answered are reminded of it."""
VOTE_SETTING: Final = "vote_reminders"
VOTE_LAST_DAY: Final = 60
VOTE_MOST: Final = 5
"""How often one member is reminded of one vote at most, by the portal and by people together."""
VOTE_MOST_SETTING: Final = "vote_reminders_most"


def vote_schedule(settings: Mapping[str, Any]) -> tuple[int, ...]:
    """The days before a deadline that the association chose, falling; empty where it wants no reminders."""
    chosen = settings.get(VOTE_SETTING)
    if not isinstance(chosen, list):
        return VOTE_DAYS
    days = {day for day in chosen if isinstance(day, int) and 1 <= day <= VOTE_LAST_DAY}
    return tuple(sorted(days, reverse=True))


def vote_most(settings: Mapping[str, Any]) -> int:
    """How often one member is reminded of one vote at most; 0: never, not even by hand."""
    chosen = settings.get(VOTE_MOST_SETTING)
    return chosen if isinstance(chosen, int) and chosen >= 0 else VOTE_MOST


def schedule(settings: Mapping[str, Any]) -> tuple[int, ...]:
    """The days that the association chose, rising; empty where it wants no reminders."""
    chosen = settings.get(SETTING)
    if not isinstance(chosen, list):
        return DAYS
    return tuple(sorted({day for day in chosen if isinstance(day, int) and 1 <= day <= LAST_DAY}))


def read_days(text: str, last: int = LAST_DAY) -> tuple[tuple[int, ...], LazyMessage | None]:
    """Days as typed, like “3, 7, 11”, in digits of any width; and what is wrong with them, or None.

    *last* is the greatest there may be.
    """
    words = [word for word in re.split(r"[\s,、;]+", unicodedata.normalize("NFKC", text)) if word]
    wrong = [word for word in words if not re.fullmatch("[0-9]{1,2}", word) or not 1 <= int(word) <= last]
    if wrong or len(words) > MOST:
        return (), msg(
            "Give at most %(most)s days from 1 to %(last)s, like “3, 7, 11”; empty means no reminders.",
            most=MOST,
            last=last,
        )
    return tuple(sorted({int(word) for word in words})), None


def next_reminder(
    days: Sequence[int], *, sent_at: datetime, reminded_at: datetime | None, expires_at: datetime
) -> datetime | None:
    """When the next reminder is due; None where none is left before the invitation expires.

    Days that passed while the portal stood still are made up for once, not one by one.
    """
    since = reminded_at or sent_at
    times = (sent_at + timedelta(days=day) for day in sorted(days))
    return next((at for at in times if since < at < expires_at), None)
