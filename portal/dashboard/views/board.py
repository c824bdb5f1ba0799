"""The URL of the former campaign board, and the CSV export of the table of companies."""

from __future__ import annotations

from dataclasses import replace

from flask import Response, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.permissions import Permission
from portal.dashboard import exports, filters, progress
from portal.dashboard.last_contact import get_last_contacts
from portal.dashboard.views.base import bp
from portal.dashboard.views.status import redirect_with_query
from portal.web.access import route
from portal.web.components.table_view import get_table_listing
from portal.web.context import current_actor, current_language


@route(bp, "/campaigns/<campaign_id>/board", Permission.board_read)
def board(campaign_id: str) -> ResponseReturnValue:
    """Redirect to Status, which has replaced the board."""
    db.read(campaigns.get_campaign, current_actor(), campaign_id)
    return redirect_with_query(url_for("desk.status", campaign_id=campaign_id))


@route(bp, "/campaigns/<campaign_id>/board.csv", Permission.board_read)
def export(campaign_id: str) -> ResponseReturnValue:
    """Export all pages of the board's table as CSV, with the URL's filters and sort order."""
    act = current_actor()
    campaign_board = db.read(progress.get_campaign_board, act, campaign_id)
    last_contacts = db.read(get_last_contacts, act, campaign_board)
    spec = replace(
        filters.build_board_spec(campaign_board, current_language()),
        size=max(1, len(campaign_board.lines)),
    )
    page = filters.select_board_page(
        spec, replace(get_table_listing(spec).wanted, page=1), campaign_board, last_contacts
    )
    return Response(
        exports.write_board_csv(page.rows, last_contacts, with_works=campaign_board.campaign.collects_works),
        mimetype="text/csv",
        headers={"Content-Disposition": "attachment; filename=board.csv"},
    )
