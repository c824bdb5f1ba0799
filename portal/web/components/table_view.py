"""A list of `portal.web.components.tables` on the page that is being asked for: its addresses, heads and fields."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from flask import request, url_for

from portal.web.components import tables
from portal.web.components.tables import Choice, Slice, Spec, TableQuery


@dataclass(frozen=True)
class Head:
    """A column's head: ``href`` sorts by it, ``aria`` is how it is sorted now, if it is."""

    label: Any
    numeric: bool
    href: str | None
    aria: str | None


@dataclass(frozen=True)
class Listing:
    """What the macros under “Tables that sort” are given. ``kept`` are the address's other parameters."""

    spec: Spec
    wanted: TableQuery
    endpoint: str
    kept: tuple[tuple[str, str], ...]
    page: int = 1
    pages: int = 1
    found: int = 0

    def of(self, shown: Slice[Any]) -> Listing:
        """The same with the counts of what is shown."""
        return replace(self, page=shown.page, pages=shown.pages, found=shown.found)

    def address(self, asked: TableQuery, **more: str) -> str:
        """The address of the same page, asked otherwise."""
        values: dict[str, Any] = {}
        for name, value in self.kept:
            values.setdefault(name, []).append(value)
        own = tables.parameters(self.spec, asked)
        return url_for(self.endpoint, **{**values, **own, **more, **(request.view_args or {})})

    def to_page(self, number: int) -> str:
        """Another page of it."""
        return self.address(replace(self.wanted, page=number))

    @property
    def heads(self) -> Sequence[Head]:
        """The heads of all columns, in order."""
        return [self._head(column) for column in self.spec.columns]

    def _head(self, column: tables.Column) -> Head:
        if not column.sorts:
            return Head(column.label, column.numeric, None, None)
        aria = None
        if self.wanted.sort == column.name:
            aria = "descending" if self.wanted.descending else "ascending"
        href = self.address(tables.sorted_by(self.spec, self.wanted, column.name))
        return Head(column.label, column.numeric, href, aria)

    @property
    def hidden(self) -> list[tuple[str, str]]:
        """What the form of the filters sends along: the order, and the address's other parameters."""
        order = tables.parameters(self.spec, replace(self.wanted, text="", chosen={}, page=1))
        return [*self.kept, *order.items()]

    @property
    def filters(self) -> list[tuple[str, str]]:
        """What is filtered by, for a form that acts on all that is found."""
        return list(tables.parameters(self.spec, replace(self.wanted, page=1)).items())

    @property
    def everything(self) -> str:
        """The address without filters."""
        return self.address(replace(self.wanted, text="", chosen={}, page=1))

    @property
    def here(self) -> str:
        """The address that the form of the filters is sent to."""
        return url_for(self.endpoint, **(request.view_args or {}))

    @property
    def all_selected(self) -> str:
        """The address of this page with every row chosen, for who has no script to do it."""
        return self.address(replace(self.wanted, page=self.page), select="all")

    def options(self, choice: Choice) -> list[tuple[str, Any, bool]]:
        """Of a filter: value, words, and whether it is the one chosen."""
        return [(value, words, value == self.wanted.of(choice.name)) for value, words in choice.options]


def listing(spec: Spec) -> Listing:
    """The list as the present request asks for it."""
    first = {name: values[0] for name, values in request.args.lists() if values}
    kept = tuple(
        (name, value) for name, values in request.args.lists() if name not in spec.own for value in values
    )
    return Listing(spec, tables.wanted(spec, first), request.endpoint or "", kept)
