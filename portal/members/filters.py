"""The registry as a list: its columns and filters, and the members as an address asks for them. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any, Final

from portal.core import normalization
from portal.core.i18n.categories import category_words
from portal.core.i18n.messages import LazyMessage, msg
from portal.members.dto import MemberView
from portal.members.names import OrderRule, ordered
from portal.web.components.tables import Choice, Column, Spec, TableQuery, in_order

SIGNATORY_WORDS: Final[Mapping[str, LazyMessage]] = {
    "yes": msg("can sign off"),
    "no": msg("nobody can sign off yet"),
}


def spec(categories: Collection[str], countries: Collection[str]) -> Spec:
    """What the registry's list can do."""
    return Spec(
        columns=(
            Column("name", msg("Name")),
            Column("reading", msg("Reading")),
            Column("category", msg("Category")),
            Column("country", msg("Country")),
            Column("weight", msg("Weight"), numeric=True, falls=True),
            Column("signatory", msg("Signatory"), sorts=False),
        ),
        sort="name",
        choices=(
            Choice("category", msg("Category"), tuple((one, category_words(one)) for one in categories)),
            Choice("country", msg("Country"), tuple((one, one) for one in countries)),
            Choice("signatory", msg("Signatory"), tuple(SIGNATORY_WORDS.items())),
        ),
        text=msg("Search names, readings, codes"),
        text_name="search",
    )


def arranged(
    wanted: TableQuery, found: Iterable[MemberView], *, can_sign: Collection[str] | None
) -> tuple[MemberView, ...]:
    """*found*, which is in the order of names, in the order asked for.

    *can_sign*: ids of members with a signatory, needed where that is filtered by.
    """
    country, signatory = wanted.of("country"), wanted.of("signatory")
    views = tuple(found)
    if country:
        views = tuple(one for one in views if one.country == country)
    if signatory:
        views = tuple(one for one in views if (one.id in (can_sign or ())) == (signatory == "yes"))
    if wanted.sort == "name":
        return views[::-1] if wanted.descending else views
    by_reading = ordered(views, OrderRule.gojuon) if wanted.sort == "reading" else ()
    place = {one.id: number for number, one in enumerate(by_reading)}
    keys: dict[str, Callable[[MemberView], Any]] = {
        "reading": lambda one: place[one.id] if one.reading else None,
        "category": lambda one: normalization.fold_latin(one.category) or one.category,
        "country": lambda one: one.country,
        "weight": lambda one: one.weight,
    }
    return tuple(in_order(views, keys[wanted.sort], descending=wanted.descending))
