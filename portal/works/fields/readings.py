"""How a Japanese title is probably read: suggestions, for a person to look at. Pure.

From SudachiPy with its small dictionary (Apache-2.0). What else was tried, and how often it is right, is in
docs/decisions/0015-suggested-readings.md.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from portal.core.extras import READINGS
from portal.core.normalization import katakana

if TYPE_CHECKING:
    from sudachipy import Dictionary

_KANA: Final = re.compile(r"[ァ-ヺー]+")
LETTER: Final = re.compile("[ぁ-ゖァ-ヺｦ-ﾝ一-鿿㐀-䶿\U00020000-\U0003ffff]")
"""Kana and kanji; the databases understand it too."""
_BETWEEN: Final = frozenset({"補助記号", "空白"})
"""What the dictionary calls punctuation and spaces."""
_UNSURE: Final = re.compile("[A-Za-zＡ-Ｚａ-ｚ]|[0-9０-９]{2}")
"""Latin letters are read as units of measure there, and long numbers digit by digit."""


def suggest(title: str) -> str:
    """The reading of *title* in katakana, without punctuation; empty where any part of it is not known.

    Kana stand for themselves. The first call loads the dictionary, which takes about a fifth of a second and
    40 MB. Without the ``readings`` extra there are no suggestions.
    """
    if not is_japanese(title) or _UNSURE.search(title) or not READINGS.is_installed():
        return ""
    words: list[str] = [""]
    # One for each call: they must not be shared between threads, and cost nothing.
    for word in _dictionary().tokenizer().tokenize(title):
        surface = word.surface()
        if word.part_of_speech()[0] in _BETWEEN or not any(map(str.isalnum, surface)):
            words.append("")
            continue
        read = katakana(surface)
        if not _KANA.fullmatch(read):
            read = word.reading_form()
            if not _KANA.fullmatch(read):
                return ""
        words[-1] += read
    return " ".join(filter(None, words))


@dataclass(frozen=True)
class Word:
    """A word of a Japanese text. ``means``: the same for 行なう and 行う, another one for 行わない.

    ``kind`` is the dictionary's part of speech (固有名詞 of a name), ``known`` whether it has the word.
    """

    text: str
    means: tuple[str, ...]
    kind: str
    known: bool


def words(text: str) -> tuple[Word, ...]:
    """The words of a Japanese text without spaces and punctuation, however they are spelled.

    Raises `MissingExtraError` without the ``readings`` extra.
    """
    READINGS.require_installed()
    return tuple(
        Word(
            one.surface(),
            (one.normalized_form(), *one.part_of_speech()[4:]),
            one.part_of_speech()[1],
            not one.is_oov(),
        )
        for one in _dictionary().tokenizer().tokenize(text)
        if one.part_of_speech()[0] not in _BETWEEN
    )


def is_japanese(title: str) -> bool:
    """Whether *title* has kana or kanji, so that it can want a reading."""
    return LETTER.search(title) is not None


@lru_cache(maxsize=1)
def _dictionary() -> Dictionary:
    from sudachipy import Dictionary

    return Dictionary(dict="small")
