"""The briefs that ship with the portal, due in time whenever they are read.

In the files the demands have fixed deadlines, and the letters in ``docs/examples`` are drawn from them as
they are. Whoever begins a letter with an example needs later ones: no vote opens on a demand that was due
last year.
"""

from __future__ import annotations

import re
import tomllib
from datetime import date, timedelta
from typing import Final

from portal.core.paths import PACKAGE_DIR
from portal.drafting.readiness.consistency_checks import country_of, is_working_day

FOLDER: Final = PACKAGE_DIR / "rehearsal" / "example"
LEAST: Final = timedelta(weeks=6)
"""Until the first demand is due: time to read, to vote, to countersign, and for the addressee to answer."""

_DEADLINE: Final = re.compile(r"^(deadline = )(\d{4}-\d\d-\d\d)$", re.MULTILINE)


def example(name: str, on: date) -> str:
    """The file *name* of `FOLDER` as TOML text, for a letter that is begun *on* this day.

    Where its first demand would be due in less than `LEAST`, all deadlines move by the same number of weeks,
    and on from there to a day on which the addressee works.
    """
    text = (FOLDER / name).read_text(encoding="utf-8")
    due = [date.fromisoformat(found) for _, found in _DEADLINE.findall(text)]
    if not due or min(due) >= on + LEAST:
        return text
    weeks = -((min(due) - on - LEAST) // timedelta(weeks=1))
    country = country_of(tomllib.loads(text)["addressee"].get("address", {}))

    def moved(found: re.Match[str]) -> str:
        day = date.fromisoformat(found[2]) + timedelta(weeks=weeks)
        while not is_working_day(day, country):
            day += timedelta(days=1)
        return f"{found[1]}{day.isoformat()}"

    return _DEADLINE.sub(moved, text)
