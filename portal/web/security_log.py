"""What the portal refuses, as lines of JSON for whoever watches over it (docs/security/logging.md).

The transparency log holds what was done; this holds what was tried and not done: sign-ins that failed, acts
without the right, forms without their token, things that are not there or not theirs, attempts over a limit.
No name, address of mail, text or token is written; the path is the route's, without what was filled in.
"""

from __future__ import annotations

import json
import logging
from datetime import UTC, datetime
from typing import Final

from flask import Response, request
from flask_login import current_user
from sqlalchemy.exc import SQLAlchemyError

from portal.core.errors import Busy
from portal.web.context import request_id

log = logging.getLogger("portal.security")

_ALWAYS: Final = frozenset({400, 401, 403, 413, 429})
_SIGNING_IN: Final = frozenset({"identity", "oidc"})
"""Rooms whose refused forms (422) are attempts to get in."""


def _tells(status: int) -> bool:
    if status in _ALWAYS:
        return True
    if status == 404:  # of an address that we have, with something in it that is not there or not theirs
        return bool(request.view_args) and current_user.is_authenticated
    room = (request.endpoint or "").partition(".")[0]
    return status in {409, 422} and request.method == "POST" and room in _SIGNING_IN


def _is_known() -> bool:
    try:
        return bool(current_user.is_authenticated)
    except (Busy, SQLAlchemyError):  # a refusal stays one, also while the database is away
        return False


def note(response: Response) -> Response:
    """After a request: one line where it was refused."""
    if _tells(response.status_code):
        known = _is_known()
        line = {
            "at": datetime.now(UTC).isoformat(timespec="milliseconds"),
            "event": "refused",
            "status": response.status_code,
            "method": request.method,
            "route": request.url_rule.rule if request.url_rule else None,
            "person": current_user.person_id if known else None,
            "seat": current_user.seat_id if known else None,
            "address": request.remote_addr,
            "request": request_id(),
        }
        log.warning(json.dumps(line, ensure_ascii=True), extra={"facts": line})
    return response
