"""A catalogue of forgeries. Each is a small function whose docstring states what the forger hopes for.

It takes a genuine letter and returns the forged file, optionally with a proof. Its decorator declares what is
needed to detect it (`DetectedBy`) and part of the expected error message.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from portal.letters.record.schema import EditionKind
from portal.letters.verification.verdict import StepName


class DetectedBy(StrEnum):
    """The evidence needed to detect a forgery."""

    file = "file"
    """The file and the association's certificate."""
    log = "log"
    """The log proof as well, because the file itself looks genuine."""
    register = "register"
    """Only the association's register."""


@dataclass(frozen=True)
class SealedEdition:
    """One edition of an issued letter: the sealed and unsealed PDFs, and the data it was rendered from."""

    pdf: bytes
    unsealed: bytes
    projection: Mapping[str, object]
    schedule: bytes


@dataclass(frozen=True)
class GenuineLetter:
    """An issued letter. *edition* is the one to forge, and *proof* is the proof of its log entry."""

    name: str
    editions: Mapping[EditionKind, SealedEdition]
    edition: EditionKind
    proof: str

    @property
    def own(self) -> SealedEdition:
        return self.editions[self.edition]

    @property
    def other(self) -> SealedEdition:
        """The same letter's other edition."""
        return next(sealed for edition, sealed in self.editions.items() if edition is not self.edition)

    @property
    def pdf(self) -> bytes:
        return self.own.pdf


@dataclass(frozen=True)
class ForgedFile:
    """A forged file, its proof (None for the genuine letter's) and its state in the register, if any."""

    pdf: bytes
    proof: str | None = None
    registered: str | None = None


ForgeryFunction = Callable[[GenuineLetter], "bytes | ForgedFile | None"]
"""A forgery function. It returns None if the forgery does not apply to the letter."""


@dataclass(frozen=True)
class ForgeryKind:
    """A kind of forgery. *step* is the first step that fails offline, and *message* is part of its error."""

    name: str
    hope: str
    make: ForgeryFunction
    detected_by: DetectedBy
    step: StepName | None
    message: str


KINDS: dict[str, ForgeryKind] = {}


def forgery(
    step: StepName | None, message: str = "", *, detected_by: DetectedBy = DetectedBy.file
) -> Callable[[ForgeryFunction], ForgeryFunction]:
    """Register a forgery function. Its docstring must state what the forger hopes for."""

    def add(make: ForgeryFunction) -> ForgeryFunction:
        name = make.__name__.replace("_", " ")
        assert name not in KINDS
        assert make.__doc__
        KINDS[name] = ForgeryKind(name, make.__doc__, make, detected_by, step, message)
        return make

    return add
