"""Member pages: sign off, withdraw, lift a reservation and leave a campaign."""

from __future__ import annotations

from typing import Any
from zoneinfo import ZoneInfo

from flask import current_app, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.assurance import Assurance
from portal.core.errors import FieldError, NotFound, PortalError, StaleDataError
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.service import order_languages
from portal.drafting.text.document import Document
from portal.members import names
from portal.members import service as members
from portal.signoffs import service
from portal.signoffs.answers import participation
from portal.signoffs.answers.coalition_preview import preview_coalition_paragraph
from portal.signoffs.answers.entry import (
    ENTRY_CHANGED_MESSAGE,
    PrintedEntry,
    build_own_entry,
    list_printed_names,
)
from portal.signoffs.answers.page_context import build_signoff_page_context
from portal.signoffs.answers.service import RESERVATION_CHANGED_MESSAGE
from portal.signoffs.disclosure.notices import get_mention_notice
from portal.signoffs.dto import ReceiptView, RollLine, RoundView
from portal.signoffs.forms.answers import LiftReservationForm, SignoffForm, WithdrawSignoffForm
from portal.signoffs.preconditions import (
    STALE_CONTENT_MESSAGES,
    WITHDRAWAL_CHANGED_MESSAGE,
    get_current_digests,
    get_withdrawal_effect,
)
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.frame import get_assurance
from portal.signoffs.views.base import (
    bp,
    merge_form_errors,
    refresh_digest_fields,
    signed_revision,
    to_form_errors,
)
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.responses import flash_and_redirect
from portal.web.submissions.guard import has_own_key
from portal.works import service as works

_UNSEEN_LIST_MESSAGE = msg(
    "Your company has submitted a works list. Check the list below, then send your answer."
)


@route(bp, "/rounds/<round_id>/sign", Permission.round_read, methods=("GET", "POST"))
@has_own_key
def sign(round_id: str) -> ResponseReturnValue:
    """Show the sign-off page, and prepare or submit the member's answer."""
    act, form = current_actor(), SignoffForm().binds(round_id)
    if act.grant is not None and act.grant.for_works:
        return redirect(url_for("signoffs.letter", letter_id=act.grant.letter_id), 303)
    if form.validate_on_submit():
        return process_answer(act, round_id, form)
    return _render_sign_page(act, round_id, form, ())


def process_answer(act: Actor, round_id: str, form: SignoffForm) -> ResponseReturnValue:
    """Prepare or record the answer in a validated form. If that fails, show the page with the errors."""
    try:
        if request.form.get("do") == "prepare":
            db.run(service.prepare_answer, act, round_id=round_id, **form.answer())
            sentence = msg("Answer prepared. Your company’s signers will be notified.")
            return flash_and_redirect(sentence, "signoffs.sign", round_id=round_id)
        receipt = db.run(
            _declare_and_submit,
            form.prove(),
            round_id=round_id,
            title=form.title.data or "",
            key=form.key.data or "",
            entry=form.entry.data or "",
            **form.answer(),
        )
    except NotFound:
        raise
    except PortalError as error:
        problems = to_form_errors(error)
        if isinstance(error, StaleDataError):
            form.key.data = None  # The next submission is a new answer and needs a new key.
        return _render_sign_page(act, round_id, form, problems)
    message = msg("Your answer has been recorded. This is your receipt.")
    return flash_and_redirect(message, "signoffs.receipt", signoff_id=receipt.signoff.id)


def _declare_and_submit(
    session: Session, act: Actor, /, *, round_id: str, title: str, **answer: Any
) -> ReceiptView:
    """Record an answer, together with the job title of a signer who acts under a signature request."""
    requests.declare_authority(session, act, round_id=round_id, title=title)
    return service.submit_signoff(session, act, round_id=round_id, **answer)


def choose_text_language(document: Document) -> str:
    """Return the language in which to show the letter: the one in ``?text=``, or else the reader's."""
    chosen = request.args.get("text", "")
    return (
        chosen if chosen in document.languages else order_languages(document.languages, current_language())[0]
    )


def _render_sign_page(
    act: Actor, round_id: str, form: SignoffForm, problems: tuple[FieldError, ...]
) -> ResponseReturnValue:
    """Render the sign-off page with any errors, including one for content that has changed."""
    ballot = db.read(service.get_ballot, act, round_id=round_id)
    view = ballot.round
    submission = db.read(
        lambda session, _act: works.get_latest_submission(session, view.campaign_id, ballot.line.member_id),
        act,
    )
    if submission is not None and submission.state == "returned":
        submission = None
    # A member on the roll can read the round's text even after leaving the campaign.
    revision = db.read(lambda session, _act: drafting.load_revision(session, view.revision_id), act)
    code = choose_text_language(revision.document)
    form.section.choices = list(revision.document.get_section_titles(code).items())
    digests = get_current_digests(view, submission.digest if submission else None)
    signed = signed_revision(view.letter_id)
    context = db.read(
        build_signoff_page_context,
        act,
        view=view,
        member_id=ballot.line.member_id,
        shown=digests,
        signed=signed,
    )
    signature_request = db.read(requests.list_requests, act, round_id=round_id).get(ballot.line.member_id)
    form.require_title()
    if request.method == "GET":
        form.title.data = signature_request.title if signature_request else ""
        form.preselect(context.last_consents)
        if context.prepared is not None:
            form.fill(context.prepared.content)
    now = {name: digest or "" for name, digest in digests.as_json().items()}
    stale_messages = STALE_CONTENT_MESSAGES
    if not form.submission.data and submission is not None:
        # A personal link does not show the list, so it may be unseen rather than changed.
        stale_messages = {**stale_messages, "submission": _UNSEEN_LIST_MESSAGE}
        problems = tuple(
            error for error in problems if error.sentence != STALE_CONTENT_MESSAGES["submission"]
        )
    stale_errors = refresh_digest_fields(form, now, stale_messages)
    entry = db.read(build_own_entry, act, frame=view.frame)
    stale_errors += refresh_entry_field(form, entry)
    problems = merge_form_errors(stale_errors, problems)
    form.key.data = form.key.data or new_id()
    page = render_template(
        "signoffs/sign.html",
        ballot=ballot,
        round=view,
        document=revision.document,
        code=code,
        signature_request=signature_request,
        asks_title=act.grant is not None,
        delegates=can_delegate(act, view),
        submission=submission,
        listed=_count_works_by_listing(act, submission.id) if submission else (),
        form=form,
        problems=problems,
        takes=view.takes_acts(act.at),
        act=act,
        asked=context,
        own_place=names.describe_list_position(ballot.line, view.frame["order"]),
        **describe_entry(entry, ballot.line, revision.document),
        mentions=db.read(
            lambda session, _act: get_mention_notice(
                session, view, ballot.line, submission.id if submission else None
            ),
            act,
        ),
        behalf=db.read(preview_coalition_paragraph, act, view=view, languages=[code]),
    )
    return page, 422 if problems or form.errors else 200


def refresh_entry_field(form: SignoffForm, entry: PrintedEntry) -> tuple[FieldError, ...]:
    """Write the entry's digest to the form, and report if another entry was displayed before."""
    was_displayed = bool(form.entry.data)
    errors = refresh_digest_fields(form, {"entry": entry.digest}, {"entry": ENTRY_CHANGED_MESSAGE})
    return errors if was_displayed else ()


def describe_entry(entry: PrintedEntry, line: RollLine, document: Document) -> dict[str, Any]:
    """Return the template variables that show how the member will appear in the letter."""
    act, settings = current_actor(), current_app.extensions["rensho-house"].settings
    zone = db.read(lambda session, _act: members.get_time_zone(session, settings), act)
    titles = (get_localized_text(entry.title, language) for language in document.languages if entry.title)
    return {
        "entry": entry,
        "printed": list_printed_names(line, document.languages),
        "printed_titles": list(dict.fromkeys(titles)),
        "today": act.at.astimezone(ZoneInfo(zone)).date(),
    }


def _count_works_by_listing(act: Actor, submission_id: str) -> list[tuple[LazyMessage, int]]:
    """Return the number of works in the submission for each listing choice, with its label."""
    counts = db.read(lambda session, _act: works.count_works_by_consent(session, submission_id), act)
    return [(works.LISTING_LABELS[listing], number) for listing, number in counts.items()]


def can_delegate(act: Actor, view: RoundView) -> bool:
    """Return True if the actor can send a colleague a link. At Strict assurance, colleagues are invited."""
    return act.may(Permission.signoff_place) and get_assurance(view.frame) is Assurance.standard


@route(bp, "/rounds/<round_id>/comment", Permission.comment_write, methods=("POST",))
def comment(round_id: str) -> ResponseReturnValue:
    """Open the letter for comments. Commenting implies taking part in the campaign."""
    view = db.run(participation.take_part, current_actor(), round_id=round_id)
    return redirect(url_for("drafting.revision", revision_id=view.revision_id), 303)


@route(bp, "/rounds/<round_id>/withdraw", Permission.signoff_withdraw, methods=("GET", "POST"))
def withdraw(round_id: str) -> ResponseReturnValue:
    """Withdraw the member's answer."""
    act, form = current_actor(), WithdrawSignoffForm().binds(round_id)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            receipt_ = db.run(
                service.withdraw_signoff,
                form.prove(),
                round_id=round_id,
                key=form.key.data or "",
                reason=form.reason.data or "",
                shown=form.shown.data or "",
            )
            sentence = msg("Answer withdrawn. This is your receipt.")
            return flash_and_redirect(sentence, "signoffs.receipt", signoff_id=receipt_.signoff.id)
        except PortalError as error:
            problems = to_form_errors(error)
    ballot = db.read(service.get_ballot, act, round_id=round_id)
    effect = get_withdrawal_effect(ballot.round, act.at)
    problems = merge_form_errors(
        refresh_digest_fields(form, {"shown": effect}, {"shown": WITHDRAWAL_CHANGED_MESSAGE}), problems
    )
    form.key.data = form.key.data or new_id()
    page = render_template(
        "signoffs/withdraw.html", ballot=ballot, round=ballot.round, does=effect, form=form, problems=problems
    )
    return page, 422 if problems or form.errors else 200


@route(
    bp,
    "/rounds/<round_id>/reservations/<reservation_id>/lift",
    Permission.reservation_lift,
    methods=("GET", "POST"),
)
def lift(round_id: str, reservation_id: str) -> ResponseReturnValue:
    """Lift the member's reservation."""
    act, form = current_actor(), LiftReservationForm().binds(reservation_id)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            db.run(
                service.lift_reservation,
                form.prove(),
                reservation_id=reservation_id,
                shown=form.shown.data or "",
                round_id=round_id,
            )
            return flash_and_redirect(msg("Reservation lifted."), "signoffs.sign", round_id=round_id)
        except PortalError as error:
            problems = to_form_errors(error)
    ballot = db.read(service.get_ballot, act, round_id=round_id)
    reservation = ballot.stands.reservation if ballot.stands else None
    if reservation is None or reservation.id != reservation_id:
        raise NotFound(msg("This reservation has been superseded by your company’s later answer."))
    problems = merge_form_errors(
        refresh_digest_fields(form, {"shown": reservation.digest}, {"shown": RESERVATION_CHANGED_MESSAGE}),
        problems,
    )
    page = render_template(
        "signoffs/lift.html", ballot=ballot, round=ballot.round, form=form, problems=problems
    )
    return page, 422 if problems or form.errors else 200


@route(bp, "/campaigns/<campaign_id>/leave", Permission.campaign_leave, methods=("POST",))
def leave(campaign_id: str) -> ResponseReturnValue:
    """Leave the campaign, unless a round prevents it."""
    reason = request.form.get("reason", "")[:2_000]
    db.run(service.leave_campaign, current_actor(), campaign_id=campaign_id, reason=reason)
    return flash_and_redirect(msg("Your company has left the campaign."), "campaigns.index")
