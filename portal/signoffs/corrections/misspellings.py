"""Recognize misspellings of the English words that a correction may not otherwise change."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Final

from rapidfuzz.distance import OSA

_CONFUSED_PAIRS: Final = ({"form", "from"}, {"then", "than"})


def is_misspelling(written: str, intended: str) -> bool:
    """Return True if *written* may be a typo for the protected word *intended*.

    That is a spelling one edit away that is not itself a word ("adn", but not "now" for "not"), or one of two
    commonly confused pairs.
    """
    written, intended = written.lower(), intended.lower()
    if {written, intended} in _CONFUSED_PAIRS:
        return True
    real_words = _load_similar_words().get(intended)
    return (
        real_words is not None
        and written.replace("'", "").isalpha()
        and written not in real_words.split()
        and OSA.distance(written, intended) == 1
    )


@cache
def _load_similar_words() -> Mapping[str, str]:
    return tomllib.loads(Path(__file__).with_name("similar_words.toml").read_text(encoding="utf-8"))
