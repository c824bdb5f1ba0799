"""The table of companies on a letter's Status page."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from flask import url_for

from portal import db
from portal.core.actor import Actor
from portal.dashboard import filters
from portal.dashboard.company_table import CompanyRow, get_table_status, load_rows
from portal.dashboard.progress import CampaignStatus
from portal.web.components.table_view import TableListing, get_table_listing


@dataclass(frozen=True)
class CompanyTable:
    """What the ``company_table`` macro renders. ``is_open`` means that its round accepts answers."""

    status: CampaignStatus
    listing: TableListing
    rows: tuple[CompanyRow, ...]
    is_open: bool
    export_url: str


def load_company_table(
    act: Actor, campaign_id: str, letter_id: str | None, round_id: str | None
) -> CompanyTable:
    """Return the page of the table that the request's query parameters select."""
    status = db.read(get_table_status, act, campaign_id, letter_id, round_id)
    listing = get_table_listing(filters.build_table_spec(status))
    if round_id:  # The request may be a failed POST, whose URL the table's links cannot use.
        listing = replace(listing, endpoint="signoffs.show", url_values={"round_id": round_id})
    listing, rows = db.read(load_rows, act, status, replace(listing, anchor="companies"))
    arguments: Mapping[str, str | None] = {
        "letter": letter_id,
        "round": round_id,
        "sort": listing.wanted.sort,
        **dict(listing.filters),
    }
    export_url = url_for("desk.export", campaign_id=campaign_id, **arguments)  # type: ignore[arg-type]  # none of them is an option of url_for
    return CompanyTable(
        status, listing, rows, bool(status.round and status.round.accepts_answers(act.at)), export_url
    )
