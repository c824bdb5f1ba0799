"""Right-to-left text on a line: which pieces stand where (Unicode UAX 9).

Arabic and Hebrew names stand in Latin or Japanese lines; the order on paper is not the order in the
text. Explicit bidi controls never come here: `fonts.check_printable` refuses them before.
"""

from __future__ import annotations

import re
import unicodedata

from bidi.algorithm import (
    explicit_embed_and_overrides,
    get_base_level,
    get_embedding_levels,
    get_empty_storage,
    resolve_implicit_levels,
    resolve_neutral_types,
    resolve_weak_types,
)

_Place = tuple[int, int, int]
"""A level with where its piece begins and ends."""
_MAYBE = re.compile("[\u0590-\u08ff\u200f\ufb1d-\ufeff\U00010800-\U00010fff\U0001e800-\U0001efff]")
"""Where Unicode keeps its right-to-left characters (DerivedBidiClass.txt)."""


def has_right_to_left(text: str) -> bool:
    """Whether any character is of a right-to-left script."""
    return any(unicodedata.bidirectional(char) in {"R", "AL", "AN"} for char in _MAYBE.findall(text))


def _levels(text: str) -> list[int]:
    storage = get_empty_storage()
    level = get_base_level(text)
    storage["base_level"], storage["base_dir"] = level, ("L", "R")[level]
    get_embedding_levels(text, storage)
    explicit_embed_and_overrides(storage)
    resolve_weak_types(storage)
    resolve_neutral_types(storage, False)  # the library takes its debug switch by place
    resolve_implicit_levels(storage, False)
    return [char["level"] for char in storage["chars"]]


def visual_pieces(text: str) -> list[tuple[str, bool]]:
    """Pieces from left to right as (text in reading order, runs rightward?)."""
    return [(text[start:end], rightward) for start, end, rightward in visual_places(text)]


def visual_places(text: str) -> list[tuple[int, int, bool]]:
    """Pieces from left to right as (start, end, runs rightward?). Rule L2 of UAX 9."""
    pieces: list[_Place] = []
    for at, level in enumerate(_levels(text)):
        if pieces and pieces[-1][0] == level:
            pieces[-1] = (level, pieces[-1][1], at + 1)
        else:
            pieces.append((level, at, at + 1))
    odd = [level for level, _, _ in pieces if level % 2]
    for level in range(max(level for level, _, _ in pieces), min(odd, default=99) - 1, -1):
        pieces = _reversed_from(pieces, level)
    return [(start, end, level % 2 == 0) for level, start, end in pieces]


def _reversed_from(pieces: list[_Place], level: int) -> list[_Place]:
    """Every stretch of pieces at this level or above, reversed."""
    out: list[_Place] = []
    stretch: list[_Place] = []
    for piece in pieces:
        if piece[0] >= level:
            stretch.append(piece)
            continue
        out += stretch[::-1]
        stretch = []
        out.append(piece)
    return out + stretch[::-1]
