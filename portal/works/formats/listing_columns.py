"""Find the works that a second listing column restricts, such as "Confidential" beside "Listing"."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Sequence
from typing import Final

from portal.lib.spreadsheets.table import Grid
from portal.lib.tables.headings import Exactness, HeadingMatcher
from portal.lib.tables.reader import MappedTable
from portal.lib.tables.values.text import is_negation
from portal.works.fields.cell_parsers import CellError, parse_listing
from portal.works.fields.columns import WorkField, load_synonyms, normalize_header
from portal.works.fields.schema import WORKS_SCHEMA
from portal.works.fields.work import WorkListing

_NEGATED_HEADINGS: Final = tuple(load_synonyms("negated_columns"))
_CLEAR_HEADINGS: Final = frozenset(load_synonyms("columns")).difference(_NEGATED_HEADINGS)
_NOT_CONFIDENTIAL: Final = frozenset(
    {"no", "n", "false", "0", "-", "ー", "×", "✕", "✗", "☐", "いいえ", "public", "公開"}
)
"""The answers under "Confidential" that restrict nothing. "x" is absent, because it can be a tick."""


def find_restrictions(grid: Grid, table: MappedTable) -> Iterator[tuple[int, WorkListing, str, str]]:
    """Yield (row index, listing, heading, text) for each restricting cell of an unmapped listing column."""
    matcher, layout = HeadingMatcher(WORKS_SCHEMA, {}), table.layout
    for position, (heading, key) in enumerate(zip(layout.headings, layout.fields, strict=True)):
        matches = [match for match in matcher.match(heading) if match.key == WorkField.consent]
        if key or not matches:
            continue
        name = normalize_header(heading)
        is_clear = matches[0].exactness < Exactness.weak
        is_negated = (
            name not in _CLEAR_HEADINGS
            and matches[0].exactness is not Exactness.weak
            and (name.startswith(_NEGATED_HEADINGS) or name.endswith(_NEGATED_HEADINGS))
        )
        column = grid.columns[position]
        listings = {text: _read_cell(text, is_negated=is_negated, is_clear=is_clear) for text in set(column)}
        texts = dict(zip(grid.lines, column, strict=True))
        for index, line in enumerate(table.lines):
            if (listing := listings[texts[line]]) is not WorkListing.public:
                yield index, listing, heading, texts[line]


def find_listing_mark(cells: Sequence[str]) -> str:
    """Return the first value of a column that holds only a few short answers, such as yes and no."""
    texts = [text for text in dict.fromkeys(cells) if text.strip()]
    are_answers = len(texts) <= 4 and all(re.fullmatch(r"[01]|\D{1,5}", text) for text in texts)
    return texts[0] if texts and are_answers else ""


def _read_cell(text: str, *, is_negated: bool, is_clear: bool) -> WorkListing:
    """Return the widest listing that a cell allows. Unknown words count only under a clear heading."""
    word = unicodedata.normalize("NFKC", text).casefold().strip()
    if not word:
        return WorkListing.public
    if is_negated:
        return WorkListing.public if word in _NOT_CONFIDENTIAL or is_negation(text) else WorkListing.withheld
    try:
        return parse_listing(word) or WorkListing.public
    except CellError:
        return WorkListing.withheld if is_clear else WorkListing.public
