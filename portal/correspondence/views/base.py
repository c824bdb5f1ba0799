"""What the pages of this room share: their blueprint, days and times, downloads, refused forms."""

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
    """The day where the association is."""
    return datetime.now(ZoneInfo(house().settings.timezone)).date()


def instant(local: datetime | None) -> datetime:
    """A time as typed into a form, which is in the reader's zone, as UTC."""
    assert local is not None  # InputRequired
    return local.replace(tzinfo=reader_zone()).astimezone(UTC)


def as_download(data: bytes, name: str, mimetype: str) -> Response:
    """A file to be kept under *name*."""
    return Response(data, mimetype=mimetype, headers={"Content-Disposition": as_file(name)})


@dataclass(frozen=True)
class Undone:
    """A form that is to be shown (again): the page's status, and the problems that are at no field."""

    status: int
    problems: tuple[FieldError, ...] = ()


def attempt(form: Form, do: Callable[[], _Result]) -> _Result | Undone:
    """What *do* gives, if the form was sent and nothing refuses it; what was typed stays in the form."""
    if not form.validate_on_submit():
        return Undone(422 if form.errors else 200)
    try:
        return do()
    except ValidationError as error:
        return Undone(error.status, keep_problems(form, error))
    except (Conflict, ProofNeeded) as error:
        return Undone(error.status, (FieldError("", error.sentence),))
