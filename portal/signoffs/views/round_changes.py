"""The page on which staff extend a round's deadline."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, date, datetime, timedelta

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.core.parsing import parse_instant
from portal.core.permissions import Permission
from portal.signoffs import service
from portal.signoffs.forms.answers import ExtendDeadlineForm
from portal.signoffs.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.jinja.filters import get_user_timezone
from portal.web.responses import flash_and_redirect


@route(bp, "/rounds/<round_id>/deadline", Permission.round_change, methods=("GET", "POST"))
def extend(round_id: str) -> ResponseReturnValue:
    """Extend the deadline, asking for confirmation if one of the letter's demands would be due by then."""
    act = current_actor()
    view = db.read(service.get_round, act, round_id=round_id)
    period = timedelta(days=7 + max(0, (act.at - view.deadline).days))
    form = ExtendDeadlineForm(deadline=(view.deadline + period).astimezone(get_user_timezone()))
    early: Mapping[int, date] = {}
    despite = ""
    if form.validate_on_submit():
        new_deadline = form.deadline.data.replace(tzinfo=get_user_timezone()).astimezone(UTC)
        early = db.read(service.find_demands_due_by, act, round_id=round_id, until=form.deadline.data.date())
        despite = new_deadline.isoformat()
        if not early or request.form.get("despite") == despite:
            with form.catch_errors(PortalError, excluding=NotFound, inline=False):
                db.run(
                    service.extend_round,
                    act,
                    round_id=round_id,
                    deadline=new_deadline,
                    reason=form.reason.data or "",
                    shown=_parse_displayed_deadline(form.shown.data),
                )
                message = msg("Deadline extended. Companies that have not answered will be notified.")
                return flash_and_redirect(message, "signoffs.show", round_id=round_id)
    form.shown.data = view.deadline.isoformat()
    page = render_template(
        "signoffs/extend.html", round=view, form=form, problems=form.problems, early=early, despite=despite
    )
    return page, 422 if request.method == "POST" else 200


def _parse_displayed_deadline(text: str | None) -> datetime:
    """Parse the displayed deadline. Invalid input yields a time that matches no deadline."""
    return parse_instant(text or "") or datetime.min.replace(tzinfo=UTC)
