"""What changed between two passages: by word in Latin text, by phrase in Japanese. Pure.

Reading the kept and added pieces gives the new text, reading the kept and removed ones the old; a
test holds this for all texts.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from difflib import SequenceMatcher
from enum import StrEnum
from functools import lru_cache
from typing import Final

from rapidfuzz.distance import Indel

_MARKS: Final = "\u0300-\u036f\u3099\u309a\ufe00-\ufe0f\U000e0100-\U000e01ef"
"""Accents, sound marks and variation selectors: they stay with the character before them."""
_LATIN: Final = rf"[0-9A-Za-zÀ-ɏ][0-9A-Za-zÀ-ɏ{_MARKS}]*"
_WORD: Final = rf"{_LATIN}(?:['’.,-]{_LATIN})*"  # a word or number, with what is inside it
_TOKEN: Final = re.compile(rf"{_WORD}|\s+|.[{_MARKS}]*", re.DOTALL)
_PHRASE: Final = re.compile(
    rf"{_WORD}"
    r"|\s+"
    rf"|[々〆ヶ㐀-䶿一-鿿豈-﫿\U00020000-\U0003ffff{_MARKS}]+"
    rf"|[ァ-ヺーヽヾ{_MARKS}]+"
    r"|[０-９．，]*[０-９]"
    r"|[Ａ-Ｚａ-ｚ]+"
    r"|を"  # always a particle
    r"|(?<![ぁ-ゖ])[がではのへもやにと]"  # behind another script nearly always one; harmless where it is not
    rf"|(?:[ぁ-ゑんゔゕゖゝゞ][{_MARKS}]*)+"
    rf"|.[{_MARKS}]*",
    re.DOTALL,
)
_WIDE: Final = re.compile(r"[⺀-鿿豈-﫿\U00020000-\U0003ffff]")
_LITTLE: Final = 3
"""Letters, in this way of counting, of a word that says little by itself …"""
_OFTEN: Final = 2
"""… where it occurs so often."""
_ISLAND: Final = 9
"""Letters that may be the same between two changes and are shown as changed with them; see `_weight`."""

_MOST_PAIRS: Final = 20_000
"""Pairs of the same words up to which the readable comparison is made; with a million it takes a minute."""


class Change(StrEnum):
    """What happened to a piece or a line; only a line is `changed`, `moved` here or has `left` from here."""

    same = "same"
    removed = "removed"
    added = "added"
    changed = "changed"
    moved = "moved"
    left = "left"


@dataclass(frozen=True)
class Piece:
    """A run of text that is the same, removed or added."""

    change: Change
    text: str
    emphasis: bool = False


@dataclass(frozen=True)
class Step:
    """Tokens *start* to *end* of the old text become *first* to *last* of the new, or stay as they are."""

    same: bool
    start: int
    end: int
    first: int
    last: int


def tokens(text: str) -> list[str]:
    """*text* cut into words, runs of space and single characters; joined they give *text*."""
    return _TOKEN.findall(text)


def phrases(text: str) -> list[str]:
    """*text* as `tokens`, but Japanese in runs of one script, with particles apart: 会員|の|著作物|を."""
    return _PHRASE.findall(text)


def diff(old: str, new: str) -> tuple[Piece, ...]:
    """The pieces that lead from *old* to *new*; neighbours of the same kind are joined."""
    if old == new:
        return (Piece(Change.same, old),) if old else ()
    before, after = phrases(old), phrases(new)
    pieces: list[Piece] = []
    for step in steps(before, after, before, after):
        if step.same:
            pieces.append(Piece(Change.same, "".join(before[step.start : step.end])))
            continue
        if step.end > step.start:
            pieces.append(Piece(Change.removed, "".join(before[step.start : step.end])))
        if step.last > step.first:
            pieces.append(Piece(Change.added, "".join(after[step.first : step.last])))
    return tuple(pieces)


def old_text(pieces: Sequence[Piece]) -> str:
    """The text before: what was kept and what was removed."""
    return "".join(piece.text for piece in pieces if piece.change is not Change.added)


def new_text(pieces: Sequence[Piece]) -> str:
    """The text after: what was kept and what was added."""
    return "".join(piece.text for piece in pieces if piece.change is not Change.removed)


def steps(
    old: Sequence[Hashable], new: Sequence[Hashable], old_words: Sequence[str], new_words: Sequence[str]
) -> tuple[Step, ...]:
    """From one run of tokens to the other, whose words are given beside them; no two changes are neighbours.

    What is the same for a word or two between two changes is part of one change: three short islands in a
    rewritten sentence are harder to read than the sentence struck through and written anew.
    """
    often = {token for token, times in Counter(new).items() if times >= _OFTEN}
    little = {
        token
        for token, word in zip(new, new_words, strict=True)
        if token in often and _letters(word) <= _LITTLE
    }
    found = list(_steps(old, new, little))
    at = 1
    while at < len(found) - 1:
        before, island, after = found[at - 1 : at + 2]
        if not (island.same and _is_island(before, island, after, old_words, new_words)):
            at += 1
            continue
        found[at - 1 : at + 2] = [Step(False, before.start, after.end, before.first, after.last)]
        at = max(1, at - 2)  # the larger change may swallow the island before it
    return tuple(found)


def _steps(old: Sequence[Hashable], new: Sequence[Hashable], little: AbstractSet[Hashable]) -> Iterator[Step]:
    """The plain comparison. What is the same at both ends is set aside first: most changes are small.

    *little* words are found the same only beside others: spaces, "of" and の are everywhere.
    """
    shorter = min(len(old), len(new))
    head = next((n for n in range(shorter) if old[n] != new[n]), shorter)
    most = shorter - head
    tail = next((n for n in range(most) if old[-1 - n] != new[-1 - n]), most)
    if head:
        yield Step(True, 0, head, 0, head)
    middle = old[head : len(old) - tail], new[head : len(new) - tail]
    start, first = head, head
    for old_at, new_at, size in _common(*middle, little):
        there, here = head + old_at, head + new_at
        if (there, here) != (start, first):
            yield Step(False, start, there, first, here)
        if size:
            yield Step(True, there, there + size, here, here + size)
        start, first = there + size, here + size
    if tail:
        yield Step(True, len(old) - tail, len(old), len(new) - tail, len(new))


def _common(
    old: Sequence[Hashable], new: Sequence[Hashable], little: AbstractSet[Hashable]
) -> Iterator[tuple[int, int, int]]:
    """What is the same: place in *old*, place in *new*, length; at last the ends of both with length 0."""
    times = Counter(old)
    if sum(times[token] for token in new if token not in little) <= _MOST_PAIRS:
        yield from SequenceMatcher(little.__contains__, old, new, autojunk=False).get_matching_blocks()
        return
    for step in Indel.opcodes(old, new):
        if step.tag == "equal":
            yield step.src_start, step.dest_start, step.src_end - step.src_start
    yield len(old), len(new), 0


def _is_island(
    before: Step, island: Step, after: Step, old_words: Sequence[str], new_words: Sequence[str]
) -> bool:
    """Whether so little stays the same between two changes that they read better as one."""
    removes = before.end > before.start or after.end > after.start
    adds = before.last > before.first or after.last > after.first
    if not (removes and adds):
        return False
    size = _weight(old_words[island.start : island.end])
    return size <= _ISLAND and size <= min(
        max(_weight(old_words[one.start : one.end]), _weight(new_words[one.first : one.last]))
        for one in (before, after)
    )


def _weight(words: Sequence[str]) -> int:
    """Letters and digits; one of Japanese counts for three."""
    return sum(map(_letters, words))


@lru_cache(maxsize=8192)
def _letters(word: str) -> int:
    return sum(3 if _WIDE.match(letter) else 1 for letter in word if letter.isalnum())
