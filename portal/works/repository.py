"""How works are written into the database and read from it, many at once; for this room only."""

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
"""The fields that are columns as they are."""
SEARCHED: Final = ("reading", "title", "title_ja", "title_en", "romanised", "code")
"""What a work is found by. The reading comes first, so that texts in their order are in its order."""
COLUMNS: Final = (
    "title", "title_ja", "title_en", "romanised", "reading", "kind", "year", "published", "identifiers",
    "co_owners", "url", "code", "consent", "territories", "details",
)  # fmt: skip
"""The columns that a work has in a draft, put aside, and in a submission alike."""


def search_texts(works: WorkColumns) -> list[str]:
    """What each work is found by."""
    found = works.fields
    numbers = [" ".join(one.value for one in of_work) for of_work in found["identifiers"]]
    return normalization.stored_each([*(found[name] for name in SEARCHED), _others(works), numbers])


def sort_key(text: str) -> bytes:
    """By what a work is sorted: the beginning of its search text, in UTF-8, which keeps the order."""
    return text[:24].encode()


def _others(works: WorkColumns) -> list[str]:
    return [" ".join(one.text for one in titles) for titles in works.fields["other_titles"]]


def columns_of(works: WorkColumns) -> dict[str, Sequence[Any]]:
    """The works as the values of `COLUMNS`, ready for the driver: JSON is text."""
    found = works.fields
    return {
        **{name: found[name] for name in TEXTS},
        "kind": _each(found["kind"], lambda one: one.value),
        "year": _each(found["published"], lambda one: int(one[:4]) if one else None),
        "identifiers": [_numbers(some) if some else "[]" for some in found["identifiers"]],
        "co_owners": _each(found["co_owners"], lambda some: _json([co_owner_json(one) for one in some])),
        "consent": _each(found["consent"], lambda one: one.value if one else None),
        "territories": _each(found["territories"], " ".join),
        "details": _details(works),
    }


def _details(works: WorkColumns) -> Sequence[str]:
    some = [works.fields[name] for name in DETAILS]
    if not any(one not in {None, "", ()} for column in some for one in set(column)):
        return ["{}"] * len(works)
    together = list(zip(*some, strict=True))
    return _each(together, lambda values: _json(details_json(dict(zip(DETAILS, values, strict=True)))))


def _each(given: Sequence[Value], change: Callable[[Value], Any]) -> list[Any]:
    """What *change* makes of each; it is asked once for each that is different."""
    known = {one: change(one) for one in set(given)}
    return [known[one] for one in given]


def _numbers(some: tuple[Identifier, ...]) -> str:
    """As `_json`, for what is different in every row."""
    parts = (
        f'["{one.scheme.value}",{encode_basestring(one.value)},{"true" if one.checked else "false"}]'
        for one in some
    )
    return f"[{','.join(parts)}]"


def _json(value: Any) -> str:
    """RFC 8785's form, which Python's own writer gives for texts, whole numbers, booleans and nulls."""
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
    """Write works into a draft, or aside, numbered from *first*.

    *whose* is the rest of the key; *more* are columns that only this table has.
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
    """The row of a stored work (an object of a model, or a database row with its columns read)."""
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
    """The columns of `COLUMNS` as they stand in the database, without reading JSON."""
    return [
        sa.type_coerce(getattr(table, name), sa.Text) if name != "year" else table.year for name in COLUMNS
    ]


def works_of(rows: Iterable[Sequence[Any]]) -> WorkColumns:
    """The works of rows of `raw` columns."""
    columns = dict(zip(COLUMNS, zip(*rows, strict=True), strict=False))
    if not columns:
        return WorkColumns.of(())
    nothing = {name: getattr(WorkRow(""), name) for name in DETAILS}
    details = [
        nothing if text == "{}" else nothing | details_of(json.loads(text)) for text in columns["details"]
    ]
    return WorkColumns(
        {
            **{name: columns[name] for name in TEXTS},
            "kind": _each(columns["kind"], Kind),
            "identifiers": _each(columns["identifiers"], lambda text: identifiers_of(json.loads(text))),
            "co_owners": _each(columns["co_owners"], lambda text: co_owners_of(json.loads(text))),
            "consent": _each(columns["consent"], lambda one: Listing(one) if one else None),
            "territories": _each(columns["territories"], lambda text: tuple(text.split())),
            **{name: [one[name] for one in details] for name in DETAILS},
            "line": [0] * len(columns["title"]),
        }
    )


# --- digest ---------------------------------------------------------------------------------------


def json_rows(columns: Mapping[str, Sequence[Any]]) -> Iterable[str]:
    """Each work as the RFC 8785 text of `WorkRow.as_json`, from its columns (`columns_of`, `raw`).

    The parts that are JSON in the database are taken as they stand: a list of 100,000 is read back and
    written out in less time than it takes to make its rows.
    """
    quoted = {name: map(encode_basestring, columns[name]) for name in (*TEXTS, "kind")}
    consents = _each(columns["consent"], lambda one: "null" if one is None else encode_basestring(one))
    years = _each(columns["year"], lambda one: "null" if one is None else str(one))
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
