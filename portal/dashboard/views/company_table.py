"""The table of companies on a letter's Status page."""

from __future__ import annotations

from dataclasses import dataclass

from portal import db
from portal.core.actor import Actor
from portal.dashboard import filters, progress
from portal.web.components.table_view import TableListing, get_table_listing


@dataclass(frozen=True)
class CompanyTable:
    """What the ``company_table`` macro renders."""

    listing: TableListing
    rows: tuple[progress.BoardRow, ...]


def load_company_table(
    act: Actor, campaign_id: str, letter_id: str | None, round_id: str | None
) -> CompanyTable:
    """Return the page of the table that the request's query parameters select."""
    board = db.read(progress.get_campaign_board, act, campaign_id)
    listing = get_table_listing(filters.build_board_spec(board, act.language))
    page = filters.select_board_page(listing.spec, listing.wanted, board, {})
    return CompanyTable(listing.of(page), page.rows)
