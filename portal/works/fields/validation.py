"""Validate cells and convert them to works, one column at a time.

The same rules apply to the form for one work and to a file of 100,000. Most cells in a column repeat (kinds,
years, countries) or are plainly valid (titles), so each parser in `portal.works.fields.cell_parsers` runs
once per distinct text, and text validation is skipped for a column that is clean as a whole.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import chain, compress
from typing import Any, Final, TypeVar, overload

from portal.core.i18n.messages import LazyMessage, msg
from portal.lib.pdf.text.font_fallback import unprintable
from portal.works.fields import cell_parsers as rules
from portal.works.fields.cell_parsers import CellError
from portal.works.fields.columns import Column
from portal.works.fields.identifiers import Identifier, Scheme
from portal.works.fields.work import FIELDS, Kind, WorkRow

Value = TypeVar("Value", bound=Hashable)
Report = Callable[[int, Column, LazyMessage], None]
"""Called for each error with the zero-based row index, the column and the message."""


class WorkColumns(Sequence[WorkRow]):
    """A columnar sequence of works: 100,000 works take two dozen lists instead of an object each.

    ``fields`` maps each name in `portal.works.fields.work.WORK_FIELD_NAMES` to a sequence. All have the same
    length.
    """

    __slots__ = ("fields",)

    def __init__(self, fields: Mapping[str, Sequence[Any]]) -> None:
        self.fields = {name: fields[name] for name in FIELDS}

    @classmethod
    def of(cls, rows: Iterable[WorkRow]) -> WorkColumns:
        """Convert rows to columnar form."""
        if isinstance(rows, WorkColumns):
            return rows
        row_list = list(rows)
        return cls({name: [getattr(row, name) for row in row_list] for name in FIELDS})

    @classmethod
    def joined(cls, some: Sequence[WorkColumns]) -> WorkColumns:
        """Concatenate several `WorkColumns`."""
        if len(some) == 1:
            return some[0]
        return cls({name: list(chain.from_iterable(batch.fields[name] for batch in some)) for name in FIELDS})

    def __len__(self) -> int:
        return len(self.fields["title"])

    @overload
    def __getitem__(self, place: int) -> WorkRow: ...
    @overload
    def __getitem__(self, place: slice) -> WorkColumns: ...
    def __getitem__(self, place: int | slice) -> WorkRow | WorkColumns:
        if isinstance(place, slice):
            return WorkColumns({name: column[place] for name, column in self.fields.items()})
        return WorkRow(*(column[place] for column in self.fields.values()))

    def __iter__(self) -> Iterator[WorkRow]:
        return (WorkRow(*values) for values in zip(*self.fields.values(), strict=True))

    def only(self, chosen: Sequence[bool]) -> WorkColumns:
        """Return the works at the positions where *chosen* is true."""
        return WorkColumns({name: list(compress(column, chosen)) for name, column in self.fields.items()})


def works_from(
    cells: Mapping[Column, Sequence[str]], lines: Sequence[int], report: Report
) -> tuple[WorkColumns, list[bool]]:
    """Parse a table and return its works with a validity flag for each. Pass errors to *report*.

    *cells* holds the texts of the columns that are present, each as long as *lines*. An invalid cell leaves
    its field empty.
    """
    valid = [True] * len(lines)

    def reject(index: int, column: Column, sentence: LazyMessage) -> None:
        valid[index] = False
        report(index, column, sentence)

    texts = {column: _texts(column, column_cells, reject) for column, column_cells in cells.items()}
    blanks = [""] * len(lines)

    def texts_of(column: Column) -> Sequence[str]:
        return texts.get(column, blanks)

    def parse_column(column: Column, rule: Callable[[str], Value], empty: Value) -> list[Value]:
        return (
            _each(column, texts_of(column), rule, empty, reject) if column in texts else [empty] * len(lines)
        )

    title_ja, title_en = texts_of(Column.title_ja), texts_of(Column.title_en)
    titles = [a or b or c for a, b, c in zip(texts_of(Column.title_main), title_ja, title_en, strict=True)]
    if "" in titles:
        for index, title in enumerate(titles):
            if not title and valid[index]:
                reject(index, Column.title_main, msg("The title is missing."))
    works = WorkColumns(
        {
            "title": titles,
            "title_ja": title_ja,
            "title_en": title_en,
            "romanised": texts_of(Column.romanised),
            "reading": texts_of(Column.reading),
            "kind": parse_column(Column.kind, rules.kind, Kind.other),
            "published": parse_column(Column.published, rules.day, ""),
            "identifiers": _identifiers(texts, len(lines), reject),
            "co_owners": parse_column(Column.co_owners, rules.co_owners, ()),
            "url": parse_column(Column.url, rules.url, ""),
            "code": texts_of(Column.code),
            "consent": parse_column(Column.consent, rules.listing, None),
            "territories": parse_column(Column.territories, rules.territories, ()),
            "other_titles": parse_column(Column.other_titles, rules.other_titles, ()),
            "origin": parse_column(Column.origin, rules.territories, ()),
            "role": parse_column(Column.role, rules.role, None),
            "rights": parse_column(Column.rights, rules.rights, ()),
            "share": parse_column(Column.share, rules.share, None),
            "since": parse_column(Column.since, rules.day, ""),
            "until": parse_column(Column.until, rules.day, ""),
            "notice": texts_of(Column.notice),
            "reserved": parse_column(Column.reserved, rules.reserved, None),
            "reservation": texts_of(Column.reservation),
            "line": lines,
        }
    )
    _check_together(works, reject)
    return works, valid


def row_from_cells(
    cells: Mapping[Column, str], report: Callable[[Column, LazyMessage], None], *, line: int = 0
) -> WorkRow | None:
    """Parse one work from its cells. If any is invalid, pass the errors to *report* and return None."""
    columns = {column: (cell,) for column, cell in cells.items()}
    works, valid = works_from(columns, (line,), lambda _place, column, sentence: report(column, sentence))
    return works[0] if valid[0] else None


# --- Columns ---


def _each(
    column: Column, texts: Sequence[str], rule: Callable[[str], Value], empty: Value, report: Report
) -> list[Value]:
    """Apply *rule* to each text, calling it once per distinct value."""
    values: dict[str, Value] = {}
    errors: dict[str, LazyMessage] = {}
    for text in dict.fromkeys(texts):
        try:
            values[text] = rule(text)
        except CellError as error:
            values[text], errors[text] = empty, error.sentence
    if errors:
        for index, text in enumerate(texts):
            if text in errors:
                report(index, column, errors[text])
    return [values[text] for text in texts]


def _texts(column: Column, cells: Sequence[str], report: Report) -> Sequence[str]:
    """Clean a column as `parse_cell_text` does, checking cells individually only if necessary."""
    if _ordinary(column, cells):
        return cells if column in rules.SEVERAL else [" ".join(text.split()) for text in cells]
    return _each(column, cells, lambda text: rules.text(column, text), "", report)


def _ordinary(column: Column, cells: Sequence[str]) -> bool:
    """Return True if `parse_cell_text` would reject no cell and change nothing but whitespace."""
    characters = "".join(set("".join(cells)))
    return (
        column not in rules.SEVERAL
        and max(map(len, cells), default=0) <= rules.longest(column)
        and not rules.INVISIBLE.search(characters)
        and not ("'" in characters and any(text.startswith("'") for text in cells))
        and not (column in rules.PRINTED and not characters.isascii() and unprintable(characters, "sans"))
    )


_SCHEMES: Final = frozenset(scheme.value for scheme in Scheme)


def _identifiers(
    texts: Mapping[Column, Sequence[str]], count: int, report: Report
) -> Sequence[tuple[Identifier, ...]]:
    """Collect each work's identifiers from the per-scheme columns and the mixed column."""
    columns: list[list[tuple[Identifier, ...]]] = []
    for column, cells in texts.items():
        if column.value in _SCHEMES or column is Column.identifiers:
            columns.append(
                _each(column, cells, lambda text, at=column: rules.identifiers(at, text), (), report)
            )  # type: ignore[misc]  # the default argument binds the loop variable
    if not columns:
        return [()] * count
    if len(columns) == 1:
        return columns[0]
    return [
        rules.distinct(identifier for cell_identifiers in of_work for identifier in cell_identifiers)
        for of_work in zip(*columns, strict=True)
    ]


# --- Cross-field validation ---


def _check_together(works: WorkColumns, report: Report) -> None:
    since, until = works.fields["since"], works.fields["until"]
    if any(until):
        for index, (first, last) in enumerate(zip(since, until, strict=True)):
            if first and last and last < first[: len(last)]:
                report(index, Column.until, msg("The rights end before they begin."))
    shares = works.fields["share"]
    if any(shares):
        for index, (own_share, others) in enumerate(zip(shares, works.fields["co_owners"], strict=True)):
            if own_share and own_share + sum(co_owner.share or 0 for co_owner in others) > 1:
                report(
                    index,
                    Column.share,
                    msg("Your share and those of the co-owners add up to more than 100 %."),
                )


def with_consent(works: WorkColumns, default: Any) -> WorkColumns:
    """Return the works with *default* as the consent of those that specify none."""
    consents = [default if consent is None else consent for consent in works.fields["consent"]]
    return WorkColumns({**works.fields, "consent": consents})
