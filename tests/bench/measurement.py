"""What a benchmark is made of: attempts taken in turn, and a row that sets them against a goal."""

import gc
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from statistics import median


@dataclass(frozen=True)
class Attempts:
    """What was measured each time, in *unit* (``s``, ``MB``, ``/s``, or a thing that is counted)."""

    values: Sequence[float]
    unit: str = "s"

    @property
    def middle(self) -> float:
        """The median."""
        return median(self.values)

    def __str__(self) -> str:
        scale, unit = (1000, "ms") if self.unit == "s" and self.middle < 1 else (1, self.unit)
        least, middle, most = (written(scale * pick(self.values)) for pick in (min, median, max))
        said = f"{middle}{'' if unit in {'×', '/s', ''} else ' '}{unit}"
        return said if least == most else f"{said} ({least} to {most})"


def written(number: float) -> str:
    """With three digits that mean something; a large number whole."""
    return f"{number:,.0f}" if number >= 100 else f"{number:.3g}"


@dataclass(frozen=True)
class Row:
    """One line of the table.

    With *theirs*, which is *against* measured in turn with *ours*, the *goal* bounds their ratio; without,
    it bounds *ours* in its unit. *limit* is the heading in docs/performance.md that says why it may be missed.
    A row without a goal is there to be known.
    """

    work: str
    ours: Attempts
    goal: float | None
    against: str = ""
    theirs: Attempts | None = None
    at_least: bool = False
    limit: str = ""

    @property
    def result(self) -> Attempts:
        """What the goal is about. Ratios are of neighbours in time, which met the machine in the same mood."""
        if self.theirs is None:
            return self.ours
        return Attempts([a / b for a, b in zip(self.ours.values, self.theirs.values, strict=True)], "×")

    @property
    def is_met(self) -> bool:
        """Whether the median is within the goal."""
        if self.goal is None:
            return True
        return self.result.middle >= self.goal if self.at_least else self.result.middle <= self.goal


def in_turn(*works: Callable[[], object], times: int, warm: bool = True) -> list[Attempts]:
    """Seconds on the wall that each of *works* takes, one after the other, so many *times* over.

    With *warm*, each is done once before that, unmeasured.
    """
    for work in works if warm else ():
        work()
    rounds = [[seconds(work) for work in works] for _ in range(times)]
    return [Attempts(taken) for taken in zip(*rounds, strict=True)]


def seconds(work: Callable[[], object]) -> float:
    """How long *work* takes; it does not pay for the garbage of what was before."""
    gc.collect()
    begun = time.perf_counter()
    work()
    return time.perf_counter() - begun
