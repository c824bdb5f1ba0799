"""Three-way merge of concurrent edits to a working copy.

Both versions of one language are compared with their common base, passage by passage. Nothing that either
editor wrote is lost: if both changed the same passage, the result contains both versions.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher
from itertools import count
from typing import Final

from portal.drafting.text.diff import DiffKind, diff_text
from portal.drafting.text.document import Block, BlockKind
from portal.drafting.text.plain_text import SourceParser
from portal.drafting.text.redline import RedlineRow
from portal.drafting.text.word_merge import merge_words

_NUMBER: Final = re.compile(r"\A\d{1,3}[.．]\s*")
_DEMAND: Final = "0. "
"""Replaces a demand's number during the merge, so that renumbering does not count as a change."""


@dataclass(frozen=True)
class MergeResult:
    """The merged source and its conflicts. ``touching`` holds (theirs, yours) pairs for a user to resolve."""

    text: str
    touching: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True)
class _Edit:
    """A replacement of base passages ``start`` to ``end``. ``side`` is 0 for theirs and 1 for yours."""

    start: int
    end: int
    side: int
    new: tuple[str, ...]


def merge_texts(base: str, theirs: str, yours: str, *, by_word: bool = False) -> MergeResult:
    """Merge two edits of *base* and renumber the demands. In a conflict, *theirs* comes first.

    Two insertions at the same position are both kept and are not reported as a conflict. With *by_word*,
    edits to one passage conflict only if they change the same words, and its two versions differ only there.
    """
    if theirs in {base, yours}:
        return MergeResult(yours)
    if yours == base:
        return MergeResult(theirs)
    old = _split_normalized(base)
    edits = sorted(
        [*_find_edits(old, _split_normalized(theirs), 0), *_find_edits(old, _split_normalized(yours), 1)],
        key=lambda edit: (edit.start, edit.end, edit.side),
    )
    result: list[str] = []
    conflicts: list[tuple[str, str]] = []
    position = 0
    for group in _group_overlapping(edits):
        start, end = group[0].start, max(edit.end for edit in group)
        result += old[position:start]
        position = end
        their_side, your_side = (_apply_side(old, group, side, start, end) for side in (0, 1))
        if len({edit.side for edit in group}) == 1:
            result += _apply_side(old, group, group[0].side, start, end)
            continue
        if by_word and end > start and their_side and your_side:
            their_side, your_side = _share_edits(*map("".join, (old[start:end], their_side, your_side)))
        if their_side == your_side:
            result += their_side
        else:
            result += their_side + your_side
            if end > start:
                conflicts.append((_describe(their_side), _describe(your_side)))
    return MergeResult(_join_renumbered([*result, *old[position:]]), tuple(conflicts))


def _share_edits(base: str, theirs: str, yours: str) -> tuple[list[str], list[str]]:
    """Return each side with those of the other's edits that fit. Without a conflict, they are equal."""
    merged, fits = merge_words(base, theirs, yours)
    return [merged], [merged if fits else merge_words(base, yours, theirs)[0]]


def list_changed_passages(old: str, new: str) -> tuple[RedlineRow, ...]:
    """Return a redline row for each edit between two sources in the editing format."""
    before = _split_normalized(old)
    return tuple(
        RedlineRow(
            "",
            "paragraph",
            DiffKind.changed,
            diff_text(_describe(before[edit.start : edit.end], " "), _describe(edit.new, " ")),
        )
        for edit in _find_edits(before, _split_normalized(new), 0)
    )


def _split_normalized(text: str) -> list[str]:
    """Split into passages, each preceded by its line breaks and indent."""
    passages = []
    for chunk, entry in SourceParser(text).chunks:
        is_demand = isinstance(entry, Block) and entry.kind is BlockKind.demand
        is_tight = not chunk.first and (chunk.indent or chunk.text.startswith("|"))
        passage = _NUMBER.sub(_DEMAND, chunk.text) if is_demand else chunk.text
        passages.append(("\n" if is_tight else "\n\n") + " " * chunk.indent + passage)
    return passages


def _join_renumbered(parts: Sequence[str]) -> str:
    numbers = count(1)
    return (
        re.sub(
            rf"(?m)^( *){re.escape(_DEMAND)}", lambda m: f"{m[1]}{next(numbers)}. ", "".join(parts)
        ).strip()
        + "\n"
    )


def _describe(parts: Sequence[str], separator: str = "\n\n") -> str:
    return separator.join(part.strip().removeprefix(_DEMAND) for part in parts)


def _find_edits(old: Sequence[str], new: Sequence[str], side: int) -> Iterator[_Edit]:
    """Yield the edits from *old* to *new*. Replacing n passages with n others gives n separate edits."""
    for tag, start, end, new_start, new_end in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if tag == "equal":
            continue
        if end - start == new_end - new_start:
            for n in range(end - start):
                yield _Edit(start + n, start + n + 1, side, (new[new_start + n],))
        else:
            yield _Edit(start, end, side, tuple(new[new_start:new_end]))


def _group_overlapping(edits: Sequence[_Edit]) -> list[list[_Edit]]:
    """Group edits that overlap or that insert at the same position."""
    groups: list[list[_Edit]] = []
    end = -1
    for edit in edits:
        if groups and (edit.start < end or edit.end == end == groups[-1][0].start):
            groups[-1].append(edit)
        else:
            groups.append([edit])
        end = max(end, edit.end)
    return groups


def _apply_side(old: Sequence[str], group: Sequence[_Edit], side: int, start: int, end: int) -> list[str]:
    """Return passages *start* to *end* with only the edits of *side* applied."""
    result: list[str] = []
    for edit in group:
        if edit.side == side:
            result += [*old[start : edit.start], *edit.new]
            start = edit.end
    return result + list(old[start:end])
