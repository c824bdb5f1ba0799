"""Guess the fields of a works list's columns from their values: wrappers around the shared pipeline."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from portal.lib.tables.headings import HeadingMatcher
from portal.lib.tables.mapping import MIN_GUESS_RATIO as MIN_MATCH_RATIO
from portal.lib.tables.mapping import SAMPLE_SIZE, map_columns, sample_values
from portal.works.fields.columns import ColumnMapping, WorkField
from portal.works.fields.schema import WORKS_SCHEMA

__all__ = ["MIN_MATCH_RATIO", "SAMPLE_SIZE", "guess_columns", "guess_headerless_mapping"]


def guess_columns(
    mapping: ColumnMapping, columns: Sequence[Sequence[str]], apart: frozenset[int] = frozenset()
) -> ColumnMapping:
    """Return *mapping* extended with guesses for missing fields. The positions in *apart* are skipped."""
    # Present the existing mapping as saved choices, which the pipeline does not override.
    matcher = HeadingMatcher(WORKS_SCHEMA, {str(n): key for n, key in enumerate(mapping.columns) if key})
    headings = [str(position) if key else "" for position, key in enumerate(mapping.columns)]
    samples = [
        [] if position in apart else sample_values(columns[position][mapping.row + 1 :])
        for position in range(len(headings))
    ]
    result = map_columns(matcher, headings, [""] * len(headings), samples)
    fields = tuple(WorkField(key) if key else None for key in result.fields)
    return replace(mapping, columns=fields, guessed=mapping.guessed | result.guessed)


def guess_headerless_mapping(columns: Sequence[Sequence[str]]) -> ColumnMapping:
    """Guess the mapping of a table that has no header row."""
    return guess_columns(ColumnMapping(-1, ("",) * len(columns), (None,) * len(columns)), columns)
