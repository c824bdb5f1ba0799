"""What strangers and other programs sent, read so that nothing of it surprises anybody later. Pure.

Python's own readers raise a `RecursionError` for a text that opens a thousand brackets, an `OverflowError`
for a time that another zone puts before the year 1, and give back characters that no database keeps. Here
everything that cannot be used is a `ValueError` or None.
"""

from __future__ import annotations

import json
import re
from datetime import UTC, datetime
from typing import Any, Final

YEARS: Final = (1900, 2200)
"""Times of other years are slips; no column keeps them."""
_UNKEPT: Final = re.compile(r"[\ud800-\udfff]|(?<!\\)(?:\\\\)*\\u0000")
"""Half a surrogate pair, or NUL, which JSON writes with an odd number of backslashes."""


def json_of(text: str | bytes) -> Any:
    """The value of a JSON text (RFC 8259). Raises `ValueError`, also for what is nested too deep.

    So it does for NUL and for half a surrogate pair (§8.2), which JSON can write and UTF-8 cannot.
    """
    try:
        value = json.loads(text)
        if _UNKEPT.search(json.dumps(value, ensure_ascii=False)):
            raise ValueError("it holds characters that cannot be kept")
    except RecursionError:
        raise ValueError("it is nested too deep") from None
    return value


def instant_of(given: str | datetime) -> datetime | None:
    """The instant (UTC) of an ISO 8601 text or a time; None for none, without a zone, or out of `YEARS`."""
    try:
        at = datetime.fromisoformat(given) if isinstance(given, str) else given
    except ValueError:
        return None
    if at.tzinfo is None or not _is_kept(at):  # before the year 1 there is no time to convert to
        return None
    utc = at.astimezone(UTC)
    return utc if _is_kept(utc) else None


def _is_kept(at: datetime) -> bool:
    return YEARS[0] <= at.year <= YEARS[1]


def number_of(text: str) -> int:
    """A whole number that a form carries, as of a version or a row: 1 to 999,999,999; 0 for anything else."""
    return int(text) if re.fullmatch(r"[0-9]{1,9}", text) else 0
