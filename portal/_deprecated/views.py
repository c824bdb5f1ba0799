"""View helpers that the portal no longer calls."""

from __future__ import annotations

from flask import Response

from portal.web.components.tables import TableQuery
from portal.web.responses import make_download_response


def download_response(data: bytes, mimetype: str, name: str) -> Response:
    """Call `make_download_response`, which takes its arguments in another order."""
    return make_download_response(data, name, mimetype)


def needs_contacts(wanted: TableQuery) -> bool:
    """Return True if `select_board_page` needs every member's last contact for this query."""
    return wanted.sort in {"answer", "last"} or wanted.get_filter("vote") in {"lost", "locked"}
