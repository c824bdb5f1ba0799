"""Normalize titles for matching, in batches.

Normalization applies NFKC, folds case, removes punctuation and spaces, converts hiragana to katakana, and
unifies season and part numbers.

Words that indicate a different work are preserved: 劇場版, 続, 新, 章, クール and a bare number.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Sequence
from typing import Final

_BETWEEN: Final = "\0"
"""Separates titles while they are normalized as one string. Stored text cannot contain it."""


class _Letters(dict[int, str]):
    """A `str.translate` table that maps hiragana to katakana, and non-alphanumerics to a space."""

    def __missing__(self, code: int) -> str:
        char = chr(code)
        if "ぁ" <= char <= "ゖ":
            char = chr(code + 0x60)
        elif char == "ー":
            char = ""  # Users confuse long vowel marks, dashes and wave dashes.
        elif not char.isalnum():
            char = " "
        self[code] = char
        return char


_EACH: Final = _Letters({0: _BETWEEN})

_WORDS: Final = {
    word: number
    for number, words in enumerate(
        (
            "1st first one i ファスト 一",
            "2nd second two ii セカンド 二",
            "3rd third three iii サド 三",
            "4th fourth four iv フォス 四",
            "5th fifth five v フィフス 五",
            "6th sixth six vi 六",
            "7th seventh seven vii 七",
            "8th eighth eight viii 八",
            "9th ninth nine ix 九",
            "10th tenth ten x 十",
        ),
        start=1,
    )
    for word in words.split()
}
_ORDINAL: Final = "[0-9]{1,2}(?:st|nd|rd|th)|first|second|third|fourth|fifth|sixth|seventh|eighth|ninth|tenth"
_AFTER: Final = (
    "(?: ?([0-9]{1,2}|ii|iii|iv|v|vi|vii|viii|ix)| (i|x|one|two|three|four|five|six|seven|eight|nine|ten))"
    "(?![a-z0-9])"
)
_NUMBER: Final = "[0-9]{1,2}|[一二三四五六七八九十]"
_ENDS: Final = r"(?= |$)"

_FORMS: Final = tuple(
    (re.compile(pattern), unit)
    for pattern, unit in (
        (rf"(?<![a-z])(?:the )?({_ORDINAL}) ?(?:season|シズン)", "期"),
        (r"(ファスト|セカンド|サド|フォス|フィフス) ?シズン", "期"),
        (rf"(?:season|シズン){_AFTER}", "期"),
        (rf"第 ?({_NUMBER}) ?(?:期|シズン)", "期"),
        (rf"(?<![0-9第])([0-9]{{1,2}}) ?(?:期|シズン){_ENDS}", "期"),
        (rf"(?<![a-z0-9])s([0-9]{{1,2}}){_ENDS}", "期"),
        (rf"(?<![a-z])(?:part|パト){_AFTER}", "部"),
        (rf"第 ?({_NUMBER}) ?部", "部"),
        (r"(?<![a-z0-9])(ii|iii|iv|vi|vii|viii|ix) ?$", "期"),
    )
)
"""Patterns for a season (期) or part (部) number, applied in order."""
_ANY: Final = re.compile("[期部]|シズン|season|part|パト|s[0-9]{1,2}(?![0-9])|(?:ii|iv|vi|ix)$")


def spaced(titles: Sequence[str]) -> list[str]:
    """Normalize each title to space-separated words, with seasons and parts written as 第2期 and 第2部."""
    return [_numbered(title) for title in _plain(titles).split(_BETWEEN)] if titles else []


def title_keys(titles: Sequence[str]) -> list[str]:
    """Return each title's match key. A title of only punctuation keeps it, so that its key is not empty."""
    if not titles:
        return []
    plain = _plain(titles)
    keys = plain.replace(" ", "").split(_BETWEEN)
    words = plain.split(_BETWEEN)
    for index, key in enumerate(keys):
        if not key:
            keys[index] = _signs(titles[index])
        elif _ANY.search(key):
            keys[index] = _numbered(words[index]).replace(" ", "")
    return keys


def _plain(titles: Sequence[str]) -> str:
    joined = unicodedata.normalize("NFKC", _BETWEEN.join(titles)).casefold()
    # Normalize again, because case folding can undo NFKC (İ).
    return unicodedata.normalize("NFKC", joined).translate(_EACH)


def title_key(title: str) -> str:
    """Return the match key of one title."""
    return title_keys((title,))[0]


def _signs(title: str) -> str:
    return "".join(unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", title).casefold()).split())


def _numbered(title: str) -> str:
    title = " ".join(title.split())
    if not _ANY.search(title):
        return title
    for pattern, unit in _FORMS:
        title = pattern.sub(lambda match, unit=unit: _written(match, unit), title)  # type: ignore[misc]  # the default argument binds the loop variable
    return " ".join(title.split())


def _written(match: re.Match[str], unit: str) -> str:
    number = next(filter(None, match.groups()))
    digits = re.match("[0-9]+", number)
    value = int(digits[0]) if digits else _WORDS.get(number)
    return match[0] if value is None else f" 第{value}{unit} "
