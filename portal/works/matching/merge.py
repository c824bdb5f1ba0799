"""Two rows of a list that are one work, made one row. Pure."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from fractions import Fraction
from typing import Any, Final

from portal.works.fields.cell_parsers import MAX_CO_OWNERS, MAX_TITLES, distinct
from portal.works.fields.territories import normal
from portal.works.fields.work import CoOwner, Kind, Listing, OtherTitle, WorkRow
from portal.works.matching.titles import title_key

_TAKEN_OVER: Final = ("title_ja", "title_en", "url", "code", "notice")
_IN_IT: Final = ("role", "rights", "share", "since", "until")
"""What the member has in a work: one statement, which is never made of two."""
_NARROWNESS: Final = tuple(Listing)


def united(first: WorkRow, second: WorkRow) -> WorkRow:
    """The first row with what only the second says; titles of the second that are lost become other titles.

    Identifiers, co-owners, territories and countries of origin are those of both. Of two consents the
    narrower one counts: nothing is listed more widely than somebody once said.
    """
    found: dict[str, Any] = {name: getattr(first, name) or getattr(second, name) for name in _TAKEN_OVER}
    if title_key(first.title) == title_key(second.title):  # another title has another reading
        found |= {name: getattr(first, name) or getattr(second, name) for name in ("reading", "romanised")}
    if first.kind is Kind.other:
        found["kind"] = second.kind
    if second.published.startswith(first.published):
        found["published"] = second.published
    if not any(getattr(first, name) for name in _IN_IT):
        found |= {name: getattr(second, name) for name in _IN_IT}
        if (second.share or 0) + sum(one.share or 0 for one in first.co_owners) > 1:
            found["share"] = None
    if first.reserved is None:
        found |= {"reserved": second.reserved, "reservation": second.reservation}
    consents = [one.consent for one in (first, second) if one.consent]
    row = replace(
        first,
        **found,
        identifiers=distinct((*first.identifiers, *second.identifiers)),
        territories=normal((*first.territories, *second.territories)),
        origin=normal((*first.origin, *second.origin)),
        consent=max(consents, key=_NARROWNESS.index, default=None),
    )
    return replace(
        row,
        other_titles=_other_titles(row, second),
        co_owners=_co_owners(row.share, first.co_owners, second.co_owners),
    )


def _other_titles(row: WorkRow, second: WorkRow) -> tuple[OtherTitle, ...]:
    """Those of both, and the titles that the second row had and *row* has not."""
    lost = (
        OtherTitle(second.title),
        OtherTitle(second.title_ja, language="ja"),
        OtherTitle(second.title_en, language="en"),
        OtherTitle(second.romanised),
    )
    have = {row.title, row.title_ja, row.title_en, row.romanised, ""}
    titles = dict.fromkeys(row.other_titles)
    have |= {one.text for one in titles}
    for one in (*second.other_titles, *lost):
        if one.text not in have:
            have.add(one.text)
            titles[one] = None
    return tuple(titles)[:MAX_TITLES]


def _co_owners(
    share: Fraction | None, first: Iterable[CoOwner], second: Iterable[CoOwner]
) -> tuple[CoOwner, ...]:
    """Each name once, with what either row says of it; shares of the second row only where there is room."""
    owners = {one.name: one for one in first}
    left = 1 - (share or 0) - sum(one.share or 0 for one in owners.values())
    for one in second:
        known = owners.get(one.name, CoOwner(one.name))
        more = one.share if known.share is None and one.share and one.share <= left else None
        left -= more or 0
        owners[one.name] = CoOwner(
            one.name,
            known.share if more is None else more,
            one.agrees if known.agrees is None else known.agrees,
        )
    return tuple(owners.values())[:MAX_CO_OWNERS]
