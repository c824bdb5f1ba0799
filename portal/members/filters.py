"""Columns, filters and sorting for the member list."""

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
    """Return the table specification for the member list."""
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
            Choice(
                "category",
                msg("Category"),
                tuple((category, category_words(category)) for category in categories),
            ),
            Choice("country", msg("Country"), tuple((country, country) for country in countries)),
            Choice("signatory", msg("Signatory"), tuple(SIGNATORY_WORDS.items())),
        ),
        text=msg("Search names, readings, codes"),
        text_name="search",
    )


def arranged(
    wanted: TableQuery, found: Iterable[MemberView], *, can_sign: Collection[str] | None
) -> tuple[MemberView, ...]:
    """Filter and sort the members in *found*, which must be in name order, as the query specifies.

    *can_sign* holds the IDs of members with a signatory. It is required when filtering by that.
    """
    country, signatory = wanted.of("country"), wanted.of("signatory")
    views = tuple(found)
    if country:
        views = tuple(member for member in views if member.country == country)
    if signatory:
        views = tuple(member for member in views if (member.id in (can_sign or ())) == (signatory == "yes"))
    if wanted.sort == "name":
        return views[::-1] if wanted.descending else views
    by_reading = ordered(views, OrderRule.gojuon) if wanted.sort == "reading" else ()
    positions = {member.id: position for position, member in enumerate(by_reading)}
    keys: dict[str, Callable[[MemberView], Any]] = {
        "reading": lambda member: positions[member.id] if member.reading else None,
        "category": lambda member: normalization.fold_latin(member.category) or member.category,
        "country": lambda member: member.country,
        "weight": lambda member: member.weight,
    }
    return tuple(in_order(views, keys[wanted.sort], descending=wanted.descending))
