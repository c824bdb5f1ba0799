"""A bigram index that finds the candidates for a substring search without reading any text.

Users search for any part of a title, and for Japanese titles often by two kanji, which is too short for the
databases' trigram indexes. Each bigram in a list's texts therefore has a bitmap in which bit n is set if work
n contains it. A search term can occur only in works that have all its bigrams.

The index takes about 600 MB for 1,000,000 works.
"""

import re
import zlib
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Final

from portal.core.normalization import SearchTerms, matches_search

_BIGRAM: Final = re.compile("(?=([^ \n]{2}))")
_KANJI: Final = re.compile("[\u3400-\u9fff\U00020000-\U0010ffff]")


def text_bigrams(text: str) -> set[str]:
    """Return the bigrams within the words of *text* (normalized for storage), and its single kanji."""
    return {*_BIGRAM.findall(text), *_KANJI.findall(text)}


def is_kanji(char: str) -> bool:
    """Return True if *char* is a single kanji, which is specific enough to search for alone."""
    return bool(_KANJI.fullmatch(char))


def query_bigrams(form: str) -> frozenset[str]:
    """Return the index terms that a text containing *form* must have.

    These are its bigrams. A single kanji is its own term, and any other single character has none.
    """
    if len(form) == 1:
        return frozenset({form}) if is_kanji(form) else frozenset()
    return frozenset(form[n : n + 2] for n in range(len(form) - 1))


def build_bigram_index(texts: Iterable[tuple[int, str]]) -> Iterator[tuple[str, bytes]]:
    """Yield each index term with the packed bitmap of its works. *texts* are (number, search text)."""
    numbers: dict[str, list[int]] = {}
    for number, text in texts:
        for gram in text_bigrams(text):
            numbers.setdefault(gram, []).append(number)
    for gram in sorted(numbers):
        works = numbers.pop(gram)
        yield gram, _pack_rare(*works) if len(works) <= 3 else pack_bitmap(works)


@lru_cache(4096)  # Rare bigrams have the same few bitmaps in every list.
def _pack_rare(*numbers: int) -> bytes:
    return pack_bitmap(numbers)


def pack_bitmap(numbers: Iterable[int]) -> bytes:
    """Pack non-negative integers into a deflated bitmap. Most bigrams are rare, so most bits are zero."""
    values = list(numbers)
    bits = bytearray((max(values, default=0) >> 3) + 1)
    for number in values:
        bits[number >> 3] |= 1 << (number & 7)
    # Use a small window: the bitmaps are numerous and short.
    compressor = zlib.compressobj(1, zlib.DEFLATED, -9, 1)
    return compressor.compress(bytes(bits)) + compressor.flush()


def unpack_bitmap(packed: bytes) -> int:
    """Unpack a bitmap into an integer."""
    return int.from_bytes(zlib.decompress(packed, -9), "little")


def find_candidate_bitmap(terms: SearchTerms, bits: Mapping[str, int]) -> int:
    """Return the bitmap of works that have, for every word, all bigrams of one of its forms.

    *bits* maps each bigram to its bitmap. A missing bigram matches no works.
    """
    all_words = -1
    for forms in terms:
        any_form = 0
        for form in forms:
            all_grams = -1
            for gram in query_bigrams(form):
                all_grams &= bits.get(gram, 0)
            any_form |= all_grams
        all_words &= any_form
    return max(all_words, 0)


def is_exact_query(terms: SearchTerms) -> bool:
    """Return True if the index alone answers the query, so that the texts need no check."""
    return all(len(form) == 2 or is_kanji(form) for forms in terms for form in forms)


def iter_set_bits(bits: int) -> Iterator[int]:
    """Yield the positions of the set bits in ascending order."""
    for offset, byte in enumerate(bits.to_bytes((bits.bit_length() + 7) // 8, "little")):
        if byte:
            yield from (8 * offset + n for n in range(8) if byte >> n & 1)


def filter_true_matches[Key](texts: Iterable[tuple[Key, str]], terms: SearchTerms) -> list[tuple[Key, str]]:
    """Return the candidates whose text contains the words."""
    return [candidate for candidate in texts if matches_search(candidate[1], terms)]
