"""Two people have edited the same text: what each changed, put together where it does not touch. Pure.

The editing text of one language is compared passage by passage (headings, paragraphs, demands) with the
version from which both began. Nothing that either wrote is left out: where both changed the same passage,
both versions stand in the result, one behind the other.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher
from typing import Final

from portal.drafting.text.diff import Change, diff
from portal.drafting.text.plain_text import passages
from portal.drafting.text.redline import Line

_NUMBER: Final = re.compile(r"\A\d{1,3}[.．]\s*")


@dataclass(frozen=True)
class Merged:
    """An editing text, and the passages that both changed as (theirs, yours): a person has to choose."""

    text: str
    touching: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True)
class _Edit:
    """Passages *start* to *end* of the old text become *new* ones; ``who`` 0: theirs, 1: yours."""

    start: int
    end: int
    who: int
    new: tuple[str, ...]


def merged(base: str, theirs: str, yours: str) -> Merged:
    """Both changes of *base* in one text, theirs first where they meet; demands are numbered anew."""
    if theirs in {base, yours}:
        return Merged(yours)
    if yours == base:
        return Merged(theirs)
    old = _passages(base)
    edits = sorted(
        [*_edits(old, _passages(theirs), 0), *_edits(old, _passages(yours), 1)],
        key=lambda one: (one.start, one.end, one.who),
    )
    result: list[str] = []
    touching: list[tuple[str, str]] = []
    at = 0
    for group in _groups(edits):
        start, end = group[0].start, max(one.end for one in group)
        result += old[at:start]
        at = end
        first, second = (_made(old, group, who, start, end) for who in (0, 1))
        if len({one.who for one in group}) == 1:
            result += _made(old, group, group[0].who, start, end)
        elif first == second:
            result += first
        else:
            result += first + second
            if end > start:
                touching.append(("\n\n".join(first), "\n\n".join(second)))
    return Merged(_written([*result, *old[at:]]), tuple(touching))


def changed(old: str, new: str) -> tuple[Line, ...]:
    """The passages of an editing text that are others in *new*, each with what was changed in it."""
    before = _passages(old)
    return tuple(
        Line("", "paragraph", Change.changed, diff(" ".join(before[one.start : one.end]), " ".join(one.new)))
        for one in _edits(before, _passages(new), 0)
    )


def _passages(text: str) -> list[str]:
    """With the same number before every demand: one that comes or goes changes those of all behind it."""
    return [_NUMBER.sub("1. ", one) for one in passages(text)]


def _written(found: Sequence[str]) -> str:
    number, result = 0, []
    for one in found:
        number += _NUMBER.match(one) is not None
        result.append(_NUMBER.sub(f"{number}. ", one))
    return "\n\n".join(result) + "\n"


def _edits(old: Sequence[str], new: Sequence[str], who: int) -> Iterator[_Edit]:
    """What was changed; passages that became as many others are changes each for itself."""
    for tag, start, end, first, last in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if tag == "equal":
            continue
        if end - start == last - first:
            for n in range(end - start):
                yield _Edit(start + n, start + n + 1, who, (new[first + n],))
        else:
            yield _Edit(start, end, who, tuple(new[first:last]))


def _groups(edits: Sequence[_Edit]) -> Iterator[list[_Edit]]:
    """Edits that touch are in one group: of the same passages, or insertions at the same place."""
    group: list[_Edit] = []
    end = -1
    for edit in edits:
        if group and (edit.start < end or (edit.end == end == group[0].start)):
            group.append(edit)
        else:
            if group:
                yield group
            group = [edit]
            end = -1
        end = max(end, edit.end)
    if group:
        yield group


def _made(old: Sequence[str], group: Sequence[_Edit], who: int, start: int, end: int) -> list[str]:
    """Passages *start* to *end* as one of the two has them."""
    result: list[str] = []
    for edit in group:
        if edit.who == who:
            result += [*old[start : edit.start], *edit.new]
            start = edit.end
    return result + list(old[start:end])
