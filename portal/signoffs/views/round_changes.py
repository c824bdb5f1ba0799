"""Staff pages for extending a round, restricting its visibility and sending reminders."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, date, datetime, timedelta
from typing import Final

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import NotFound, PortalError
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.parsing import parse_instant
from portal.core.permissions import Permission
from portal.signoffs import service
from portal.signoffs.forms.answers import ExtendDeadlineForm
from portal.signoffs.models import Visibility
from portal.signoffs.rounds import reminders
from portal.signoffs.views.base import bp
from portal.signoffs.views.rounds import shows_errors_on_status
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.jinja.filters import get_user_timezone
from portal.web.mail_notices import describe_sending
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
                message = msg("Deadline extended. All eligible members will be notified.")
                return flash_and_redirect(message, "signoffs.show", round_id=round_id)
    form.shown.data = view.deadline.isoformat()
    page = render_template(
        "signoffs/extend.html", round=view, form=form, problems=form.problems, early=early, despite=despite
    )
    return page, 422 if request.method == "POST" else 200


def _parse_displayed_deadline(text: str | None) -> datetime:
    """Parse the displayed deadline. Invalid input yields a time that matches no deadline."""
    return parse_instant(text or "") or datetime.min.replace(tzinfo=UTC)


@route(bp, "/rounds/<round_id>/visibility", Permission.round_change, methods=("POST",))
@shows_errors_on_status
def tighten(round_id: str) -> ResponseReturnValue:
    """Restrict what members can see of each other."""
    act, requested = current_actor(), request.form.get("visibility", "")
    db.run(
        service.restrict_visibility,
        act,
        round_id=round_id,
        visibility=Visibility(requested) if requested in set(Visibility) else Visibility.nothing,
    )
    return flash_and_redirect(
        msg("Members can now see less about each other."), "signoffs.show", round_id=round_id
    )


_BOARD_PARAMS: Final = ("q", "state", "category", "vote", "sort", "order")
"""The board's filter and sort parameters, preserved when redirecting back to it."""


@route(bp, "/rounds/<round_id>/reminders", Permission.round_remind, methods=("POST",))
@shows_errors_on_status
def remind(round_id: str) -> ResponseReturnValue:
    """Remind the selected members or, if ``all`` is posted, every member that has not answered."""
    act, selected = current_actor(), request.form.getlist("member")
    view = db.read(service.get_round, act, round_id=round_id)
    if not selected and not request.form.get("all"):
        message: LazyMessage = msg("Select at least one member to remind.")
    else:
        result = reminders.send_manual_reminders(act, round_id=round_id, member_ids=selected or None)
        message = _summarize_reminders(result)
    if request.form.get("back") == "board":
        board_params = {name: request.args[name] for name in _BOARD_PARAMS if name in request.args}
        return flash_and_redirect(message, "desk.board", campaign_id=view.campaign_id, **board_params)
    return flash_and_redirect(message, "signoffs.show", round_id=round_id)


def _summarize_reminders(result: reminders.ReminderResult) -> LazyMessage:
    """Summarize how many members were reminded and why others were skipped."""
    recent, at_limit, no_recipient = result.recent, result.spent, result.alone
    summary = describe_sending(
        msg_plural("Reminder sent to %(n)s member.", "Reminders sent to %(n)s members.", result.sent)
    )
    details = (
        (
            recent,
            msg_plural(
                "%(n)s member was skipped because it was reminded in the last 24 hours.",
                "%(n)s members were skipped because they were reminded in the last 24 hours.",
                recent,
            ),
        ),
        (
            at_limit,
            msg_plural(
                "%(n)s member was skipped because it has reached the reminder limit.",
                "%(n)s members were skipped because they have reached the reminder limit.",
                at_limit,
            ),
        ),
        (
            no_recipient,
            msg_plural(
                "%(n)s member was skipped because it has no signer or company admin.",
                "%(n)s members were skipped because they have no signer or company admin.",
                no_recipient,
            ),
        ),
    )
    for detail in (detail for count, detail in details if count):
        summary = msg("%(first)s %(second)s", first=summary, second=detail)
    return summary
