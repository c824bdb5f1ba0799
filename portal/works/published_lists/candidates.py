"""Build the SQL condition that selects the rows of a published list that may match a work.

SQL rules out a cell only if it has a plain form whose key is certain, and no work has that key. Every other
cell goes to the Python parsers, so they need no second implementation here.

A new rule for normalising titles must also be added here.
"""

import json
import re
from collections.abc import Mapping
from typing import Final

import duckdb

from portal.works.fields.columns import TITLE_FIELDS
from portal.works.published_lists.matching import WorkIndex

# The nine digits before the check digit are the same in an ISBN-10, its ISBN-13 and its barcode.
_NUMBER: Final = (
    r"""WHEN regexp_full_match(@, '(\d-?){9}[\dX]|(\d-?){11,13}\d') THEN right(replace(@, '-', ''), 10)[:9]"""
)
_ISRC: Final = r"""WHEN regexp_full_match(@, '[A-Z]{2}-?[A-Z\d]{3}-?\d\d-?\d{5}') THEN replace(@, '-', '')"""
_ASIN: Final = r"""WHEN regexp_full_match(@, 'B0[A-Z\d]{8}') THEN @"""
_IMDB: Final = r"""WHEN regexp_full_match(@, '(tt)?\d+') THEN ltrim(@, 't0')"""
_VIDEO_URL: Final = r"""
    WHEN regexp_full_match(@, 'https?://((www\.)?youtube\.com/watch\?v=|youtu\.be/)[\w-]{11}')
    THEN right(@, 11)
"""
# A link to a registry holds an identifier. Any other can only equal a URL on the same host.
_HOST: Final = r"""
    WHEN regexp_full_match(@, 'https?://[a-z\d-]+(\.[a-z\d-]+)+(/[\w./%?=&#~+:()!*-]*)?')
        AND NOT regexp_matches(split_part(@, '/', 3),
            'youtu|imdb|amazon\.|doi|issn|isni|wikidata|ndl|mediaarts')
    THEN regexp_replace(split_part(@, '/', 3), '^(www\.)+', '')
"""
_PLAIN_KEYS: Final = {
    "isbn": f"{_NUMBER} {_ASIN}",
    "asin": f"{_NUMBER} {_ASIN}",
    "gtin": _NUMBER,
    "identifiers": f"{_NUMBER} {_ASIN} {_VIDEO_URL}",
    "isrc": _ISRC,
    "imdb": _IMDB,
    "youtube": f"WHEN strlen(@) = 11 AND length(@) = 11 THEN @ {_VIDEO_URL}",
    "url": f"{_VIDEO_URL} {_HOST}",
}
"""By field, the branches of a CASE that gives the `_shorten_key` of a plain cell. ``@`` is the cell."""
_TITLE: Final = r"""
    strlen(@) > 500 OR NOT regexp_full_match(@, '[A-Za-z\d][A-Za-z\d :,.!?''-]*')
    OR regexp_matches(lower(@), ' -|, (the|a|or)|novel|memoir|season|part|\b(ii|iii|iv|vi|vii|viii|ix)\b')
    OR regexp_matches(lower(@), '(volume|vol|book|bk|no)\.? ?\d|\bs\d')
    OR regexp_replace(lower(@), '^(the|an?) |[^a-z\d]+', '', 'g') IN (FROM titles)
    OR regexp_replace(lower(split_part(@, ':', 1)), '^(the|an?) |[^a-z\d]+', '', 'g') IN (FROM titles)
"""
"""A plain title is ASCII, and has no brackets, dash, trailing article or word that `matching` rewrites."""
_SUPPORTING_FIELDS: Final = frozenset({"creators", "family_name", "given_name", "published"})
"""Fields that match only together with a title."""


def prepare_condition(
    connection: duckdb.DuckDBPyConnection, index: WorkIndex, columns: Mapping[int, str]
) -> str:
    """Load the works' keys, and return a condition on cells named by position: ``c0``, ``c1`` and so on."""
    titles = list(index.title_keys) if set(TITLE_FIELDS) & set(columns.values()) else []
    for table, keys in (("keys", list(set(map(_shorten_key, index.keys)))), ("titles", titles)):
        # One JSON text is bound much faster than a Python list.
        connection.execute(f"CREATE TABLE {table} AS SELECT unnest(?::JSON::VARCHAR[])", [json.dumps(keys)])
    conditions = ["false"]
    for position, column in columns.items():
        if column in _SUPPORTING_FIELDS or (column in {*TITLE_FIELDS, "volume"} and not titles):
            continue
        condition = _TITLE if column in TITLE_FIELDS else "true"
        if column in _PLAIN_KEYS:
            condition = f"coalesce((CASE {_PLAIN_KEYS[column]} END) IN (FROM keys), true)"
        conditions.append(f"(@ <> '' AND ({condition}))".replace("@", f"c{position:d}"))
    return " OR ".join(conditions)


def _shorten_key(key: str) -> str:
    """Return the part of an identifier's or URL's key that SQL compares."""
    if key.isdecimal():
        return key.zfill(10)[-10:-1]
    scheme, _, value = key.partition(":")
    if scheme.isalpha():
        return value.lstrip("t0") if scheme == "imdb" else value
    if key.startswith(("youtube.com/watch?v=", "youtu.be/")):
        return key[-11:]
    return re.sub(r"(?s)^(?:www\.)+|[/?#].*", "", key)
