"""Works of one list that may be one, for a person to judge: by what they share, or by near titles. Pure.

Nobody compares all pairs: two titles that are nearly the same have one of their rarest pairs of letters in
common. What tells the parts of a series apart (a number, 前編, 劇場版 …) is never taken for a slip.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Container, Iterator
from itertools import chain, combinations
from typing import Final, NamedTuple

from rapidfuzz.fuzz import ratio

from portal.core.i18n.messages import LazyMessage, msg
from portal.works.fields.identifiers import NAMES, Scheme
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkRow
from portal.works.matching.keys import OFTEN, certainly_different, keys_each, repeated
from portal.works.matching.titles import spaced

ALIKE: Final = 87
"""Percent; one letter in eight is another one."""
WORDS_ALIKE: Final = 75
"""Percent, of the words that are not the same; one letter in four is another one."""
CROWD: Final = 100
"""A pair of letters that more titles have among their rarest says nothing."""

_TITLES: Final = ("title", "title_ja", "title_en")


class Pair(NamedTuple):
    """Two works of a list, by place from 0; how alike in percent (100: surely), and by what."""

    first: int
    second: int
    score: int
    why: LazyMessage


def doubles(works: WorkColumns) -> tuple[Pair, ...]:
    """The pairs that seem to be one work: the sure ones in the order of the list, then the most alike."""
    keys = keys_each(works)
    sure = {}
    for pair in repeated(works):
        common = next(key for key in keys[pair[0]] if key in keys[pair[1]])
        if why := _same(common, works[pair[0]], works[pair[1]]):
            sure[pair] = Pair(*pair, 100, why)
    return (*sure.values(), *near(works, besides=sure.keys()))


def alike(one: WorkRow, other: WorkRow) -> tuple[int, LazyMessage] | None:
    """How alike two works are in percent, and by what; None where they are not to be taken for one."""
    found = doubles(WorkColumns.of((one, other)))
    return (found[0].score, found[0].why) if found else None


def near(works: WorkColumns, *, besides: Container[tuple[int, int]] = ()) -> tuple[Pair, ...]:
    """Works of one kind, published within a year of each other, whose titles differ in few letters.

    Pairs that are told already (*besides*) are left out.
    The most alike come first. Titles that differ in a number are never near; nor is one that many works have.
    """
    groups: dict[tuple[str, ...], dict[str, set[int]]] = defaultdict(lambda: defaultdict(set))
    kinds = works.fields["kind"]
    for name in _TITLES:
        for place, text in enumerate(spaced(works.fields[name])):
            if text:
                groups[kinds[place], *_parts(text)][text].add(place)
    scores: dict[tuple[int, int], int] = {}
    for titles in groups.values():
        for first, second, score in _alike(titles):
            for pair in _places(titles, first, second):
                scores[pair] = max(score, scores.get(pair, 0))
    years = [int(day[:4]) if day else None for day in works.fields["published"]]
    found = [
        Pair(a, b, score, msg("titles %(score)s %% alike", score=score))
        for (a, b), score in scores.items()
        if (a, b) not in besides and _near_years(years[a], years[b]) and not _apart(works[a], works[b])
    ]
    return tuple(sorted(found, key=lambda one: (-one.score, one.first, one.second)))


# --- what two works have in common ----------------------------------------------------------------


def _same(key: str, one: WorkRow, other: WorkRow) -> LazyMessage | None:
    """What two works have in common by this key of `portal.works.matching.keys`; None for parts of a series."""
    by, _, what = key.partition(":")
    if by == "id":
        return msg("same %(number)s", number=NAMES[Scheme(what.partition(":")[0])])
    if by == "at":
        return msg("same web address")
    if _apart(one, other):
        return None
    return msg("same title, kind and year") if one.published else msg("same title and kind")


def _apart(one: WorkRow, other: WorkRow) -> bool:
    """Whether two works say themselves that they are two, or in some language are parts of a series."""
    if certainly_different(one, other):
        return True
    titles = [(getattr(one, name), getattr(other, name)) for name in _TITLES]
    both = [pair for pair in titles if all(pair) and pair[0] != pair[1]]
    return any(_parts(a) != _parts(b) for a, b in map(spaced, both) if a and b)


def _near_years(one: int | None, other: int | None) -> bool:
    return one is None or other is None or abs(one - other) <= 1


_PART: Final = re.compile(
    "第[0-9]+部|[0-9]+|[一二三四五六七八九十百壱弐参上中下前後新続真改零終春夏秋冬]"
    "|劇場版|映画|総集編|特別編|完結編|外伝|番外"
    "|(?<![a-z])(?:[ivx]+|[b-rw-z]|a$|one|two|three|four|five|first|second|third|fourth|fifth|final|last|new|next"
    "|ichi|ni|san|shi|yon|go|zoku|zan|kai|shin|zwei|movie|film|special|ova|oad)(?![a-z])"
)


def _parts(text: str) -> list[str]:
    """What a title says of the part of a series that it is: titles in which this differs are two."""
    return _PART.findall(text)


# --- titles with few letters different ------------------------------------------------------------


_SMALL: Final = frozenset(("a", "an", "and", "of", "the", "to", "in", "on", "no", "wa", "ga", "wo", "de"))


def _alike(titles: dict[str, set[int]]) -> Iterator[tuple[str, str, int]]:
    """Pairs of titles that are at least `ALIKE`, and each title that several works have with itself."""
    named = {title: title.replace(" ", "") for title, places in titles.items() if len(places) <= OFTEN}
    yield from ((title, title, 100) for title in named if len(titles[title]) > 1)
    if len(named) < 2:
        return
    grams = {title: {text[n : n + 2] for n in range(max(1, len(text) - 1))} for title, text in named.items()}
    count = Counter(chain.from_iterable(grams.values()))
    index: dict[str, list[str]] = defaultdict(list)
    for title, text in named.items():
        for gram in sorted(grams[title], key=lambda one: (count[one], one))[: _telling(len(text))]:
            index[gram].append(title)
    seen: set[tuple[str, str]] = set()
    for some in index.values():
        for pair in combinations(some, 2) if len(some) <= CROWD else ():
            if pair not in seen:
                seen.add(pair)
                score = ratio(named[pair[0]], named[pair[1]], score_cutoff=ALIKE)
                if score and _is_slip(*pair):
                    yield *pair, int(score)


def _is_slip(one: str, other: str) -> bool:
    """Whether titles differ inside words: a whole word more, or another one, is another work of a series."""
    words = [one.split(), other.split()]
    left = ["".join(w for w in words[n] if w not in words[1 - n] and w not in _SMALL) for n in (0, 1)]
    return left == ["", ""] or ratio(*left) >= WORDS_ALIKE


def _telling(length: int) -> int:
    """Of a title of so many letters, how many rare pairs are enough that a near one has one of them.

    A near title is (200 - ALIKE) / ALIKE times as long at most; each letter too many or too few spoils two.
    """
    spoilt = (100 - ALIKE) / 100 * length * (1 + (200 - ALIKE) / ALIKE)
    return 2 * int(spoilt) + 1


def _places(titles: dict[str, set[int]], first: str, second: str) -> Iterator[tuple[int, int]]:
    if first == second:
        yield from combinations(sorted(titles[first]), 2)
        return
    for a in titles[first]:
        for b in titles[second]:
            if a != b:
                yield min(a, b), max(a, b)
