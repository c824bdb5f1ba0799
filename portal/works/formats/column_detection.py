"""What a column holds whose name says nothing: told by its values. Pure.

A guess is shown as one and can be corrected; so it is made only where nearly every value fits, and never
for a column that has been found by its name.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, Final

from portal.works.fields import cell_parsers as rules
from portal.works.fields.cell_parsers import CellError
from portal.works.fields.columns import TITLES, Column, ColumnMapping
from portal.works.fields.identifiers import Scheme

SAMPLE: Final = 300
"""Values of a column that are looked at."""
ENOUGH: Final = 0.9
"""So many of them must fit."""

_KANA = re.compile(r"[ァ-ヺー・ぁ-ゖ゛゜ｦ-ﾟ\s0-9０-９]*[ァ-ヺぁ-ゖｦ-ﾟ][ァ-ヺー・ぁ-ゖ゛゜ｦ-ﾟ\s0-9０-９!！?？]*")
_FULL_DATE = re.compile(r".*[0-9]{4}.*[-/.年].*[0-9]{1,2}.*")
_CHECKED: Final = (
    Column.isbn,
    Column.issn,
    Column.ismn,
    Column.isan,
    Column.eidr,
    Column.iswc,
    Column.grid,
    Column.isni,
    Column.gtin,
)
"""Schemes whose check character tells their numbers from others; ISBN before GTIN, which is every EAN."""


def by_values(
    mapping: ColumnMapping, columns: Sequence[Sequence[str]], apart: frozenset[int] = frozenset()
) -> ColumnMapping:
    """*mapping* with the columns that are told by their values, where no other column holds the same.

    Those at the places *apart* are not looked at: somebody has said that nothing is to be read from them.

    Where no name says which column holds titles, it is the one whose texts differ most from row to row.
    """
    found = list(mapping.columns)
    guessed = set(mapping.guessed)
    for place, column in enumerate(found):
        if column is None and place not in apart:
            one = _told(_values(columns[place], mapping.row), frozenset(c for c in found if c))
            if one is not None:
                found[place] = one
                guessed.add(place)
    if not mapping.has_title:
        free = [place for place, column in enumerate(found) if column is None and place not in apart]
        variety = {place: _variety(_values(columns[place], mapping.row)) for place in free}
        best = max(free, key=lambda place: (variety[place], -place), default=None)
        if best is not None and variety[best]:
            found[best] = Column.title_main
            guessed.add(best)
    return replace(mapping, columns=tuple(found), guessed=frozenset(guessed))


def without_names(columns: Sequence[Sequence[str]]) -> ColumnMapping:
    """What the columns of a table without column names hold."""
    return by_values(ColumnMapping(-1, tuple("" for _ in columns), tuple(None for _ in columns)), columns)


def _values(column: Sequence[str], head: int) -> list[str]:
    return [text.strip() for text in column[head + 1 : head + 1 + SAMPLE] if text.strip()]


def _variety(values: Sequence[str]) -> float:
    """How many different values with letters there are, as a part of all."""
    return len({text for text in values if any(char.isalpha() for char in text)}) / max(1, len(values))


def _told(values: Sequence[str], taken: frozenset[Column]) -> Column | None:
    if len(values) < 2:
        return None
    for column in _CHECKED:
        if column not in taken and Scheme(column.value) and _most(values, _is_checked(column)):
            return column
    if Column.url not in taken and _most(values, lambda text: text.startswith(("http://", "https://"))):
        return Column.url
    if Column.published not in taken and _most(
        values, lambda text: bool(_fits(rules.day, text)) and _is_date(text)
    ):
        return Column.published
    if Column.kind not in taken and _most(values, lambda text: _fits(rules.kind, text) is not None):
        return Column.kind
    if Column.reading not in taken and any(title in taken for title in TITLES) and _most(values, _is_kana):
        return Column.reading
    return None


def _most(values: Sequence[str], fits: Callable[[str], bool]) -> bool:
    return sum(map(fits, values)) >= ENOUGH * len(values)


def _is_checked(column: Column) -> Callable[[str], bool]:
    def fits(text: str) -> bool:
        found = _fits(lambda given: rules.identifiers(column, given), text)
        return bool(found) and found[0].checked

    return fits


def _is_date(text: str) -> bool:
    return bool(_FULL_DATE.fullmatch(text))


def _is_kana(text: str) -> bool:
    return bool(_KANA.fullmatch(text))


def _fits(rule: Callable[[str], Any], text: str) -> Any:
    try:
        return rule(text)
    except CellError:
        return None
