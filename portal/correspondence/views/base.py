"""The correspondence blueprint, and helpers for dates, downloads and form submission."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, date, datetime
from typing import TypeVar
from zoneinfo import ZoneInfo

from flask import Blueprint, Response

from portal.core.errors import Conflict, FieldError, StepUpRequiredError, ValidationError
from portal.identity.views.base import attach_field_errors
from portal.web.forms import Form
from portal.web.hooks import get_hooks
from portal.web.jinja.filters import get_user_timezone
from portal.web.responses import build_content_disposition

bp = Blueprint("correspondence", __name__)
_Result = TypeVar("_Result")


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


@dataclass(frozen=True)
class FormRedisplay:
    """The HTTP status and non-field errors of a form that must be displayed or redisplayed."""

    status: int
    problems: tuple[FieldError, ...] = ()


def submit_form(form: Form, do: Callable[[], _Result]) -> _Result | FormRedisplay:
    """Return the result of *do* if the form was submitted and accepted, or else a `FormRedisplay`.

    The form keeps the user's input.
    """
    if not form.validate_on_submit():
        return FormRedisplay(422 if form.errors else 200)
    try:
        return do()
    except ValidationError as error:
        return FormRedisplay(error.status, attach_field_errors(form, error))
    except (Conflict, StepUpRequiredError) as error:
        return FormRedisplay(error.status, (FieldError("", error.sentence),))
