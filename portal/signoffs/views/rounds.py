"""The status page of a round, and its actions: close, cancel, answer a reservation, and simulate."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import TYPE_CHECKING

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, NotFound, PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.signoffs import service
from portal.signoffs.forms.answers import CancelRoundForm, ReservationAnswerForm
from portal.signoffs.rounds.closing import end_paused_round
from portal.signoffs.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.form_errors import to_form_errors
from portal.web.hooks import get_hooks
from portal.web.responses import flash_and_redirect

if TYPE_CHECKING:
    from portal.signoffs.views.countersign import OfficerAction


@route(bp, "/rounds/<round_id>", Permission.round_read)
def show(round_id: str) -> ResponseReturnValue:
    """Show a round's progress to staff. Members are redirected to the sign-off page."""
    act = current_actor()
    if not act.is_staff:
        db.read(service.get_round, act, round_id=round_id)  # 404 unless the member is on the roll.
        return redirect(url_for("signoffs.sign", round_id=round_id), 303)
    return render_round_page(act, round_id, ())


def render_round_page(
    act: Actor, round_id: str, problems: tuple[FieldError, ...], *, action: OfficerAction | None = None
) -> ResponseReturnValue:
    """Render Status for a round, with any errors and the officer's forms from a failed action."""
    render = get_hooks().render_round_status
    if render is None:
        raise RuntimeError("The render_round_status hook is not installed.")
    return render(act, round_id, problems, action), 409 if problems else 200


def shows_errors_on_status(view: Callable[..., ResponseReturnValue]) -> Callable[..., ResponseReturnValue]:
    """Make an action on a round respond to a `PortalError`, except `NotFound`, with Status and the error."""

    @wraps(view)
    def wrapper(round_id: str, **arguments: str) -> ResponseReturnValue:
        try:
            return view(round_id, **arguments)
        except NotFound:
            raise
        except PortalError as error:
            return render_round_page(current_actor(), round_id, to_form_errors(error))

    return wrapper


@route(bp, "/rounds/<round_id>/close", Permission.round_close, methods=("POST",))
@shows_errors_on_status
def close(round_id: str) -> ResponseReturnValue:
    """Close the round early as carried or, if ``end`` is posted, end it after a missed deadline."""
    act = current_actor()
    action = end_paused_round if "end" in request.form else service.close_round
    view = db.run(action, act, round_id=round_id)
    return flash_and_redirect(_describe_closed_state(view.state), "signoffs.show", round_id=round_id)


def _describe_closed_state(state: str) -> LazyMessage:
    return {
        "carried": msg("Signing closed. Officers have been asked to countersign."),
        "open": msg("The deadline has passed. Extend it or end signing."),
        "lapsed": msg("The quorum was not met by the deadline."),
    }.get(state, msg("Signing has ended."))


@route(bp, "/rounds/<round_id>/cancel", Permission.round_cancel, methods=("POST",))
@shows_errors_on_status
def cancel(round_id: str) -> ResponseReturnValue:
    """Cancel the round."""
    act, form = current_actor(), CancelRoundForm()
    db.run(service.cancel_round, act, round_id=round_id, reason=form.reason.data or "")
    return flash_and_redirect(
        msg("Signing cancelled. Members will be notified."), "signoffs.show", round_id=round_id
    )


@route(
    bp,
    "/rounds/<round_id>/reservations/<reservation_id>/answer",
    Permission.reservation_answer,
    methods=("POST",),
)
@shows_errors_on_status
def answer(round_id: str, reservation_id: str) -> ResponseReturnValue:
    """Answer a reservation."""
    act, form = current_actor(), ReservationAnswerForm()
    db.run(
        service.answer_reservation,
        act,
        reservation_id=reservation_id,
        answer=form.answer.data or "",
        round_id=round_id,
    )
    return flash_and_redirect(msg("Reply sent to the member."), "signoffs.show", round_id=round_id)


@route(bp, "/drafts/<letter_id>/abandon", Permission.letter_abandon, methods=("POST",))
def abandon(letter_id: str) -> ResponseReturnValue:
    """Abandon a letter. This view is here because `portal.drafting` cannot check whether it was issued."""
    db.run(service.abandon_letter, current_actor(), letter_id=letter_id)
    return flash_and_redirect(msg("Letter discarded."), "drafting.letter", letter_id=letter_id)


@route(bp, "/rounds/<round_id>/what-if", Permission.countersignature_read)
def what_if(round_id: str) -> ResponseReturnValue:
    """Show the result as if the selected members had approved. Nothing is stored."""
    act = current_actor()
    view = db.read(service.get_round, act, round_id=round_id)
    outcome = db.read(
        service.simulate_approvals, act, round_id=round_id, approving=request.args.getlist("approves")
    )
    return render_template("signoffs/what_if.html", round=view, outcome=outcome)
