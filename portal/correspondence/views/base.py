"""The correspondence blueprint, and helpers for dates."""

from __future__ import annotations

from datetime import UTC, date, datetime
from zoneinfo import ZoneInfo

from flask import Blueprint

from portal.web.hooks import get_hooks
from portal.web.jinja.filters import get_user_timezone

bp = Blueprint("correspondence", __name__)


def get_association_date() -> date:
    """Return the current date in the association's time zone."""
    return datetime.now(ZoneInfo(get_hooks().get_default_time_zone())).date()


def form_time_to_utc(local: datetime | None) -> datetime:
    """Convert a time entered in the user's time zone to UTC."""
    assert local is not None  # Guaranteed by InputRequired.
    return local.replace(tzinfo=get_user_timezone()).astimezone(UTC)
