"""Lists that are sorted, filtered, paged and chosen from by their address alone. Pure; `listing` is Flask's.

A page declares its columns and filters once (`Spec`). What an address asks for is read against that, so
that nothing undeclared reaches a query; what it says wrongly is the default.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Generic, TypeVar

T = TypeVar("T")

SORT: Final = "sort"
ORDER: Final = "order"
PAGE: Final = "page"
SELECT: Final = "select"
MOST_PAGES: Final = 99_999_999
LONGEST: Final = 200
"""Characters of a text to look for."""


@dataclass(frozen=True)
class Column:
    """One column; ``falls``: who sorts by it wants to see the greatest first."""

    name: str
    label: Any
    numeric: bool = False
    sorts: bool = True
    falls: bool = False


@dataclass(frozen=True)
class Choice:
    """A filter: one of ``options`` (value, words), or all."""

    name: str
    label: Any
    options: tuple[tuple[str, Any], ...]


@dataclass(frozen=True)
class Spec:
    """What a list can do. ``sort`` is the column it is sorted by unless the address says otherwise.

    ``text`` is the label of the field for a text to look for (None: there is none), ``text_name`` its name
    in the address; ``size`` the rows on a page.
    """

    columns: tuple[Column, ...]
    sort: str
    choices: tuple[Choice, ...] = ()
    text: Any = None
    text_name: str = "q"
    size: int = 50

    def column(self, name: str) -> Column | None:
        """The sortable column of this name."""
        return next((one for one in self.columns if one.name == name and one.sorts), None)

    @property
    def own(self) -> frozenset[str]:
        """The parameters of an address that are this list's."""
        text = {self.text_name} if self.text is not None else set[str]()
        return frozenset({SORT, ORDER, PAGE, SELECT, *text, *(one.name for one in self.choices)})


@dataclass(frozen=True)
class TableQuery:
    """What an address asks of a list. ``chosen`` by filter, without those that are not set."""

    sort: str
    descending: bool
    page: int = 1
    text: str = ""
    chosen: Mapping[str, str] = field(default_factory=dict)
    all_selected: bool = False

    def of(self, name: str) -> str:
        """What is chosen in a filter; empty: everything."""
        return self.chosen.get(name, "")

    @property
    def filtered(self) -> bool:
        """Whether anything is left out."""
        return bool(self.text or self.chosen)


def wanted(spec: Spec, query: Mapping[str, str]) -> TableQuery:
    """What *query* (the first value of each parameter) asks for; whatever is not declared is not heard."""
    column = spec.column(query.get(SORT, "")) or spec.column(spec.sort)
    assert column is not None, f"the list is sorted by {spec.sort}, which is no column"
    falls = column.falls if query.get(ORDER) not in {"asc", "desc"} else query.get(ORDER) == "desc"
    number = query.get(PAGE, "")
    page = int(number) if number.isascii() and number.isdigit() and len(number) < 9 else 1
    chosen = {
        one.name: query[one.name]
        for one in spec.choices
        if query.get(one.name, "") and query[one.name] in {value for value, _ in one.options}
    }
    text = query.get(spec.text_name, "").strip()[:LONGEST] if spec.text is not None else ""
    return TableQuery(column.name, falls, max(page, 1), text, chosen, query.get(SELECT) == "all")


def parameters(spec: Spec, asked: TableQuery) -> dict[str, str]:
    """The parameters of an address that ask for it again; what is the default is left out."""
    found: dict[str, str] = {}
    if asked.text:
        found[spec.text_name] = asked.text
    found.update(asked.chosen)
    column = spec.column(asked.sort)
    falls = column is not None and column.falls
    if asked.sort != spec.sort or asked.descending != falls:
        found[SORT] = asked.sort
        if asked.descending != falls:
            found[ORDER] = "desc" if asked.descending else "asc"
    if asked.page > 1:
        found[PAGE] = str(asked.page)
    return found


def sorted_by(spec: Spec, asked: TableQuery, name: str) -> TableQuery:
    """What a click on a column's head asks for: its order, or the other way round; from the first page."""
    column = spec.column(name)
    if column is None:
        return asked
    descending = not asked.descending if asked.sort == name else column.falls
    return replace(asked, sort=name, descending=descending, page=1, all_selected=False)


# --- rows -----------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Slice(Generic[T]):
    """A page of rows: the page shown (from 1), how many there are, and how many rows over all pages."""

    rows: tuple[T, ...]
    page: int
    pages: int
    found: int


def cut(found: int, page: int, size: int) -> tuple[int, int, int]:
    """The page that is shown where there are *found* rows, how many pages, and the place of its first row."""
    pages = max(1, -(-found // size))
    page = min(max(1, page), pages)
    return page, pages, (page - 1) * size


def arranged(
    spec: Spec, asked: TableQuery, rows: Iterable[T], keys: Mapping[str, Callable[[T], Any]]
) -> Slice[T]:
    """A page of *rows* (filtered already) in the order asked for; rows alike stay as they stand.

    *keys* has a key for each column that sorts; None is nothing known and comes last either way.
    """
    return paged(spec, asked, in_order(rows, keys[asked.sort], descending=asked.descending))


def paged(spec: Spec, asked: TableQuery, rows: Sequence[T]) -> Slice[T]:
    """The page that is asked for of *rows*, which are filtered and in order."""
    page, pages, first = cut(len(rows), asked.page, spec.size)
    return Slice(tuple(rows[first : first + spec.size]), page, pages, len(rows))


def in_order(rows: Iterable[T], key: Callable[[T], Any], *, descending: bool) -> Sequence[T]:
    """*rows* by *key*; those without one last."""
    known: list[tuple[Any, T]] = []
    unknown: list[T] = []
    for row in rows:
        value = key(row)
        if value is None:
            unknown.append(row)
        else:
            known.append((value, row))
    known.sort(key=lambda one: one[0], reverse=descending)
    return [*(row for _, row in known), *unknown]
