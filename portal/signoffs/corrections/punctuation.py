"""Which sentences of a passage have other punctuation than before. Pure.

A comma can turn a sentence round without a word being changed: "No, licences are granted" and "No licences
are granted". So the marks between the words are compared too; quotation marks and dashes of another
shape, emphasis, spaces and apostrophes are none.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher
from typing import Final

_WORD: Final = re.compile(r"[^\W_]+(?:['’][^\W_]+)*")
_SIGN: Final = re.compile(r"[A-Za-z0-9Ａ-Ｚａ-ｚ０-９]+|[^\W_]")
"""What stands between marks: a word; in Japanese, which has no spaces, a single character."""
_PLAIN: Final = str.maketrans(
    {"“": '"', "”": '"', "„": '"', "、": ",", "。": ".", **dict.fromkeys("‐‑‒–—―−", "-")}
)
_NO_MARKS: Final = re.compile(r"[\s'‘’*_\\]+")
_AROUND: Final = {"ja": 14}
"""Words, or characters, that are shown on either side of a mark, where it is not `_FEW`."""
_FEW: Final = 4


@dataclass(frozen=True)
class Moved:
    """Other marks in one place: what stood around them and stands there now; ``sentences``: all of it."""

    before: str
    after: str
    sentences: tuple[str, str]


@dataclass(frozen=True)
class _Text:
    """A text as words and the gaps around them; gap *n* is the one before word *n*."""

    text: str
    words: tuple[re.Match[str], ...]
    gaps: tuple[str, ...]
    ends: tuple[int, ...]
    """The gaps in which a sentence begins or ends."""

    def part(self, first: int, last: int) -> str:
        """The text from gap *first* to gap *last*, both included."""
        start = self.words[first - 1].end() if first else 0
        end = self.words[last].start() if last < len(self.words) else len(self.text)
        return self.text[start:end].strip()

    def around(self, first: int, last: int, few: int) -> str:
        """These gaps with a few words on either side, within their sentences."""
        start, end = self.sentence(first, last)
        found = self.part(max(start, first - few), min(end, last + few))
        return found if start == first else found.lstrip(" .,;:!?、。")

    def sentence(self, first: int, last: int) -> tuple[int, int]:
        """The gaps between which the sentences lie that these gaps stand in, or part."""
        return max(n for n in self.ends if n < first or not n), min(
            n for n in self.ends if n > last or n == len(self.words)
        )


def moved(before: str, after: str, language: str) -> Iterator[Moved]:
    """Every place in which the marks are others, in order; one for each sentence."""
    old, new = _read(before, language), _read(after, language)
    few = _AROUND.get(language.partition("-")[0], _FEW)
    for (first, last), (start, end) in _by_sentence(old, new):
        whole = old.part(*old.sentence(first, last)), new.part(*new.sentence(start, end))
        yield Moved(old.around(first, last, few), new.around(start, end, few), whole)


Gaps = tuple[int, int]


def _by_sentence(old: _Text, new: _Text) -> Iterator[tuple[Gaps, Gaps]]:
    """The gaps that differ, those of one sentence together: a comma that moved is one change."""
    last: tuple[Gaps, Gaps] | None = None
    for here, there in _differ(old, new):
        if last is not None and (
            here[0] <= old.sentence(*last[0])[1] or there[0] <= new.sentence(*last[1])[1]
        ):
            last = (last[0][0], here[1]), (last[1][0], there[1])
            continue
        if last is not None:
            yield last
        last = here, there
    if last is not None:
        yield last


def _differ(old: _Text, new: _Text) -> Iterator[tuple[Gaps, Gaps]]:
    """Gaps around the same words that have other marks, each from the first to the last one."""
    if old.gaps == new.gaps and len(old.words) == len(new.words):
        return
    one, other = _keys(old), _keys(new)
    first = start = 0
    for here, there, size in SequenceMatcher(None, one, other, autojunk=False).get_matching_blocks():
        if not _alike(old.gaps[first : here + 1], new.gaps[start : there + 1]):
            yield (first, here), (start, there)
        for n in range(1, size):
            if old.gaps[here + n] != new.gaps[there + n]:
                yield (here + n, here + n), (there + n, there + n)
        first, start = here + size, there + size


def _keys(text: _Text) -> list[str]:
    return [unicodedata.normalize("NFKC", one[0]).casefold() for one in text.words]


def _alike(old: Sequence[str], new: Sequence[str]) -> bool:
    """Whether the gaps around and between other words have the same marks in the same places."""
    if len(old) == len(new):
        return old == new
    if min(len(old), len(new)) > 1 and (old[0], old[-1]) != (new[0], new[-1]):
        return False
    return "".join(old) == "".join(new)  # a word typed twice, or written in two


def _read(text: str, language: str) -> _Text:
    japanese = language.partition("-")[0] == "ja"
    words = tuple((_SIGN if japanese else _WORD).finditer(text))
    edges = [0, *(edge for one in words for edge in one.span()), len(text)]
    gaps = [text[edges[n] : edges[n + 1]] for n in range(0, len(edges), 2)]
    plain = [_NO_MARKS.sub("", unicodedata.normalize("NFKC", one).translate(_PLAIN)) for one in gaps]
    ends = [
        n
        for n, one in enumerate(plain[1:-1], 1)
        if any(mark in one for mark in ".!?") and _begins(words[n][0], japanese=japanese)
    ]
    return _Text(text, words, tuple(plain), (0, *ends, len(words)))


def _begins(word: str, *, japanese: bool) -> bool:
    """Whether a sentence can begin with this word: not behind the point of 1.5, or of e.g."""
    return not word[0].isdigit() if japanese else not word[0].islower()
