"""How far an errand is, and how long it will still take. Pure.

An errand has steps of different weight (about how long each takes beside the others). What lies behind it
is a share of the whole; what lies before it takes, as far as can be known, as long in proportion.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from fractions import Fraction
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg, msg_plural

SOONEST: Final = timedelta(seconds=2)
"""Before this nothing is said: the rate of the first moments is that of opening files."""
LEAST: Final = Fraction(1, 50)
"""Of the whole; from less, nobody can tell."""
LONGEST: Final = timedelta(hours=24)
"""What would take longer is not told: the rate is that of a computer that does something else."""


def share(weights: Sequence[int], step: int, done: int, total: int | None) -> Fraction:
    """How much of the whole is done, 0 … 1: all steps before *step* (from 0), and its *done* of *total*.

    A step whose *total* is not known counts as not begun. Weights are positive whole numbers.
    """
    whole = sum(weights)
    if whole <= 0:
        return Fraction(0)
    step = min(max(step, 0), len(weights))
    behind = Fraction(sum(weights[:step]))
    if step < len(weights) and total:
        behind += weights[step] * Fraction(min(max(done, 0), total), total)
    return behind / whole


def time_left(done: Fraction, elapsed: timedelta) -> timedelta | None:
    """How long it still takes where *done* (0 … 1) took *elapsed*; None where that cannot be known."""
    if elapsed < SOONEST or done < LEAST:
        return None
    if done >= 1:
        return timedelta(0)
    left = elapsed * float((1 - done) / done)
    return left if left <= LONGEST else None


def words(left: timedelta | None) -> LazyMessage | None:
    """The time left for a person; None where nothing is known. Rounded up: nobody minds being early."""
    if left is None:
        return None
    minutes = -(-left // timedelta(minutes=1))
    if left < timedelta(minutes=1):
        return msg("less than a minute")
    if minutes < 90:
        return msg_plural("about %(n)s minute", "about %(n)s minutes", minutes)
    hours = -(-left // timedelta(hours=1))
    return msg_plural("about %(n)s hour", "about %(n)s hours", hours)
