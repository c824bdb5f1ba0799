"""Guess a column's field from its values when its header is missing or unknown.

Guesses are marked as such and the user can correct them. A guess is made only if nearly every value fits, and
never for a column that was recognised by its header.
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
"""Number of values inspected per column."""
ENOUGH: Final = 0.9
"""The fraction of values that must fit."""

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
"""Schemes that can be recognised by their check character. ISBN precedes GTIN, which matches any EAN."""


def by_values(
    mapping: ColumnMapping, columns: Sequence[Sequence[str]], apart: frozenset[int] = frozenset()
) -> ColumnMapping:
    """Return *mapping* extended with guesses for fields that no other column holds.

    Positions in *apart* are skipped, because the user chose to ignore them. If no header names a title
    column, the column with the most varied texts is taken as the title.
    """
    fields = list(mapping.columns)
    guessed = set(mapping.guessed)
    for position, column in enumerate(fields):
        if column is None and position not in apart:
            guess = _told(_values(columns[position], mapping.row), frozenset(c for c in fields if c))
            if guess is not None:
                fields[position] = guess
                guessed.add(position)
    if not mapping.has_title:
        free = [
            position for position, column in enumerate(fields) if column is None and position not in apart
        ]
        variety = {position: _variety(_values(columns[position], mapping.row)) for position in free}
        best = max(free, key=lambda position: (variety[position], -position), default=None)
        if best is not None and variety[best]:
            fields[best] = Column.title_main
            guessed.add(best)
    return replace(mapping, columns=tuple(fields), guessed=frozenset(guessed))


def without_names(columns: Sequence[Sequence[str]]) -> ColumnMapping:
    """Guess the mapping of a table that has no header row."""
    return by_values(ColumnMapping(-1, tuple("" for _ in columns), tuple(None for _ in columns)), columns)


def _values(column: Sequence[str], header_row: int) -> list[str]:
    return [text.strip() for text in column[header_row + 1 : header_row + 1 + SAMPLE] if text.strip()]


def _variety(values: Sequence[str]) -> float:
    """Return the number of distinct values that contain letters, as a fraction of all values."""
    return len({text for text in values if any(char.isalpha() for char in text)}) / max(1, len(values))


def _told(values: Sequence[str], used: frozenset[Column]) -> Column | None:
    if len(values) < 2:
        return None
    for column in _CHECKED:
        if column not in used and Scheme(column.value) and _most(values, _is_checked(column)):
            return column
    if Column.url not in used and _most(values, lambda text: text.startswith(("http://", "https://"))):
        return Column.url
    if Column.published not in used and _most(
        values, lambda text: bool(_fits(rules.day, text)) and _is_date(text)
    ):
        return Column.published
    if Column.kind not in used and _most(values, lambda text: _fits(rules.kind, text) is not None):
        return Column.kind
    if Column.reading not in used and any(title in used for title in TITLES) and _most(values, _is_kana):
        return Column.reading
    return None


def _most(values: Sequence[str], fits: Callable[[str], bool]) -> bool:
    return sum(map(fits, values)) >= ENOUGH * len(values)


def _is_checked(column: Column) -> Callable[[str], bool]:
    def fits(text: str) -> bool:
        identifiers = _fits(lambda cell: rules.identifiers(column, cell), text)
        return bool(identifiers) and identifiers[0].checked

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
