"""``make identifiers``: measure which typos the check characters of identifiers detect.

Valid numbers are generated for each scheme. Every character is replaced by every other allowed one, and every
pair of different adjacent characters is swapped. A typo is detected if
`portal.works.fields.identifiers.check` rejects it. docs/identifiers.md has the results for 1,000 numbers per
scheme.
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import pairwise
from string import ascii_uppercase, digits
from typing import Final

from portal.works.fields.identifiers import BadIdentifier, Scheme, check

HEX: Final = digits + "ABCDEF"
LETTERS: Final = digits + ascii_uppercase
NUMBERS: Final = 1_000


@dataclass(frozen=True)
class Kind:
    """An identifier format: ``begin``, then characters from ``alphabet``.

    "?" in ``form`` marks a check character, which is one of ``checks``. ``sign`` is a prefix that is never
    mistyped.
    """

    name: str
    scheme: Scheme
    form: str
    alphabet: str = digits
    checks: str = digits
    begin: str = ""
    sign: str = ""


KINDS: Final = (
    Kind("ISBN-13", Scheme.isbn, "............?", begin="978"),
    Kind("ISBN-10", Scheme.isbn, ".........?", checks=digits + "X"),
    Kind("ISSN", Scheme.issn, ".......?", checks=digits + "X"),
    Kind("ISMN", Scheme.ismn, "............?", begin="9790"),
    Kind("GTIN-13 (EAN, JAN)", Scheme.gtin, "............?"),
    Kind("ISWC", Scheme.iswc, ".........?", sign="T"),
    Kind("ISNI", Scheme.isni, "...............?", checks=digits + "X"),
    Kind("ISAN", Scheme.isan, "................?", HEX, LETTERS),
    Kind("ISAN with version", Scheme.isan, "................?........?", HEX, LETTERS),
    Kind("EIDR", Scheme.eidr, "....................?", HEX, LETTERS),
    Kind("GRid", Scheme.grid, ".................?", LETTERS, LETTERS, begin="A1"),
)


@dataclass
class Count:
    """The number of typos tried and detected."""

    tried: int = 0
    caught: int = 0

    @property
    def share(self) -> str:
        """The detection rate as a percentage, truncated so that 100 means all."""
        return "100 %" if self.caught == self.tried else f"{self.caught * 10_000 // self.tried / 100:.2f} %"


@dataclass(frozen=True)
class Measured:
    """The detection results for one identifier format."""

    name: str
    changes: Count
    swaps: Count


def refused(kind: Kind, number: str) -> bool:
    """Return True if the portal rejects *number*."""
    try:
        check(kind.scheme, kind.sign + number)
    except BadIdentifier:
        return True
    return False


def valid(kind: Kind, how_many: int) -> list[str]:
    """Generate valid numbers deterministically, finding each check character by trial."""
    chance = random.Random(kind.name)
    return [_valid(kind, chance) for _ in range(how_many)]


def _valid(kind: Kind, chance: random.Random) -> str:
    number = kind.begin
    for place in kind.form[len(number) :]:
        if place == "?":
            number += next(char for char in kind.checks if not refused(kind, number + char))
        else:
            number += chance.choice(kind.alphabet)
    return number


def changed(kind: Kind, number: str) -> Iterator[str]:
    """Yield every variant of *number* with one wrong character."""
    for place, right in enumerate(number):
        for wrong in kind.checks if kind.form[place] == "?" else kind.alphabet:
            if wrong != right:
                yield number[:place] + wrong + number[place + 1 :]


def swapped(number: str) -> Iterator[str]:
    """Yield every variant of *number* with two different adjacent characters swapped."""
    for place, (left, right) in enumerate(pairwise(number)):
        if left != right:
            yield number[:place] + right + left + number[place + 2 :]


def measure(kind: Kind, how_many: int = NUMBERS) -> Measured:
    """Try every typo in *how_many* numbers."""
    result = Measured(kind.name, Count(), Count())
    for number in valid(kind, how_many):
        for count, typos in ((result.changes, changed(kind, number)), (result.swaps, swapped(number))):
            caught = [refused(kind, typo) for typo in typos]
            count.tried += len(caught)
            count.caught += sum(caught)
    return result


def table(found: Iterable[Measured]) -> list[str]:
    """Return the lines of the table in docs/identifiers.md."""
    return [
        "| number | wrong characters | caught | share | swapped neighbours | caught | share |",
        "|---|--:|--:|--:|--:|--:|--:|",
        *(
            f"| {result.name} | {result.changes.tried:,} | {result.changes.caught:,} | {result.changes.share} "
            f"| {result.swaps.tried:,} | {result.swaps.caught:,} | {result.swaps.share} |"
            for result in found
        ),
    ]


if __name__ == "__main__":
    print("\n".join(table(map(measure, KINDS))))
