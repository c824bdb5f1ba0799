"""Three-way merge of two edits to the same passage, word by word. No I/O."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import groupby
from typing import Final

from portal.drafting.text.diff import DiffKind, diff_text, rebuild_new_text, rebuild_old_text

_SENTENCE_ENDS: Final = tuple(".!?。！？")


@dataclass(frozen=True)
class _Edit:
    """A replacement of the base's characters ``start`` to ``end``."""

    start: int
    end: int
    text: str


def merge_words(base: str, current: str, wanted: str) -> tuple[str, bool]:
    """Apply the edits from *base* to *wanted* to *current*. Return the result, and whether all of them fit.

    Every edit from *base* to *current* is kept. A wanted edit that conflicts with one is left out.
    """
    made = list(_iter_edits(base, current))
    pending = [edit for edit in _iter_edits(base, wanted) if edit not in made]
    fitting = [edit for edit in pending if not any(_conflicts(edit, other) for other in made)]
    result, position = "", 0
    for edit in sorted([*made, *fitting], key=lambda edit: (edit.start, edit.end)):
        result += base[position : edit.start] + edit.text
        position = edit.end
    return result + base[position:], fitting == pending


def _iter_edits(old: str, new: str) -> Iterator[_Edit]:
    end = 0
    for is_same, group in groupby(diff_text(old, new), lambda piece: piece.change is DiffKind.same):
        pieces = list(group)
        removed, added = rebuild_old_text(pieces), rebuild_new_text(pieces)
        start, end = end, end + len(removed)
        if not (removed and added) and (removed or added).startswith(" ") and old.startswith(" ", end):
            # A word can take the space before it or after it. Choosing one makes equal edits compare equal.
            yield _Edit(start + 1, end + 1, added and f"{added[1:]} ")
        elif not is_same:
            yield _Edit(start, end, added)


def _conflicts(first: _Edit, second: _Edit) -> bool:
    """Return True if two edits overlap, or insert anything but different sentences at one position."""
    if first.start == first.end == second.start == second.end:
        shorter, longer = sorted((first.text.strip(), second.text.strip()), key=len)
        return shorter in longer or not (shorter.endswith(_SENTENCE_ENDS) and longer.endswith(_SENTENCE_ENDS))
    return first.start < second.end and second.start < first.end
