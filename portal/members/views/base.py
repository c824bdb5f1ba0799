"""The members blueprint and shared view helpers."""

from __future__ import annotations

from flask import Blueprint

from portal import db
from portal.core.errors import Busy, FieldError, PortalError, ValidationError
from portal.identity.views.base import keep_problems
from portal.members import service as members
from portal.web.context import current_actor, keep_token, signed_in
from portal.web.forms import Form

bp = Blueprint("members", __name__)


def home_of(member_id: str | None) -> tuple[str, dict[str, str]]:
    """Return the endpoint and URL values of the page that lists a member's or the association's seats."""
    return ("members.show", {"member_id": member_id}) if member_id else ("members.association", {})


def problems_of(form: Form, error: PortalError) -> tuple[FieldError, ...]:
    """Attach an error to the fields of *form*, and return what should be shown above the form.

    `Busy` is re-raised: the form is not at fault, and the action may even have succeeded.
    """
    if isinstance(error, Busy):
        raise error
    if isinstance(error, ValidationError):
        return keep_problems(form, error)
    return (FieldError("", error.sentence),)


def act_from(seat_id: str) -> None:
    """Switch this browser's session to another seat and rotate its token."""
    grant = db.run(members.choose_seat, current_actor(), session_id=signed_in().session_id, seat_id=seat_id)
    keep_token(grant.token)
