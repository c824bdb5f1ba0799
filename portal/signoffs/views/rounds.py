"""The status page of a round, and its actions: close, cancel and answer a reservation."""

from __future__ import annotations

from datetime import datetime

from flask import redirect, render_template, url_for
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, NotFound, PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.signoffs import service, tally
from portal.signoffs.corrections.edits import get_unapplied_changes
from portal.signoffs.disclosure.notices import list_unconsented_mentions
from portal.signoffs.forms.answers import CancelRoundForm, ReservationAnswerForm
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.links import get_sending_progress
from portal.signoffs.rounds import progress, reminders
from portal.signoffs.schedule.confirmation import find_unsigned_lists
from portal.signoffs.views.base import bp, get_section_headings, to_form_errors
from portal.signoffs.views.countersign import OfficerAction, build_officer_action
from portal.web.access import route
from portal.web.components.tables import get_page_bounds
from portal.web.context import current_actor
from portal.web.parameters import get_int_parameter
from portal.web.responses import flash_and_redirect

_PAGE_SIZE = 50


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
    """Render the staff page of a round, with any errors and the officer's forms from a failed action."""
    view = db.read(service.get_round, act, round_id=round_id)
    at = view.counted_at(act.at)
    verdict, lines, signoffs, waiting, reminded = db.read(
        lambda session, _act: (
            tally.get_displayed_verdict(session, view, act.at),
            service.get_roll(session, round_id),
            service.current_signoffs(session, round_id, at),
            service.get_pending_approvals(session, round_id, at),
            service.get_reminder_history(session, round_id),
        ),
        act,
    )
    is_certain, is_finished, closes_automatically = db.read(
        lambda session, _act: (
            progress.is_quorum_certain(session, round_id, at),
            progress.is_finished(session, view, act.at),
            progress.is_sent_for_signature(session, round_id),
        ),
        act,
    )
    open_ = view.takes_acts(act.at)
    objections_until, awaits_objections_only = db.read(_get_objection_period, act, view)
    answered = {**signoffs, **waiting}
    answers = answered.values() if view.leads_to_letter and view.frozen_at is None else ()
    number, pages, first = get_page_bounds(len(lines), get_int_parameter("page", 1), _PAGE_SIZE)
    roll = sorted(lines, key=lambda line: (line.member_id in answered, line.reading))
    page = render_template(
        "signoffs/show.html",
        round=view,
        verdict=verdict,
        roll=roll,
        lines=roll[first : first + _PAGE_SIZE],
        page=number,
        pages=pages,
        signers=db.read(requests.list_requests, act, round_id=round_id),
        mailing=db.read(lambda session, _act: get_sending_progress(session, round_id), act),
        action=action or build_officer_action(act, view),
        is_certain=is_certain,
        is_finished=is_finished,
        closes_automatically=closes_automatically,
        stand=signoffs,
        unsigned_lists=db.read(lambda session, _act: find_unsigned_lists(session, view, answers), act),
        waiting=waiting,
        objections_until=objections_until,
        awaits_objections_only=awaits_objections_only,
        unapplied=db.read(get_unapplied_changes, act, view=view),
        headings=get_section_headings(act, view.revision_id),
        problems=problems,
        now=act.at,
        reminded=reminded,
        unconsented=db.read(lambda session, _act: list_unconsented_mentions(session, view, at), act),
        upcoming=db.read(reminders.get_next_reminder_time, act, round_id=round_id) if open_ else None,
    )
    return page, 409 if problems else 200


def _get_objection_period(
    session: Session, act: Actor, view: service.RoundView
) -> tuple[datetime | None, bool]:
    """Return the end of a running objection period, and whether the vote needs nothing else to pass."""
    until = tally.get_objection_deadline(session, view, act.at)
    return until, until is not None and progress.is_quorum_certain(session, view.id, until)


@route(bp, "/rounds/<round_id>/close", Permission.round_close, methods=("POST",))
def close(round_id: str) -> ResponseReturnValue:
    """Close the round early as carried."""
    act = current_actor()
    try:
        view = db.run(service.close_round, act, round_id=round_id)
    except PortalError as error:
        return render_round_page(act, round_id, to_form_errors(error))
    return flash_and_redirect(_describe_closed_state(view.state), "signoffs.show", round_id=round_id)


def _describe_closed_state(state: str) -> LazyMessage:
    return {
        "carried": msg("The vote passed. Officers have been asked to countersign."),
        "lapsed": msg("The vote failed because the quorum was not met by the deadline."),
    }.get(state, msg("The vote has ended."))


@route(bp, "/rounds/<round_id>/cancel", Permission.round_cancel, methods=("POST",))
def cancel(round_id: str) -> ResponseReturnValue:
    """Cancel the round."""
    act, form = current_actor(), CancelRoundForm()
    try:
        db.run(service.cancel_round, act, round_id=round_id, reason=form.reason.data or "")
    except PortalError as error:
        return render_round_page(act, round_id, to_form_errors(error))
    return flash_and_redirect(
        msg("Vote cancelled. Members will be notified."), "signoffs.show", round_id=round_id
    )


@route(
    bp,
    "/rounds/<round_id>/reservations/<reservation_id>/answer",
    Permission.reservation_answer,
    methods=("POST",),
)
def answer(round_id: str, reservation_id: str) -> ResponseReturnValue:
    """Answer a reservation."""
    act, form = current_actor(), ReservationAnswerForm()
    try:
        db.run(
            service.answer_reservation,
            act,
            reservation_id=reservation_id,
            answer=form.answer.data or "",
            round_id=round_id,
        )
    except NotFound:
        raise
    except PortalError as error:
        return render_round_page(act, round_id, to_form_errors(error))
    return flash_and_redirect(msg("Reply sent to the member."), "signoffs.show", round_id=round_id)


@route(bp, "/drafts/<letter_id>/abandon", Permission.letter_abandon, methods=("POST",))
def abandon(letter_id: str) -> ResponseReturnValue:
    """Abandon a letter. This view is here because `portal.drafting` cannot check whether it was issued."""
    db.run(service.abandon_letter, current_actor(), letter_id=letter_id)
    return flash_and_redirect(msg("Letter discarded."), "drafting.letter", letter_id=letter_id)
