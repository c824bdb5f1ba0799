"""Check that a letter's demands are not due before its date. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import date
from typing import Any, Final

from portal.core.i18n.dates import lazy_date
from portal.core.i18n.messages import msg
from portal.letters.preflight.findings import Finding

OVERDUE: Final = "overdue"
"""The code of the only blocking finding that the issuer may accept."""


def check_deadlines(full: Mapping[str, Any], opened_on: date) -> Iterator[Finding]:
    """Report each deadline before the record's date. A supplement's text cannot change, so it is exempt.

    A deadline that passed after the vote opened blocks, because nobody has agreed to send it overdue. An
    earlier one only warns: staff were told when they opened the vote, and members signed it as it is.
    """
    if "supplements" in full:
        return
    blocks = (block for parts in full["sections"].values() for part in parts for block in part["blocks"])
    for due in sorted({block["deadline"] for block in blocks if block.get("deadline")}):
        if due < full["date"]:
            day = date.fromisoformat(due)
            message = msg(
                "One of the letter’s demands has a deadline (%(day)s) before the date of the letter. "
                "Change the deadline and send the letter for signature again, or issue it anyway.",
                day=lazy_date(day),
            )
            yield Finding(OVERDUE, message, day >= opened_on, "text")
