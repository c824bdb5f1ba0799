"""The foot of a page: the notes whose marks stand on it; what has no room goes on overleaf."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, Generic, Protocol, TypeVar

APART: Final = 12.0
"""Points between the text and the first note, with a rule in them."""
_LEAST_TEXT: Final = 80.0
"""Points of a page that notes which go on from an earlier one leave to its text."""


class Note(Protocol):
    """A measured note. Lengths in points."""

    leading: float
    after: float

    @property
    def count(self) -> int:
        """How many lines it has."""


Kind = TypeVar("Kind", bound=Note)


class Foot(Generic[Kind]):
    """The notes of the page that is being filled; `height` is what they take of it."""

    def __init__(self, page: float) -> None:
        """`page` is the height of the type area."""
        self._most = page - _LEAST_TEXT
        self._begin()

    def _begin(self) -> None:
        self.height = 0.0
        self._set: list[tuple[Kind, int, int, float]] = []
        self._over: list[tuple[Kind, int]] = []

    def needed(self, notes: Sequence[Kind]) -> float:
        """What these notes would add to the height."""
        if not notes:
            return 0.0
        return sum(one.count * one.leading + one.after for one in notes) + (0.0 if self.height else APART)

    def take(self, notes: Sequence[Kind], room: float) -> None:
        """Sets the notes into what the page has left; what does not fit stands on the next pages."""
        had = self.height
        for note in notes:
            self._put(note, 0, room - (self.height - had))

    def emptied(self) -> list[tuple[Kind, int, int, float]]:
        """(note, first line, end, height) from the top down, once; then the next page's foot begins."""
        done, over = self._set, self._over
        self._begin()
        for note, start in over:
            self._put(note, start, self._most - self.height)
        return done

    def _put(self, note: Kind, start: int, room: float) -> None:
        apart = 0.0 if self.height else APART
        fitting = 0 if self._over else max(0, int((room - apart) / note.leading))
        end = min(note.count, start + fitting)
        if end > start:
            height = (end - start) * note.leading + (note.after if end == note.count else 0.0)
            self._set.append((note, start, end, height))
            self.height += apart + height
        if end < note.count:
            self._over.append((note, end))
