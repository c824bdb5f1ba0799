"""Which of many works have a text in them: by pairs of letters, before any text is looked at. Pure.

Titles are looked for by any part of them, and Japanese ones by two kanji: too short for the trigrams of
databases. So for every pair of letters in the texts of a list there is a number whose bit n is set where
work n has that pair. A text of several letters can only stand in works that have all its pairs.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Iterator, Mapping
from typing import TypeVar

from portal.core.normalization import Words, contains

Key = TypeVar("Key")


def of_text(text: str) -> set[str]:
    """All pairs of letters inside the words of *text* (as `folding.stored` keeps it), and its kanji."""
    found = {text[n : n + 2] for n in range(len(text) - 1)}
    return {pair for pair in found if " " not in pair and "\n" not in pair} | {
        char for char in text if is_kanji(char)
    }


def is_kanji(char: str) -> bool:
    """Whether *char* is one letter, of a kind that says enough to be looked for alone."""
    return len(char) == 1 and ("\u3400" <= char <= "\u9fff" or char > "\U0001ffff")


def of_form(form: str) -> frozenset[str]:
    """The pairs that a text with *form* in it has; of one kanji itself; of another single letter none."""
    if len(form) == 1:
        return frozenset({form}) if is_kanji(form) else frozenset()
    return frozenset(form[n : n + 2] for n in range(len(form) - 1))


def index(texts: Iterable[tuple[int, str]]) -> Iterator[tuple[str, bytes]]:
    """Each pair with the works that have it, packed; *texts* are (number of the work, kept text)."""
    numbers: dict[str, list[int]] = {}
    for number, text in texts:
        for gram in of_text(text):
            numbers.setdefault(gram, []).append(number)
    for gram in sorted(numbers):
        yield gram, pack(numbers[gram])


def pack(numbers: Iterable[int]) -> bytes:
    """A set of whole numbers from 0 as bits, deflated. Most pairs are rare, so most bits are zeros."""
    given = list(numbers)
    bits = bytearray((max(given, default=0) >> 3) + 1)
    for number in given:
        bits[number >> 3] |= 1 << (number & 7)
    small = zlib.compressobj(1, zlib.DEFLATED, -9, 1)  # a small window: there are many, and they are short
    return small.compress(bytes(bits)) + small.flush()


def unpack(packed: bytes) -> int:
    """The bits as one number."""
    return int.from_bytes(zlib.decompress(packed, -9), "little")


def candidates(words: Words, bits: Mapping[str, int]) -> int:
    """The works that have, for every word, all pairs of one of its forms. *bits* by pair; missing: none."""
    every = -1
    for forms in words:
        either = 0
        for form in forms:
            both = -1
            for gram in of_form(form):
                both &= bits.get(gram, 0)
            either |= both
        every &= either
    return max(every, 0)


def exact(words: Words) -> bool:
    """Whether having the pairs is having the words, so that no text need be looked at."""
    return all(len(form) == 2 or is_kanji(form) for forms in words for form in forms)


def members_of(bits: int) -> Iterator[int]:
    """The numbers whose bits are set, ascending."""
    for place, byte in enumerate(bits.to_bytes((bits.bit_length() + 7) // 8, "little")):
        if byte:
            yield from (8 * place + n for n in range(8) if byte >> n & 1)


def really(texts: Iterable[tuple[Key, str]], words: Words) -> list[tuple[Key, str]]:
    """Of candidates, those whose text does have the words."""
    return [one for one in texts if contains(one[1], words)]
