"""Which paragraph of a Word file is which passage of the letter, and what was changed without a trace. Pure.

Bookmarks say it where they are sound; else the words do (`portal.drafting.text.alignment`). What stands in the
file before its tracked changes is compared with the revision: where they differ, somebody changed the text
with tracking switched off, and the difference is put into the stream as if it had been tracked.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from rapidfuzz.distance import Indel

from portal.drafting.docx.char_stream import ChangeAuthor, ChangeState, TrackedChar
from portal.drafting.docx.structure import Passage, PassageKind
from portal.drafting.text.alignment import ALIKE, Place, continued
from portal.drafting.text.document import Block, BlockKind, Section
from portal.drafting.text.redline import tokens

_MOST_PAIRS: Final = 100_000
"""Paragraphs held against passages: a file with more has another text, and nobody waits to hear it."""
_STATES_BEFORE: Final = (ChangeState.same, ChangeState.gone)


def placed(
    stream: Sequence[TrackedChar],
    some: Sequence[Passage],
    names: Mapping[tuple[str, Place], str],
    untracked: ChangeAuthor,
) -> list[TrackedChar]:
    """The stream with every character of the letter tied to its passage, *untracked* changes put in."""
    paragraphs = _before(stream)
    texts = [_text(one) for one in paragraphs]
    matched = _in_order(_matched(paragraphs, texts, some, names))
    found: list[TrackedChar] = []
    for number, paragraph in enumerate(paragraphs):
        if number in matched:
            found += _tied(paragraph, texts[number], some[matched[number]], untracked)
        else:
            found += _strange(paragraph, untracked)
    return found


def _before(stream: Sequence[TrackedChar]) -> list[list[TrackedChar]]:
    """The paragraphs as they were before the tracked changes."""
    found: list[list[TrackedChar]] = [[]]
    for atom in stream:
        found[-1].append(atom)
        if atom.ends is not None and atom.state is not ChangeState.added:
            found.append([])
    return [one for one in found if one]


def _text(paragraph: Sequence[TrackedChar]) -> str:
    return "".join(one.text for one in paragraph if one.ends is None and one.state in _STATES_BEFORE)


def _matched(
    paragraphs: Sequence[Sequence[TrackedChar]],
    texts: Sequence[str],
    some: Sequence[Passage],
    names: Mapping[tuple[str, Place], str],
) -> dict[int, int]:
    """Which paragraph is which passage, by their numbers."""
    found: dict[int, int] = {}
    left = dict(enumerate(some))

    def take(paragraph: int, passage: int) -> None:
        if paragraph not in found and passage in left:
            found[paragraph] = passage
            del left[passage]

    numbers = {names[one.language, one.place]: number for number, one in enumerate(some)}
    for number, paragraph in enumerate(paragraphs):
        for name in (name for atom in paragraph if atom.ends for name in atom.ends.names if name in numbers):
            there = some[numbers[name]]
            if texts[number] and (
                there.kind is PassageKind.guide
                or Indel.normalized_similarity(texts[number], there.text) >= ALIKE
            ):
                take(number, numbers[name])
    equal: dict[str, list[int]] = defaultdict(list)
    for passage, one in left.items():
        equal[one.text].append(passage)
    for number, text in enumerate(texts):
        if number not in found and equal.get(text):
            take(number, equal[text].pop(0))
    for number, passage in _alike(texts, some, found, left):
        take(number, passage)
    return found


def _alike(
    texts: Sequence[str], some: Sequence[Passage], found: Mapping[int, int], left: Mapping[int, Passage]
) -> Iterator[tuple[int, int]]:
    """Paragraphs whose words, not whose bookmarks, say which passages they are."""

    def section(one: Passage) -> str:
        return f"{one.language}/{one.place[0]}"

    old: dict[str, list[Block]] = defaultdict(list)
    for number, one in left.items():
        old[section(one)].append(Block(str(number), BlockKind.paragraph, one.text))
    new: dict[str, list[Block]] = defaultdict(list)
    here = section(some[0])
    for number, text in enumerate(texts):
        if number in found:
            here = section(some[found[number]])
        elif text.strip():
            new[here].append(Block(str(number), BlockKind.paragraph, text))
    if len(left) * (len(texts) - len(found)) > _MOST_PAIRS:
        return
    for (_, number_), (_, passage) in continued(_sections(old), _sections(new)).items():
        yield int(number_), int(passage)


def _sections(blocks: Mapping[str, Sequence[Block]]) -> list[Section]:
    return [Section(name, "", tuple(some)) for name, some in blocks.items()]


def _in_order(matched: Mapping[int, int]) -> dict[int, int]:
    """The most of *matched* that keep the letter's order; the others were moved."""
    ends: list[int] = []
    chains: list[tuple[tuple[int, int], int | None]] = []
    at: list[int] = []
    for paragraph, passage in sorted(matched.items()):
        place = bisect_left(ends, passage)
        chains.append(((paragraph, passage), at[place - 1] if place else None))
        ends[place : place + 1] = [passage]
        at[place : place + 1] = [len(chains) - 1]
    found: dict[int, int] = {}
    link: int | None = at[-1] if at else None
    while link is not None:
        (paragraph, passage), link = chains[link]
        found[paragraph] = passage
    return found


def _strange(paragraph: Sequence[TrackedChar], untracked: ChangeAuthor) -> Iterator[TrackedChar]:
    """A paragraph that the revision does not have, and that no tracked change put in."""
    for atom in paragraph:
        if atom.state is ChangeState.same:
            atom.state, atom.by = ChangeState.added, untracked
            yield atom
        elif atom.state is ChangeState.added or atom.ends is not None:
            yield atom


def _tied(
    paragraph: Sequence[TrackedChar], text: str, passage: Passage, untracked: ChangeAuthor
) -> Iterator[TrackedChar]:
    """The paragraph's characters tied to those of *passage*, with what differs from it."""
    if passage.kind is PassageKind.guide:  # which may have said something else when the file was written
        for atom in paragraph:
            atom.passage = passage if atom.state is ChangeState.same else None
            yield atom
        return
    steps = differences(passage.text, text)
    for atom in paragraph:
        if atom.state is ChangeState.added:
            yield atom
        elif atom.ends is not None:
            yield from _lost(steps, passage, untracked)
            atom.passage = passage
            yield atom
        else:
            state, place = next(steps)
            while state is ChangeState.gone:
                yield from _lost([(state, place)], passage, untracked)
                state, place = next(steps)
            if state is ChangeState.same:
                atom.passage, atom.char = passage, passage.chars[place]
                yield atom
            elif atom.state is ChangeState.same:
                atom.state, atom.by = ChangeState.added, untracked
                yield atom
            # else it was put in without a trace and taken out with one
    yield from _lost(steps, passage, untracked)


def _lost(
    steps: Iterable[tuple[ChangeState, int]], passage: Passage, by: ChangeAuthor
) -> Iterator[TrackedChar]:
    """Characters of the passage that the file does not have."""
    for _state, place in steps:
        char = passage.chars[place]
        yield TrackedChar(char.text, ChangeState.gone, by, passage=passage, char=char)


_TOO_SHORT: Final = 3
"""Fewer characters that are the same between two changes make them one: people replace phrases."""


def differences(old: str, new: str) -> Iterator[tuple[ChangeState, int]]:
    """From *old* to *new* by words, one character at a time: same and gone with the place in *old*."""
    before, after = tokens(old), tokens(new)
    at, steps = 0, list(Indel.opcodes(before, after))
    for number, step in enumerate(steps):
        text = "".join(before[step.src_start : step.src_end])
        between = 0 < number < len(steps) - 1 and len(text.strip()) < _TOO_SHORT
        if step.tag == "equal" and not between:
            yield from ((ChangeState.same, at + n) for n in range(len(text)))
        else:
            yield from ((ChangeState.gone, at + n) for n in range(len(text)))
            yield from ((ChangeState.added, 0) for _ in "".join(after[step.dest_start : step.dest_end]))
        at += len(text)
