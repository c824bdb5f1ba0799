"""The correspondence blueprint, and helpers for dates and downloads."""

from __future__ import annotations

from datetime import UTC, date, datetime
from zoneinfo import ZoneInfo

from flask import Blueprint, Response

from portal.web.hooks import get_hooks
from portal.web.jinja.filters import get_user_timezone
from portal.web.responses import build_content_disposition

bp = Blueprint("correspondence", __name__)


def get_association_date() -> date:
    """Return the current date in the association's time zone."""
    return datetime.now(ZoneInfo(get_hooks().get_default_time_zone())).date()


def form_time_to_utc(local: datetime | None) -> datetime:
    """Convert a time entered in the user's time zone to UTC."""
    assert local is not None  # Guaranteed by InputRequired.
    return local.replace(tzinfo=get_user_timezone()).astimezone(UTC)


def make_download_response(data: bytes, name: str, mimetype: str) -> Response:
    """Return a response that downloads *data* as a file called *name*."""
    return Response(data, mimetype=mimetype, headers={"Content-Disposition": build_content_disposition(name)})
