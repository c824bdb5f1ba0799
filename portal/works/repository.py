"""Convert works to and from database rows in bulk, and order them. Private to this package.

Only tests enforce that these bulk writes match `portal.works.models`, and that JSON columns are canonical
(RFC 8785), as a submission's digest needs.
"""

import json
from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from json.encoder import encode_basestring
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core import normalization
from portal.core.gc_pause import pause_gc
from portal.works.dto import NumberedRow
from portal.works.fields.identifiers import Identifier
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import (
    DETAIL_FIELDS,
    WorkKind,
    WorkListing,
    WorkRow,
    co_owner_to_json,
    co_owners_from_json,
    details_from_json,
    details_to_json,
    identifiers_from_json,
)
from portal.works.models import (
    DraftWork,
    SubmittedText,
    SubmittedWork,
)

TEXT_FIELDS: Final = ("title", "title_ja", "title_en", "romanised", "reading", "published", "url", "code")
"""Fields that are stored unchanged, each in its own column."""
SEARCH_FIELDS: Final = ("reading", "title", "title_ja", "title_en", "romanised", "code")
"""The searchable fields. The reading comes first, so sorting by search text sorts by reading."""
STORED_COLUMNS: Final = (
    "title", "title_ja", "title_en", "romanised", "reading", "kind", "year", "published", "identifiers",
    "co_owners", "url", "code", "consent", "territories", "details",
)  # fmt: skip
"""The columns common to draft, staged and submitted works."""


def build_work_search_texts(works: WorkColumns) -> list[str]:
    """Return the normalized search text of each work."""
    fields = works.fields
    details = [
        " ".join((*(identifier.value for identifier in identifiers), *creators))
        for identifiers, creators in zip(fields["identifiers"], fields["creators"], strict=True)
    ]
    return normalization.build_search_texts(
        [*(fields[name] for name in SEARCH_FIELDS), _join_other_titles(works), details]
    )


def sort_key(text: str) -> bytes:
    """Return a work's sort key: the start of its search text in UTF-8, which preserves the order."""
    return text[:24].encode()


def _join_other_titles(works: WorkColumns) -> list[str]:
    return [" ".join(title.text for title in titles) for titles in works.fields["other_titles"]]


def to_stored_columns(works: WorkColumns) -> dict[str, Sequence[Any]]:
    """Convert works to values of `STORED_COLUMNS` for the database driver, with JSON as text."""
    fields = works.fields
    return {
        **{name: fields[name] for name in TEXT_FIELDS},
        "kind": _map_distinct(fields["kind"], lambda kind: kind.value),
        "year": _map_distinct(
            fields["published"], lambda published: int(published[:4]) if published else None
        ),
        "identifiers": [
            _serialize_identifiers(identifiers) if identifiers else "[]"
            for identifiers in fields["identifiers"]
        ],
        "co_owners": _map_distinct(
            fields["co_owners"],
            lambda co_owners: _canonical_json([co_owner_to_json(co_owner) for co_owner in co_owners]),
        ),
        "consent": _map_distinct(fields["consent"], lambda consent: consent.value if consent else None),
        "territories": _map_distinct(fields["territories"], " ".join),
        "details": _serialize_details(works),
    }


def _serialize_details(works: WorkColumns) -> Sequence[str]:
    columns = [works.fields[name] for name in DETAIL_FIELDS]
    if not any(value not in {None, "", ()} for column in columns for value in set(column)):
        return ["{}"] * len(works)
    rows = list(zip(*columns, strict=True))
    return _map_distinct(
        rows, lambda values: _canonical_json(details_to_json(dict(zip(DETAIL_FIELDS, values, strict=True))))
    )


def _map_distinct[Value: Hashable](values: Sequence[Value], convert: Callable[[Value], Any]) -> list[Any]:
    """Apply *convert* to each value, calling it once per distinct value."""
    results = {value: convert(value) for value in set(values)}
    return [results[value] for value in values]


def _serialize_identifiers(identifiers: tuple[Identifier, ...]) -> str:
    """Serialize identifiers like `_canonical_json`. They differ in every row, so cannot be memoized."""
    parts = (
        f'["{item.scheme.value}",{encode_basestring(item.value)},{"true" if item.checked else "false"}]'
        for item in identifiers
    )
    return f"[{','.join(parts)}]"


def _canonical_json(value: Any) -> str:
    """Serialize to RFC 8785 form, which `json.dumps` gives for strings, integers, booleans and null."""
    return json.dumps(value, ensure_ascii=False, sort_keys=True, separators=(",", ":"))


@pause_gc()
def insert_works(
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
    texts = build_work_search_texts(works)
    db.bulk_copy(
        session,
        table,
        {
            **{name: [value] * len(works) for name, value in whose.items()},
            "number": range(first, first + len(works)),
            **to_stored_columns(works),
            "search": texts,
            "sorted_by": list(map(sort_key, texts)),
            **(more or {}),
        },
    )


def to_work_row(work: Any) -> WorkRow:
    """Convert a stored work (a model instance or a decoded result row) to a `WorkRow`."""
    return WorkRow(
        **{name: getattr(work, name) for name in TEXT_FIELDS},
        kind=WorkKind(work.kind),
        identifiers=identifiers_from_json(work.identifiers),
        co_owners=co_owners_from_json(work.co_owners),
        consent=WorkListing(work.consent) if work.consent else None,
        territories=tuple(work.territories.split()),
        **details_from_json(work.details),
    )


def raw_work_columns(table: Any) -> list[sa.ColumnElement[Any]]:
    """Return `STORED_COLUMNS` as expressions that select the stored values without decoding JSON."""
    return [
        sa.type_coerce(getattr(table, name), sa.Text) if name != "year" else table.year
        for name in STORED_COLUMNS
    ]


def works_from_raw_rows(rows: Iterable[Sequence[Any]]) -> WorkColumns:
    """Convert rows selected with `raw_work_columns` to works."""
    columns = dict(zip(STORED_COLUMNS, zip(*rows, strict=True), strict=False))
    if not columns:
        return WorkColumns.from_rows(())
    defaults = {name: getattr(WorkRow(""), name) for name in DETAIL_FIELDS}
    details = [
        defaults if text == "{}" else defaults | details_from_json(json.loads(text))
        for text in columns["details"]
    ]
    return WorkColumns(
        {
            **{name: columns[name] for name in TEXT_FIELDS},
            "kind": _map_distinct(columns["kind"], WorkKind),
            "identifiers": _map_distinct(
                columns["identifiers"], lambda text: identifiers_from_json(json.loads(text))
            ),
            "co_owners": _map_distinct(
                columns["co_owners"], lambda text: co_owners_from_json(json.loads(text))
            ),
            "consent": _map_distinct(
                columns["consent"], lambda consent: WorkListing(consent) if consent else None
            ),
            "territories": _map_distinct(columns["territories"], lambda text: tuple(text.split())),
            **{name: [work_details[name] for work_details in details] for name in DETAIL_FIELDS},
            "line": [0] * len(columns["title"]),
        }
    )


def is_among(column: sa.SQLColumnExpression[int], numbers: Collection[int]) -> sa.ColumnElement[bool]:
    """Return an IN condition for any number of row numbers, which may exceed the limit on parameters."""
    return column.in_(sa.bindparam(None, sorted(numbers), expanding=True, literal_execute=True))


# --- Digest ---


def iter_canonical_rows(columns: Mapping[str, Sequence[Any]]) -> Iterable[str]:
    """Yield the RFC 8785 text of `WorkRow.as_json` for each work.

    *columns* come from `to_stored_columns` or `raw_work_columns`. Stored JSON is copied verbatim, so
    serializing 100,000 works takes less time than building their `WorkRow` objects would.
    """
    quoted = {name: map(encode_basestring, columns[name]) for name in (*TEXT_FIELDS, "kind")}
    consents = _map_distinct(
        columns["consent"], lambda value: "null" if value is None else encode_basestring(value)
    )
    years = _map_distinct(columns["year"], lambda value: "null" if value is None else str(value))
    territories = _map_distinct(
        columns["territories"], lambda text: f'"territories":{_canonical_json(text.split())},' if text else ""
    )
    details = _map_distinct(columns["details"], lambda text: "" if text == "{}" else f'"details":{text},')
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


# --- Ordering ---


def primary_key_hint(table: type[DraftWork | SubmittedWork | SubmittedText]) -> sa.ColumnElement[bool]:
    """Return an always-true condition that makes SQLite scan a list by its primary key.

    Without it, SQLite may choose the title index and look up each row separately. For this package only.
    """
    return table.number > 0


def order_by_numbers(numbers: Sequence[int], works: Iterable[Any]) -> tuple[NumberedRow, ...]:
    """Convert stored works to rows in the order of *numbers*. For this package only."""
    rows = {work.number: to_work_row(work) for work in works}
    return tuple(NumberedRow(number, rows[number]) for number in numbers if number in rows)


def works_order_by(
    table: type[DraftWork | SubmittedWork], sorted_by: Any, sort: str, *, descending: bool
) -> list[sa.ColumnElement[Any]]:
    """Return the ORDER BY clauses for works. *sorted_by* is the column that sorts them by reading."""
    column = {"number": table.number, "title": sorted_by, "kind": table.kind, "year": table.year}[sort]
    direction = column.desc() if descending else column.asc()
    # Only the year can be null. NULLS LAST on the other columns would prevent the use of an index.
    tiebreaker = table.number.desc() if descending and sort != "year" else table.number.asc()
    return [sa.nulls_last(direction) if sort == "year" else direction, tiebreaker]


def load_draft_works(session: Session, list_id: str) -> tuple[Sequence[int], WorkColumns]:
    """Return a list's row numbers and works, in order."""
    query = (
        sa.select(DraftWork.number, *raw_work_columns(DraftWork))
        .where(DraftWork.list_id == list_id)
        .order_by(DraftWork.number)
    )
    rows = session.execute(query).all()
    return [row[0] for row in rows], works_from_raw_rows(row[1:] for row in rows)
