"""The correspondence blueprint, and helpers for dates, downloads and form submission."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, date, datetime
from typing import TypeVar
from zoneinfo import ZoneInfo

from flask import Blueprint, Response

from portal.core.errors import Conflict, FieldError, ProofNeeded, ValidationError
from portal.identity.views.base import keep_problems
from portal.letters.views.base import house
from portal.web.forms import Form
from portal.web.jinja.filters import reader_zone
from portal.web.responses import as_file

bp = Blueprint("correspondence", __name__)
_Result = TypeVar("_Result")


def today() -> date:
    """Return the current date in the association's time zone."""
    return datetime.now(ZoneInfo(house().settings.timezone)).date()


def instant(local: datetime | None) -> datetime:
    """Convert a time entered in the user's time zone to UTC."""
    assert local is not None  # Guaranteed by InputRequired.
    return local.replace(tzinfo=reader_zone()).astimezone(UTC)


def as_download(data: bytes, name: str, mimetype: str) -> Response:
    """Return a response that downloads *data* as a file called *name*."""
    return Response(data, mimetype=mimetype, headers={"Content-Disposition": as_file(name)})


@dataclass(frozen=True)
class Undone:
    """The HTTP status and non-field errors of a form that must be displayed or redisplayed."""

    status: int
    problems: tuple[FieldError, ...] = ()


def attempt(form: Form, do: Callable[[], _Result]) -> _Result | Undone:
    """Return the result of *do* if the form was submitted and accepted, or else a `FormRedisplay`.

    The form keeps the user's input.
    """
    if not form.validate_on_submit():
        return Undone(422 if form.errors else 200)
    try:
        return do()
    except ValidationError as error:
        return Undone(error.status, keep_problems(form, error))
    except (Conflict, ProofNeeded) as error:
        return Undone(error.status, (FieldError("", error.sentence),))
