"""Header lookups that the shared table pipeline has replaced, unused limits, and former uses of claims."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage
from portal.lib.tables.header import HEADER_SEARCH_ROWS, find_header
from portal.lib.tables.headings import HeadingMatcher
from portal.lib.tables.mapping import map_columns, sample_values
from portal.lib.tables.schema import TableField, TableSchema
from portal.works import service as works
from portal.works.claim_rules import DIFFERENT_WORKS
from portal.works.fields.columns import (
    TITLE_FIELDS,
    ColumnMapping,
    SavedColumnChoices,
    WorkField,
    list_synonyms,
)
from portal.works.fields.schema import WORKS_SCHEMA
from portal.works.matching.keys import unpack_match_keys
from portal.works.models import SubmittedKeys

_HEADINGS_SCHEMA: Final = TableSchema(
    "works",
    [
        TableField(
            column,
            LazyMessage(column),
            list_synonyms("columns", column) + list_synonyms("weak_columns", column),
        )
        for column in WorkField
    ],
    required=[TITLE_FIELDS],
    max_rows=0,
    max_bytes=0,
)


def field_for_header(name: str) -> WorkField | None:
    """Return the field for the header *name*, which may be bilingual (``題名 / Title``), or None."""
    return map_header_row(0, [name]).columns[0]


def find_mapping(
    rows: Sequence[Sequence[str]], remembered: SavedColumnChoices | None = None
) -> ColumnMapping | None:
    """Find the header row among the first 25 and map its columns. Return None if none names a title."""
    width = max(map(len, rows), default=0)
    padded = [(*row, *[""] * (width - len(row))) for row in rows[:HEADER_SEARCH_ROWS]]
    header = find_header(HeadingMatcher(_HEADINGS_SCHEMA, remembered or {}), padded)
    if header is None:
        return None
    index = header.index
    mapping = map_header_row(index, rows[index], rows[index - 1] if index else (), remembered)
    return mapping if mapping.has_title else None


def map_header_row(
    number: int, row: Sequence[str], above: Sequence[str] = (), remembered: SavedColumnChoices | None = None
) -> ColumnMapping:
    """Map the columns using *row* as the header. An unknown name is retried with the cell *above*."""
    names = tuple(name.strip() for name in row)
    upper = [*above, *[""] * len(row)][: len(row)]
    keys = map_columns(
        HeadingMatcher(_HEADINGS_SCHEMA, remembered or {}), names, upper, [()] * len(row)
    ).fields
    return ColumnMapping(number, names, tuple(WorkField(key) if key else None for key in keys))


MAX_TERRITORIES: Final = 250


RAW_PREVIEW_ROWS: Final = 12
"""Number of raw rows from the top of a file that the preview shows."""


# --- Guessing columns from their values ---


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


def settle_claims(acts: Iterable[Actor], campaign_id: str) -> int:
    """Have the members mark every title that another also claims as jointly owned; return the count.

    Doubtful matches are marked as different works instead, and are not counted.
    """
    titles: set[str] = set()
    for act in acts:
        assert act.member_id is not None
        scope = {"campaign_id": campaign_id, "member_id": act.member_id}
        claims = [claim for claim in db.read(works.list_own_claims, act, **scope) if claim.needs_action]
        if keys := [claim.key for claim in claims if claim.is_doubtful]:
            db.run(works.answer_claims, act, **scope, keys=keys, answer=DIFFERENT_WORKS)
        if keys := [claim.key for claim in claims if not claim.is_doubtful]:
            db.run(works.mark_joint, act, **scope, keys=keys)
            titles.update(keys)
    return len(titles)


def filter_submitted_keys(
    session: Session, submission_id: str | None, hashes: Collection[str]
) -> frozenset[str]:
    """Return those *hashes* (as for `find_numbers_by_key`) that a work in the submission has."""
    packed = session.get(SubmittedKeys, submission_id) if submission_id else None
    if packed is None:
        return frozenset()
    keys = frozenset(unpack_match_keys(packed.keys))
    return frozenset(digest for digest in hashes if unpack_match_keys(bytes.fromhex(digest)[:8])[0] in keys)
