"""``make identifiers``: measure which typos the check characters of identifiers detect.

Valid numbers are generated for each scheme. Every character is replaced by every other allowed one, and every
pair of different adjacent characters is swapped. A typo is detected if
`portal.works.fields.identifiers.parse_identifier` rejects it. docs/reference/identifiers.md has the
results for 1,000 numbers per scheme.

ISBN-13, ISMN and GTIN miss transposed digits that differ by 5, such as 16 and 61. ISWC misses that only in
its last two digits, but also misses an error of 5 in position 2, 4, 6 or 8 and an even error in position 5.
ISAN, EIDR and GRid miss one in 36 transpositions of characters that are consecutive in the cycle 0–9, A–Z.
"""

import random
from collections.abc import Iterable, Iterator
from dataclasses import KW_ONLY, dataclass
from itertools import pairwise
from string import ascii_uppercase, digits
from typing import Final

from portal.works.fields.identifiers import IdentifierScheme, InvalidIdentifierError, parse_identifier

HEX: Final = digits + "ABCDEF"
LETTERS: Final = digits + ascii_uppercase
NUMBERS: Final = 1_000


@dataclass(frozen=True)
class IdentifierFormat:
    """An identifier format: ``begin``, then characters from ``alphabet``.

    "?" in ``form`` marks a check character, which is one of ``checks``. ``sign`` is a prefix that is never
    mistyped.
    """

    name: str
    scheme: IdentifierScheme
    form: str
    _: KW_ONLY
    alphabet: str = digits
    checks: str = digits
    begin: str = ""
    sign: str = ""


KINDS: Final = (
    IdentifierFormat("ISBN-13", IdentifierScheme.isbn, "............?", begin="978"),
    IdentifierFormat("ISBN-10", IdentifierScheme.isbn, ".........?", checks=digits + "X"),
    IdentifierFormat("ISSN", IdentifierScheme.issn, ".......?", checks=digits + "X"),
    IdentifierFormat("ISMN", IdentifierScheme.ismn, "............?", begin="9790"),
    IdentifierFormat("GTIN-13 (EAN, JAN)", IdentifierScheme.gtin, "............?"),
    IdentifierFormat("ISWC", IdentifierScheme.iswc, ".........?", sign="T"),
    IdentifierFormat("ISNI", IdentifierScheme.isni, "...............?", checks=digits + "X"),
    IdentifierFormat("ISAN", IdentifierScheme.isan, "................?", alphabet=HEX, checks=LETTERS),
    IdentifierFormat(
        "ISAN with version", IdentifierScheme.isan, "................?........?", alphabet=HEX, checks=LETTERS
    ),
    IdentifierFormat("EIDR", IdentifierScheme.eidr, "....................?", alphabet=HEX, checks=LETTERS),
    IdentifierFormat(
        "GRid", IdentifierScheme.grid, ".................?", alphabet=LETTERS, checks=LETTERS, begin="A1"
    ),
)


@dataclass
class TypoCount:
    """The number of typos tried and detected."""

    tried: int = 0
    caught: int = 0

    @property
    def share(self) -> str:
        """The detection rate as a percentage, truncated so that 100 means all."""
        return "100 %" if self.caught == self.tried else f"{self.caught * 10_000 // self.tried / 100:.2f} %"


@dataclass(frozen=True)
class DetectionResult:
    """The detection results for one identifier format."""

    name: str
    changes: TypoCount
    swaps: TypoCount


def is_rejected(kind: IdentifierFormat, number: str) -> bool:
    """Return True if the portal rejects *number*."""
    try:
        parse_identifier(kind.scheme, kind.sign + number)
    except InvalidIdentifierError:
        return True
    return False


def generate_valid_numbers(kind: IdentifierFormat, how_many: int) -> list[str]:
    """Generate valid numbers deterministically, finding each check character by trial."""
    generator = random.Random(kind.name)
    return [_generate_valid_number(kind, generator) for _ in range(how_many)]


def _generate_valid_number(kind: IdentifierFormat, generator: random.Random) -> str:
    number = kind.begin
    for position in kind.form[len(number) :]:
        if position == "?":
            number += next(char for char in kind.checks if not is_rejected(kind, number + char))
        else:
            number += generator.choice(kind.alphabet)
    return number


def generate_substitutions(kind: IdentifierFormat, number: str) -> Iterator[str]:
    """Yield every variant of *number* with one wrong character."""
    for position, right in enumerate(number):
        for wrong in kind.checks if kind.form[position] == "?" else kind.alphabet:
            if wrong != right:
                yield number[:position] + wrong + number[position + 1 :]


def generate_transpositions(number: str) -> Iterator[str]:
    """Yield every variant of *number* with two different adjacent characters swapped."""
    for position, (left, right) in enumerate(pairwise(number)):
        if left != right:
            yield number[:position] + right + left + number[position + 2 :]


def measure(kind: IdentifierFormat, how_many: int = NUMBERS) -> DetectionResult:
    """Try every typo in *how_many* numbers."""
    result = DetectionResult(kind.name, TypoCount(), TypoCount())
    for number in generate_valid_numbers(kind, how_many):
        for count, typos in (
            (result.changes, generate_substitutions(kind, number)),
            (result.swaps, generate_transpositions(number)),
        ):
            caught = [is_rejected(kind, typo) for typo in typos]
            count.tried += len(caught)
            count.caught += sum(caught)
    return result


def table(results: Iterable[DetectionResult]) -> list[str]:
    """Return the lines of the table in docs/reference/identifiers.md."""
    return [
        "| Identifier | Substitutions caught | Transpositions caught |",
        "|---|--:|--:|",
        *(f"| {result.name} | {result.changes.share} | {result.swaps.share} |" for result in results),
    ]


if __name__ == "__main__":
    print("\n".join(table(map(measure, KINDS))))
