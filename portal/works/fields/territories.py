"""Parse and format the territories in which rights are claimed, as ISO 3166-1 country codes."""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import cache
from typing import Final

from babel.core import Locale, get_global

from portal.core.i18n.dates import get_babel_locale
from portal.works.fields.columns import load_synonyms, normalize_header

WORLD: Final = "001"
"""The UN M.49 code for the whole world, as used by CLDR."""

# CLDR territories that are not ISO 3166-1 countries: reserved codes, unions, subregions and pseudo-codes.
_NON_COUNTRIES: Final = frozenset(
    {"AC", "CP", "CQ", "DG", "EA", "EU", "EZ", "IC", "QO", "TA", "UN", "XA", "XB", "ZZ"}
)
MAX_TERRITORIES: Final = 250
_SEPARATORS: Final = re.compile(r"[|;,\n；，、]")
_AMBIGUOUS_SEPARATORS: Final = re.compile(r"[/・＋+&\s]+|\band\b|及び|および")


class UnknownTerritoryError(ValueError):
    """The text does not name a country. ``text`` is the unrecognised part."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self.text = text


@cache
def get_country_codes() -> frozenset[str]:
    """Return all country codes (ISO 3166-1 alpha-2, plus XK)."""
    return frozenset(
        code for code in map(str, Locale("en").territories) if len(code) == 2 and code not in _NON_COUNTRIES
    )


@cache
def _load_territory_lookup() -> dict[str, str]:
    """Map normalized English and Japanese names and two- and three-letter codes to territory codes."""
    lookup = {}
    # Include the names used in exports and pages.
    for locale in (Locale("en"), get_babel_locale("en"), get_babel_locale("ja")):
        for code, name in locale.territories.items():
            if code in get_country_codes():
                lookup[normalize_header(name)] = lookup[normalize_header(name.replace("&", "and"))] = code
                lookup.setdefault(normalize_header(re.sub(r"\(.*?\)", "", name)), code)
    for alias, targets in get_global("territory_aliases").items():
        if len(alias) == 3 and alias.isalpha() and targets[0] in get_country_codes():
            lookup.setdefault(normalize_header(alias), targets[0])
    lookup |= {normalize_header(code): code for code in get_country_codes()}
    return lookup | dict(load_synonyms("territories"))


def parse_territory_list(text: str) -> tuple[str, ...]:
    """Return the sorted codes in a cell, or only `WORLD` if present. Raise `UnknownTerritoryError`."""
    parsed = {code for part in _SEPARATORS.split(text) if part.strip() for code in _parse_part(part)}
    return normalize_territories(parsed)


def normalize_territories(found: Iterable[str]) -> tuple[str, ...]:
    """Sort and deduplicate codes. If they include `WORLD`, return only that."""
    unique = set(found)
    return (WORLD,) if WORLD in unique else tuple(sorted(unique))


def _parse_part(part: str) -> set[str]:
    """Parse one name, or several separated by characters that also occur in names (・, &, spaces)."""
    whole = _load_territory_lookup().get(normalize_header(part))
    if whole is not None:
        return {whole}
    pieces = [piece for piece in _AMBIGUOUS_SEPARATORS.split(part) if piece.strip()]
    code_by_piece = {piece: _load_territory_lookup().get(normalize_header(piece)) for piece in pieces}
    if len(pieces) < 2 or None in code_by_piece.values():
        raise UnknownTerritoryError(part.strip())
    return {code for code in code_by_piece.values() if code is not None}


def format_territories(found: Iterable[str]) -> str:
    """Format codes for exports and forms. `parse_territory_list` reads the result back."""
    return " | ".join("worldwide" if code == WORLD else code for code in found)


def get_territory_name(code: str, language: str) -> str:
    """Return the territory's name in *language*, or the code if it has no name."""
    return str(get_babel_locale(language).territories.get(code, code))
