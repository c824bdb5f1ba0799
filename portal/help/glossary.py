"""The words of the portal, explained: a file for each language, the same words in each. Pure."""

from __future__ import annotations

import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Final

from portal.core.normalization import fold_kana, fold_latin
from portal.help.markdown import TEXTS

_ROWS: Final = (
    *("アイウエオ", "カキクケコ", "サシスセソ", "タチツテト", "ナニヌネノ"),
    *("ハヒフヘホ", "マミムメモ", "ヤユヨ", "ラリルレロ", "ワヰヱヲン"),
)


@dataclass(frozen=True)
class Word:
    """A word as it stands on pages; *reading* is how it is sorted; *text* explains it."""

    id: str
    word: str
    reading: str
    text: str

    @property
    def heading(self) -> str:
        """Under which letter, or row of the 五十音, the word stands."""
        first = fold_kana(self.reading)[:1]
        row = next((row for row in _ROWS if first in row), "")
        return f"{row[0]}行" if row else fold_latin(self.reading)[:1].upper()


@lru_cache(maxsize=8)
def words(language: str, folder: Path = TEXTS) -> tuple[Word, ...]:
    """All words in the order of *language*: alphabetical, or 五十音順 by reading; English if it has no file.

    Raises KeyError for an entry without word or text.
    """
    path = folder / f"words.{language}.toml"
    entries = tomllib.loads((path if path.exists() else folder / "words.en.toml").read_text("utf-8"))
    found = [
        Word(id_, one["word"], one.get("reading", one["word"]), " ".join(one["text"].split("\n")).strip())
        for id_, one in entries.items()
    ]
    return tuple(sorted(found, key=_order))


def word(id_: str, language: str) -> Word:
    """One word. Raises KeyError where there is none of that id."""
    return {one.id: one for one in words(language)}[id_]


def grouped(found: Sequence[Word]) -> list[tuple[str, list[Word]]]:
    """Words under their headings, in their order."""
    groups: dict[str, list[Word]] = {}
    for one in found:
        groups.setdefault(one.heading, []).append(one)
    return list(groups.items())


def _order(one: Word) -> tuple[str, str, str]:
    return fold_kana(one.reading).casefold(), one.reading, one.id
