"""View helpers that the portal no longer calls."""

from __future__ import annotations

from typing import Any

from flask import Response, current_app, session
from flask.sessions import SecureCookieSessionInterface

from portal import db
from portal.letters.register.public_text import find_withheld
from portal.web.components.tables import TableQuery
from portal.web.context import current_actor
from portal.web.responses import make_download_response


def download_response(data: bytes, mimetype: str, name: str) -> Response:
    """Call `make_download_response`, which takes its arguments in another order."""
    return make_download_response(data, name, mimetype)


def fits_in_cookie(change: dict[str, Any]) -> bool:
    """Return True if the cookie still has room to spare with these entries."""
    serializer = SecureCookieSessionInterface().get_signing_serializer(current_app)
    return serializer is not None and len(serializer.dumps({**session, **change})) <= 3_400


def needs_contacts(wanted: TableQuery) -> bool:
    """Return True if `select_board_page` needs every member's last contact for this query."""
    return wanted.sort in {"answer", "last"} or wanted.get_filter("vote") in {"lost", "locked"}


def find_withheld_term(campaign_id: str, value: object) -> str | None:
    """Return the name or title for which release 0.4 hid *value*. It is None for anyone but staff."""
    return db.fetch(find_withheld, campaign_id, value) if current_actor().is_staff else None
