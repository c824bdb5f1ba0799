"""Territories in which rights in a work are claimed: ISO 3166-1 codes, told by code or by name. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import cache
from typing import Final

from babel.core import Locale, get_global

from portal.core.i18n.dates import locale_of
from portal.works.fields.columns import normalize_header, words

WORLD: Final = "001"
"""The whole world, by its UN M.49 code, as CLDR names it."""

# What CLDR knows besides the countries of ISO 3166-1: reserved codes, unions, parts, pseudo-codes.
_NO_COUNTRIES: Final = frozenset(
    {"AC", "CP", "CQ", "DG", "EA", "EU", "EZ", "IC", "QO", "TA", "UN", "XA", "XB", "ZZ"}
)
MAX_TERRITORIES: Final = 250
_PARTS: Final = re.compile(r"[|;,\n；，、]")
_FINER: Final = re.compile(r"[/・＋+&\s]+|\band\b|及び|および")


class UnknownTerritory(ValueError):  # noqa: N818 - reads as what happened
    """No country is called so. ``text`` is the part that is not understood."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self.text = text


@cache
def codes() -> frozenset[str]:
    """The codes of all countries (ISO 3166-1 alpha-2, and XK)."""
    return frozenset(
        code for code in map(str, Locale("en").territories) if len(code) == 2 and code not in _NO_COUNTRIES
    )


@cache
def _known() -> dict[str, str]:
    """Which code each word stands for: names in English and Japanese, codes of two and three letters."""
    found = {}
    for locale in (Locale("en"), locale_of("en"), locale_of("ja")):  # as exports and pages write them
        for code, name in locale.territories.items():
            if code in codes():
                found[normalize_header(name)] = found[normalize_header(name.replace("&", "and"))] = code
                found.setdefault(normalize_header(re.sub(r"\(.*?\)", "", name)), code)
    for alias, meant in get_global("territory_aliases").items():
        if len(alias) == 3 and alias.isalpha() and meant[0] in codes():
            found.setdefault(normalize_header(alias), meant[0])
    found |= {normalize_header(code): code for code in codes()}
    return found | dict(words("territories"))


def parse(text: str) -> tuple[str, ...]:
    """The codes in a cell, sorted; the whole world stands alone. Raises `UnknownTerritory`."""
    found = {code for part in _PARTS.split(text) if part.strip() for code in _codes_in(part)}
    return normal(found)


def normal(found: Iterable[str]) -> tuple[str, ...]:
    """Codes in their order, each once; nothing beside the whole world."""
    given = set(found)
    return (WORLD,) if WORLD in given else tuple(sorted(given))


def _codes_in(part: str) -> set[str]:
    """One name, or several parted by what may also stand in a name (・, &, blanks)."""
    whole = _known().get(normalize_header(part))
    if whole is not None:
        return {whole}
    pieces = [piece for piece in _FINER.split(part) if piece.strip()]
    found = {piece: _known().get(normalize_header(piece)) for piece in pieces}
    if len(pieces) < 2 or None in found.values():
        raise UnknownTerritory(part.strip())
    return {code for code in found.values() if code is not None}


def written(found: Iterable[str]) -> str:
    """The codes as they stand in exports and on the form; `parse` reads it back."""
    return " | ".join("worldwide" if code == WORLD else code for code in found)


def name(code: str, language: str) -> str:
    """The territory's name in the reader's language; the code itself where there is none."""
    return str(locale_of(language).territories.get(code, code))
