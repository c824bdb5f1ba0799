"""Bulk conversion of works to and from database rows. Private to this package."""

from __future__ import annotations

import json
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from json.encoder import encode_basestring
from typing import Any, Final, TypeVar

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core import normalization
from portal.core.gc_pause import no_search_for_cycles
from portal.works.fields.identifiers import Identifier
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import (
    DETAILS,
    Kind,
    Listing,
    WorkRow,
    co_owner_json,
    co_owners_of,
    details_json,
    details_of,
    identifiers_of,
)

Value = TypeVar("Value", bound=Hashable)

TEXTS: Final = ("title", "title_ja", "title_en", "romanised", "reading", "published", "url", "code")
"""Fields that are stored unchanged, each in its own column."""
SEARCHED: Final = ("reading", "title", "title_ja", "title_en", "romanised", "code")
"""The searchable fields. The reading comes first, so sorting by search text sorts by reading."""
COLUMNS: Final = (
    "title", "title_ja", "title_en", "romanised", "reading", "kind", "year", "published", "identifiers",
    "co_owners", "url", "code", "consent", "territories", "details",
)  # fmt: skip
"""The columns common to draft, staged and submitted works."""


def search_texts(works: WorkColumns) -> list[str]:
    """Return the normalized search text of each work."""
    fields = works.fields
    numbers = [" ".join(identifier.value for identifier in of_work) for of_work in fields["identifiers"]]
    return normalization.stored_each([*(fields[name] for name in SEARCHED), _others(works), numbers])


def sort_key(text: str) -> bytes:
    """Return a work's sort key: the start of its search text in UTF-8, which preserves the order."""
    return text[:24].encode()


def _others(works: WorkColumns) -> list[str]:
    return [" ".join(title.text for title in titles) for titles in works.fields["other_titles"]]


def columns_of(works: WorkColumns) -> dict[str, Sequence[Any]]:
    """Convert works to values of `STORED_COLUMNS` for the database driver, with JSON as text."""
    fields = works.fields
    return {
        **{name: fields[name] for name in TEXTS},
        "kind": _each(fields["kind"], lambda kind: kind.value),
        "year": _each(fields["published"], lambda published: int(published[:4]) if published else None),
        "identifiers": [
            _numbers(identifiers) if identifiers else "[]" for identifiers in fields["identifiers"]
        ],
        "co_owners": _each(
            fields["co_owners"], lambda co_owners: _json([co_owner_json(co_owner) for co_owner in co_owners])
        ),
        "consent": _each(fields["consent"], lambda consent: consent.value if consent else None),
        "territories": _each(fields["territories"], " ".join),
        "details": _details(works),
    }


def _details(works: WorkColumns) -> Sequence[str]:
    columns = [works.fields[name] for name in DETAILS]
    if not any(value not in {None, "", ()} for column in columns for value in set(column)):
        return ["{}"] * len(works)
    rows = list(zip(*columns, strict=True))
    return _each(rows, lambda values: _json(details_json(dict(zip(DETAILS, values, strict=True)))))


def _each(values: Sequence[Value], change: Callable[[Value], Any]) -> list[Any]:
    """Apply *change* to each value, calling it once per distinct value."""
    results = {value: change(value) for value in set(values)}
    return [results[value] for value in values]


def _numbers(identifiers: tuple[Identifier, ...]) -> str:
    """Serialize identifiers like `_canonical_json`. They differ in every row, so cannot be memoized."""
    parts = (
        f'["{item.scheme.value}",{encode_basestring(item.value)},{"true" if item.checked else "false"}]'
        for item in identifiers
    )
    return f"[{','.join(parts)}]"


def _json(value: Any) -> str:
    """Serialize to RFC 8785 form, which `json.dumps` gives for strings, integers, booleans and null."""
    return json.dumps(value, ensure_ascii=False, sort_keys=True, separators=(",", ":"))


@no_search_for_cycles()
def put(
    session: Session,
    table: sa.FromClause,
    whose: Mapping[str, str],
    works: WorkColumns,
    *,
    first: int = 1,
    more: Mapping[str, Sequence[Any]] | None = None,
) -> None:
    """Bulk insert works into the draft or staging table, numbered from *first*.

    *whose* holds the rest of the primary key, and *more* the columns specific to *table*.
    """
    texts = search_texts(works)
    db.bulk_copy(
        session,
        table,
        {
            **{name: [value] * len(works) for name, value in whose.items()},
            "number": range(first, first + len(works)),
            **columns_of(works),
            "search": texts,
            "sorted_by": list(map(sort_key, texts)),
            **(more or {}),
        },
    )


def row_of(work: Any) -> WorkRow:
    """Convert a stored work (a model instance or a decoded result row) to a `WorkRow`."""
    return WorkRow(
        **{name: getattr(work, name) for name in TEXTS},
        kind=Kind(work.kind),
        identifiers=identifiers_of(work.identifiers),
        co_owners=co_owners_of(work.co_owners),
        consent=Listing(work.consent) if work.consent else None,
        territories=tuple(work.territories.split()),
        **details_of(work.details),
    )


def raw(table: Any) -> list[sa.ColumnElement[Any]]:
    """Return `STORED_COLUMNS` as expressions that select the stored values without decoding JSON."""
    return [
        sa.type_coerce(getattr(table, name), sa.Text) if name != "year" else table.year for name in COLUMNS
    ]


def works_of(rows: Iterable[Sequence[Any]]) -> WorkColumns:
    """Convert rows selected with `raw_work_columns` to works."""
    columns = dict(zip(COLUMNS, zip(*rows, strict=True), strict=False))
    if not columns:
        return WorkColumns.of(())
    defaults = {name: getattr(WorkRow(""), name) for name in DETAILS}
    details = [
        defaults if text == "{}" else defaults | details_of(json.loads(text)) for text in columns["details"]
    ]
    return WorkColumns(
        {
            **{name: columns[name] for name in TEXTS},
            "kind": _each(columns["kind"], Kind),
            "identifiers": _each(columns["identifiers"], lambda text: identifiers_of(json.loads(text))),
            "co_owners": _each(columns["co_owners"], lambda text: co_owners_of(json.loads(text))),
            "consent": _each(columns["consent"], lambda consent: Listing(consent) if consent else None),
            "territories": _each(columns["territories"], lambda text: tuple(text.split())),
            **{name: [work_details[name] for work_details in details] for name in DETAILS},
            "line": [0] * len(columns["title"]),
        }
    )


# --- Digest ---


def json_rows(columns: Mapping[str, Sequence[Any]]) -> Iterable[str]:
    """Yield the RFC 8785 text of `WorkRow.as_json` for each work.

    *columns* come from `to_stored_columns` or `raw_work_columns`. Stored JSON is copied verbatim, so
    serializing 100,000 works takes less time than building their `WorkRow` objects would.
    """
    quoted = {name: map(encode_basestring, columns[name]) for name in (*TEXTS, "kind")}
    consents = _each(columns["consent"], lambda value: "null" if value is None else encode_basestring(value))
    years = _each(columns["year"], lambda value: "null" if value is None else str(value))
    territories = _each(
        columns["territories"], lambda text: f'"territories":{_json(text.split())},' if text else ""
    )
    details = _each(columns["details"], lambda text: "" if text == "{}" else f'"details":{text},')
    order = ("code", "published", "reading", "romanised", "title", "title_en", "title_ja", "url", "kind")
    for code, published, reading, romanised, title, title_en, title_ja, url, kind, *rest in zip(
        *(quoted[name] for name in order),
        columns["co_owners"],
        consents,
        details,
        columns["identifiers"],
        territories,
        years,
        strict=True,
    ):
        co_owners, consent, detail, identifiers, territory, year = rest
        yield (
            f'{{"co_owners":{co_owners},"code":{code},"consent":{consent},{detail}"identifiers":{identifiers},'
            f'"kind":{kind},"published":{published},"reading":{reading},"romanised":{romanised},{territory}'
            f'"title":{title},"title_en":{title_en},"title_ja":{title_ja},"url":{url},"year":{year}}}'
        )
