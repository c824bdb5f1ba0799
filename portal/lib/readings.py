"""Suggest kana readings (furigana) of Japanese titles, for a user to review.

This uses SudachiPy with its small dictionary (Apache-2.0). Titles with Latin letters or multi-digit numbers
get no suggestion, because the dictionary misreads them, and a suggestion never replaces a user's reading.
docs/reference/accuracy.md#readings compares the alternatives.
"""

import re
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

lazy from sudachipy import Dictionary

from portal.core.extras import READINGS
from portal.core.kana import to_katakana

_KANA: Final = re.compile(r"[ァ-ヺー]+")
JAPANESE_LETTER: Final = re.compile("[ぁ-ゖァ-ヺｦ-ﾝ一-鿿㐀-䶿\U00020000-\U0003ffff]")
"""Matches kana and kanji. The pattern also works in database queries."""
_SEPARATOR_TAGS: Final = frozenset({"補助記号", "空白"})
"""The dictionary's parts of speech for punctuation and whitespace."""
_UNRELIABLE: Final = re.compile("[A-Za-zＡ-Ｚａ-ｚ]|[0-9０-９]{2}")
"""The dictionary misreads these: Latin letters as units of measure, long numbers digit by digit."""


def suggest_reading(title: str) -> str:
    """Return the reading of *title* in katakana without punctuation, or "" if any part is unknown.

    Kana are read as written. The first call loads the dictionary, which takes about 0.2 s and 40 MB. Without
    the ``readings`` extra there are no suggestions.
    """
    if not is_japanese(title) or _UNRELIABLE.search(title) or not READINGS.is_installed():
        return ""
    words: list[str] = [""]
    # Create a tokenizer for each call: they are cheap, and not thread-safe.
    for word in _load_dictionary().tokenizer().tokenize(title):
        surface = word.surface()
        if word.part_of_speech()[0] in _SEPARATOR_TAGS or not any(map(str.isalnum, surface)):
            words.append("")
            continue
        reading = to_katakana(surface)
        if not _KANA.fullmatch(reading):
            reading = word.reading_form()
            if not _KANA.fullmatch(reading):
                return ""
        words[-1] += reading
    return " ".join(filter(None, words))


@dataclass(frozen=True)
class JapaneseWord:
    """A word of Japanese text.

    - ``means`` is equal for spelling variants (行なう, 行う) but not for inflections (行わない).
    - ``kind`` is the dictionary's part of speech (固有名詞 for a name).
    - ``known`` is whether the word is in the dictionary.
    """

    text: str
    means: tuple[str, ...]
    kind: str
    known: bool


def tokenize_japanese(text: str) -> tuple[JapaneseWord, ...]:
    """Split Japanese text into words with normalized spellings, omitting spaces and punctuation.

    Raise `MissingExtraError` without the ``readings`` extra.
    """
    READINGS.require_installed()
    return tuple(
        JapaneseWord(
            token.surface(),
            (token.normalized_form(), *token.part_of_speech()[4:]),
            token.part_of_speech()[1],
            not token.is_oov(),
        )
        for token in _load_dictionary().tokenizer().tokenize(text)
        if token.part_of_speech()[0] not in _SEPARATOR_TAGS
    )


def is_japanese(title: str) -> bool:
    """Return True if *title* contains kana or kanji, and so may need a reading."""
    return JAPANESE_LETTER.search(title) is not None


@lru_cache(maxsize=1)
def _load_dictionary() -> Dictionary:

    return Dictionary(dict="small")
