"""Cells to works, a column at a time: one rule for the form of one work and a file of 100,000. Pure.

Most cells of a column are alike (kinds, years, countries) or plainly fine (titles), so that each rule of
`portal.works.fields.cell_parsers` is asked once for each different text, and for none where the whole column is fine.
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
"""Told each thing that is wrong: the place of the row from 0, the column, the sentence."""


class WorkColumns(Sequence[WorkRow]):
    """Many works, kept a field at a time: a hundred thousand are two dozen lists and no objects.

    ``fields`` has a sequence for each of `portal.works.fields.work.FIELDS`, all of one length.
    """

    __slots__ = ("fields",)

    def __init__(self, fields: Mapping[str, Sequence[Any]]) -> None:
        self.fields = {name: fields[name] for name in FIELDS}

    @classmethod
    def of(cls, rows: Iterable[WorkRow]) -> WorkColumns:
        """The same works from their rows."""
        if isinstance(rows, WorkColumns):
            return rows
        given = list(rows)
        return cls({name: [getattr(row, name) for row in given] for name in FIELDS})

    @classmethod
    def joined(cls, some: Sequence[WorkColumns]) -> WorkColumns:
        """The works of all of them, one after the other."""
        if len(some) == 1:
            return some[0]
        return cls({name: list(chain.from_iterable(one.fields[name] for one in some)) for name in FIELDS})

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
        """The works at whose place *chosen* is true."""
        return WorkColumns({name: list(compress(column, chosen)) for name, column in self.fields.items()})


def works_from(
    cells: Mapping[Column, Sequence[str]], lines: Sequence[int], report: Report
) -> tuple[WorkColumns, list[bool]]:
    """The works of a table, and which of them are right; *report* hears what is wrong with the others.

    *cells* has the texts of each column that is there, all as long as *lines*. A wrong cell leaves its
    field empty.
    """
    right = [True] * len(lines)

    def tell(place: int, column: Column, sentence: LazyMessage) -> None:
        right[place] = False
        report(place, column, sentence)

    texts = {column: _texts(column, given, tell) for column, given in cells.items()}
    nothing = [""] * len(lines)

    def said(column: Column) -> Sequence[str]:
        return texts.get(column, nothing)

    def each(column: Column, rule: Callable[[str], Value], empty: Value) -> list[Value]:
        return _each(column, said(column), rule, empty, tell) if column in texts else [empty] * len(lines)

    title_ja, title_en = said(Column.title_ja), said(Column.title_en)
    titles = [a or b or c for a, b, c in zip(said(Column.title_main), title_ja, title_en, strict=True)]
    if "" in titles:
        for place, title in enumerate(titles):
            if not title and right[place]:
                tell(place, Column.title_main, msg("The title is missing."))
    works = WorkColumns(
        {
            "title": titles,
            "title_ja": title_ja,
            "title_en": title_en,
            "romanised": said(Column.romanised),
            "reading": said(Column.reading),
            "kind": each(Column.kind, rules.kind, Kind.other),
            "published": each(Column.published, rules.day, ""),
            "identifiers": _identifiers(texts, len(lines), tell),
            "co_owners": each(Column.co_owners, rules.co_owners, ()),
            "url": each(Column.url, rules.url, ""),
            "code": said(Column.code),
            "consent": each(Column.consent, rules.listing, None),
            "territories": each(Column.territories, rules.territories, ()),
            "other_titles": each(Column.other_titles, rules.other_titles, ()),
            "origin": each(Column.origin, rules.territories, ()),
            "role": each(Column.role, rules.role, None),
            "rights": each(Column.rights, rules.rights, ()),
            "share": each(Column.share, rules.share, None),
            "since": each(Column.since, rules.day, ""),
            "until": each(Column.until, rules.day, ""),
            "notice": said(Column.notice),
            "reserved": each(Column.reserved, rules.reserved, None),
            "reservation": said(Column.reservation),
            "line": lines,
        }
    )
    _check_together(works, tell)
    return works, right


def row_from_cells(
    cells: Mapping[Column, str], report: Callable[[Column, LazyMessage], None], *, line: int = 0
) -> WorkRow | None:
    """One work from the texts of its cells; None where something is wrong, which *report* is then told."""
    given = {column: (cell,) for column, cell in cells.items()}
    works, right = works_from(given, (line,), lambda _place, column, sentence: report(column, sentence))
    return works[0] if right[0] else None


# --- columns --------------------------------------------------------------------------------------


def _each(
    column: Column, texts: Sequence[str], rule: Callable[[str], Value], empty: Value, tell: Report
) -> list[Value]:
    """What *rule* makes of each text; it is asked once for each that is different."""
    values: dict[str, Value] = {}
    wrong: dict[str, LazyMessage] = {}
    for text in dict.fromkeys(texts):
        try:
            values[text] = rule(text)
        except CellError as error:
            values[text], wrong[text] = empty, error.sentence
    if wrong:
        for place, text in enumerate(texts):
            if text in wrong:
                tell(place, column, wrong[text])
    return [values[text] for text in texts]


def _texts(column: Column, given: Sequence[str], tell: Report) -> Sequence[str]:
    """The texts of a column as `cells.text` gives them; by itself only where something is not ordinary."""
    if _ordinary(column, given):
        return given if column in rules.SEVERAL else [" ".join(text.split()) for text in given]
    return _each(column, given, lambda text: rules.text(column, text), "", tell)


def _ordinary(column: Column, given: Sequence[str]) -> bool:
    """Whether no cell of the column has anything that `cells.text` takes away or refuses, spaces aside."""
    characters = "".join(set("".join(given)))
    return (
        column not in rules.SEVERAL
        and max(map(len, given), default=0) <= rules.longest(column)
        and not rules.INVISIBLE.search(characters)
        and not ("'" in characters and any(text.startswith("'") for text in given))
        and not (column in rules.PRINTED and not characters.isascii() and unprintable(characters, "sans"))
    )


_SCHEMES: Final = frozenset(scheme.value for scheme in Scheme)


def _identifiers(
    texts: Mapping[Column, Sequence[str]], count: int, tell: Report
) -> Sequence[tuple[Identifier, ...]]:
    """The numbers of each work, from the columns of single schemes and the one for all of them."""
    found: list[list[tuple[Identifier, ...]]] = []
    for column, given in texts.items():
        if column.value in _SCHEMES or column is Column.identifiers:
            found.append(_each(column, given, lambda text, at=column: rules.identifiers(at, text), (), tell))  # type: ignore[misc]  # a default binds the loop's column
    if not found:
        return [()] * count
    if len(found) == 1:
        return found[0]
    return [rules.distinct(one for some in of_work for one in some) for of_work in zip(*found, strict=True)]


# --- fields that say something together -----------------------------------------------------------


def _check_together(works: WorkColumns, tell: Report) -> None:
    since, until = works.fields["since"], works.fields["until"]
    if any(until):
        for place, (first, last) in enumerate(zip(since, until, strict=True)):
            if first and last and last < first[: len(last)]:
                tell(place, Column.until, msg("The rights end before they begin."))
    shares = works.fields["share"]
    if any(shares):
        for place, (own, others) in enumerate(zip(shares, works.fields["co_owners"], strict=True)):
            if own and own + sum(one.share or 0 for one in others) > 1:
                tell(
                    place,
                    Column.share,
                    msg("Your share and those of the co-owners add up to more than 100 %."),
                )


def with_consent(works: WorkColumns, default: Any) -> WorkColumns:
    """The works with *default* where they do not say where they may be listed."""
    consents = [default if one is None else one for one in works.fields["consent"]]
    return WorkColumns({**works.fields, "consent": consents})
