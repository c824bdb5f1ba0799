"""Guess a column's field from its values when its header is missing or unknown.

Guesses are marked as such and the user can correct them. A guess is made only if nearly every value fits, and
never for a column that was recognised by its header.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, Final

from portal.works.fields import cell_parsers
from portal.works.fields.cell_parsers import CellError
from portal.works.fields.columns import TITLE_FIELDS, ColumnMapping, WorkField
from portal.works.fields.identifiers import IdentifierScheme

SAMPLE_SIZE: Final = 300
"""Number of values inspected per column."""
MIN_MATCH_RATIO: Final = 0.9
"""The fraction of values that must fit."""

_KANA = re.compile(r"[ァ-ヺー・ぁ-ゖ゛゜ｦ-ﾟ\s0-9０-９]*[ァ-ヺぁ-ゖｦ-ﾟ][ァ-ヺー・ぁ-ゖ゛゜ｦ-ﾟ\s0-9０-９!！?？]*")
_FULL_DATE = re.compile(r".*[0-9]{4}.*[-/.年].*[0-9]{1,2}.*")
_CHECKSUM_COLUMNS: Final = (
    WorkField.isbn,
    WorkField.issn,
    WorkField.ismn,
    WorkField.isan,
    WorkField.eidr,
    WorkField.iswc,
    WorkField.grid,
    WorkField.isni,
    WorkField.gtin,
)
"""Schemes that can be recognised by their check character. ISBN precedes GTIN, which matches any EAN."""


def guess_columns(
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
            guess = _guess_field(
                _sample_values(columns[position], mapping.row), frozenset(c for c in fields if c)
            )
            if guess is not None:
                fields[position] = guess
                guessed.add(position)
    if not mapping.has_title:
        free = [
            position for position, column in enumerate(fields) if column is None and position not in apart
        ]
        variety = {
            position: _distinct_ratio(_sample_values(columns[position], mapping.row)) for position in free
        }
        best = max(free, key=lambda position: (variety[position], -position), default=None)
        if best is not None and variety[best]:
            fields[best] = WorkField.title_main
            guessed.add(best)
    return replace(mapping, columns=tuple(fields), guessed=frozenset(guessed))


def guess_headerless_mapping(columns: Sequence[Sequence[str]]) -> ColumnMapping:
    """Guess the mapping of a table that has no header row."""
    return guess_columns(ColumnMapping(-1, tuple("" for _ in columns), tuple(None for _ in columns)), columns)


def _sample_values(column: Sequence[str], header_row: int) -> list[str]:
    return [text.strip() for text in column[header_row + 1 : header_row + 1 + SAMPLE_SIZE] if text.strip()]


def _distinct_ratio(values: Sequence[str]) -> float:
    """Return the number of distinct values that contain letters, as a fraction of all values."""
    return len({text for text in values if any(char.isalpha() for char in text)}) / max(1, len(values))


def _guess_field(values: Sequence[str], used: frozenset[WorkField]) -> WorkField | None:
    if len(values) < 2:
        return None
    for column in _CHECKSUM_COLUMNS:
        if (
            column not in used
            and IdentifierScheme(column.value)
            and _most_values_match(values, _make_checksum_test(column))
        ):
            return column
    if WorkField.url not in used and _most_values_match(
        values, lambda text: text.startswith(("http://", "https://"))
    ):
        return WorkField.url
    if WorkField.published not in used and _most_values_match(
        values, lambda text: bool(_try_parse(cell_parsers.parse_partial_date, text)) and _is_date(text)
    ):
        return WorkField.published
    if WorkField.kind not in used and _most_values_match(
        values, lambda text: _try_parse(cell_parsers.parse_work_kind, text) is not None
    ):
        return WorkField.kind
    if (
        WorkField.reading not in used
        and any(title in used for title in TITLE_FIELDS)
        and _most_values_match(values, _is_kana)
    ):
        return WorkField.reading
    return None


def _most_values_match(values: Sequence[str], fits: Callable[[str], bool]) -> bool:
    return sum(map(fits, values)) >= MIN_MATCH_RATIO * len(values)


def _make_checksum_test(column: WorkField) -> Callable[[str], bool]:
    def fits(text: str) -> bool:
        identifiers = _try_parse(lambda cell: cell_parsers.parse_identifiers(column, cell), text)
        return bool(identifiers) and identifiers[0].checked

    return fits


def _is_date(text: str) -> bool:
    return bool(_FULL_DATE.fullmatch(text))


def _is_kana(text: str) -> bool:
    return bool(_KANA.fullmatch(text))


def _try_parse(rule: Callable[[str], Any], text: str) -> Any:
    try:
        return rule(text)
    except CellError:
        return None
