"""The blueprint, and helpers that the member pages share."""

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
    """Endpoint and values of the page with the seats of a member, or of the association."""
    return ("members.show", {"member_id": member_id}) if member_id else ("members.association", {})


def problems_of(form: Form, error: PortalError) -> tuple[FieldError, ...]:
    """A refusal as problems of the form: at their fields, or above (for this room's pages).

    `Busy` is raised on: nothing is wrong with the form, and it may even have been carried out.
    """
    if isinstance(error, Busy):
        raise error
    if isinstance(error, ValidationError):
        return keep_problems(form, error)
    return (FieldError("", error.sentence),)


def act_from(seat_id: str) -> None:
    """Let this browser act from another seat from now on; its session gets another token."""
    entered = db.run(members.choose_seat, current_actor(), session_id=signed_in().session_id, seat_id=seat_id)
    keep_token(entered.token)
