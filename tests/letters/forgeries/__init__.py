"""What somebody might do to a letter: each kind of forgery is a small function that says what its maker hopes for.

A kind is given a genuine letter and gives the file that is shown to somebody, with the proof that is shown
along with it. Who can tell it is part of the kind (`Told`), and so are words of the reason that is then given.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from portal.letters.record.schema import Edition
from portal.letters.verification.verdict import StepName


class Told(StrEnum):
    """What it takes to tell a forgery."""

    file = "file"
    """The file and the association's certificate."""
    log = "log"
    """Also the proof from the log: the file itself is as the association's own would be."""
    register = "register"
    """Only the association's register."""


@dataclass(frozen=True)
class Sealed:
    """One edition of an issued letter: the file, what it was before the seal, and what it was made from."""

    pdf: bytes
    unsealed: bytes
    projection: Mapping[str, object]
    schedule: bytes


@dataclass(frozen=True)
class Letter:
    """An issued letter; *edition* is the one that a forger works on, *proof* that of its entry in the log."""

    name: str
    editions: Mapping[Edition, Sealed]
    edition: Edition
    proof: str

    @property
    def own(self) -> Sealed:
        return self.editions[self.edition]

    @property
    def other(self) -> Sealed:
        """The same letter's other edition."""
        return next(one for edition, one in self.editions.items() if edition is not self.edition)

    @property
    def pdf(self) -> bytes:
        return self.own.pdf


@dataclass(frozen=True)
class Shown:
    """What is shown: a file, its proof (None: the genuine letter's), and how the register has it, if at all."""

    pdf: bytes
    proof: str | None = None
    registered: str | None = None


Make = Callable[[Letter], "bytes | Shown | None"]
"""None: there is no such forgery of this letter."""


@dataclass(frozen=True)
class Kind:
    """One way to forge. *step* is the first that fails offline, *says* is part of its sentence."""

    name: str
    hope: str
    make: Make
    told: Told
    step: StepName | None
    says: str


KINDS: dict[str, Kind] = {}


def forgery(step: StepName | None, says: str = "", *, told: Told = Told.file) -> Callable[[Make], Make]:
    """Put a function among the kinds; its docstring is what the forger hopes for."""

    def add(make: Make) -> Make:
        name = make.__name__.replace("_", " ")
        assert name not in KINDS
        assert make.__doc__
        KINDS[name] = Kind(name, make.__doc__, make, told, step, says)
        return make

    return add
