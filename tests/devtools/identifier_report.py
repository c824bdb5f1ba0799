"""``make identifiers``: which slips of the keyboard the check characters of identifiers catch.

Of each scheme valid numbers are made; in each, every character is replaced by every other that may stand
there, and every two unlike neighbours are swapped. Caught is what `portal.works.fields.identifiers.check` refuses.
`docs/identifiers.md` has the table of 1,000 numbers a scheme.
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
    """How a number is made: ``begin``, then characters of ``alphabet``; "?" in ``form`` is a check character.

    ``checks`` are the check characters there are; ``sign`` stands before each number and is never mistyped.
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
    """Of how many slips how many were caught."""

    tried: int = 0
    caught: int = 0

    @property
    def share(self) -> str:
        """In per cent, cut and not rounded: 100 is said only of all."""
        return "100 %" if self.caught == self.tried else f"{self.caught * 10_000 // self.tried / 100:.2f} %"


@dataclass(frozen=True)
class Measured:
    """What the check of a kind of number catches."""

    name: str
    changes: Count
    swaps: Count


def refused(kind: Kind, number: str) -> bool:
    """Whether the portal says that this is no number of the scheme."""
    try:
        check(kind.scheme, kind.sign + number)
    except BadIdentifier:
        return True
    return False


def valid(kind: Kind, how_many: int) -> list[str]:
    """Numbers of the kind, always the same; the check characters are those that are not refused."""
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
    """The number with one wrong character, in every way."""
    for place, right in enumerate(number):
        for wrong in kind.checks if kind.form[place] == "?" else kind.alphabet:
            if wrong != right:
                yield number[:place] + wrong + number[place + 1 :]


def swapped(number: str) -> Iterator[str]:
    """The number with two unlike neighbours in each other's place, in every way."""
    for place, (one, two) in enumerate(pairwise(number)):
        if one != two:
            yield number[:place] + two + one + number[place + 2 :]


def measure(kind: Kind, how_many: int = NUMBERS) -> Measured:
    """Every slip in *how_many* numbers."""
    found = Measured(kind.name, Count(), Count())
    for number in valid(kind, how_many):
        for count, slips in ((found.changes, changed(kind, number)), (found.swaps, swapped(number))):
            caught = [refused(kind, slip) for slip in slips]
            count.tried += len(caught)
            count.caught += sum(caught)
    return found


def table(found: Iterable[Measured]) -> list[str]:
    """The table of `docs/identifiers.md`, a text a line."""
    return [
        "| number | wrong characters | caught | share | swapped neighbours | caught | share |",
        "|---|--:|--:|--:|--:|--:|--:|",
        *(
            f"| {one.name} | {one.changes.tried:,} | {one.changes.caught:,} | {one.changes.share} "
            f"| {one.swaps.tried:,} | {one.swaps.caught:,} | {one.swaps.share} |"
            for one in found
        ),
    ]


if __name__ == "__main__":
    print("\n".join(table(map(measure, KINDS))))
