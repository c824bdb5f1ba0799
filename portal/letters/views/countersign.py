"""Countersign and issue in one action, and supply the preflight findings to the Status and issue pages."""

from __future__ import annotations

from flask import request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.readiness.context import CheckResult
from portal.letters import service
from portal.letters.dto import IssueView
from portal.letters.issuance import service as issuance
from portal.letters.models import IssueState
from portal.letters.preflight import publication
from portal.letters.preflight import service as preflight
from portal.letters.preflight.contents import LetterContents
from portal.letters.views.base import accepts_empty_annex, bp
from portal.signoffs.dto import RoundView
from portal.signoffs.forms.answers import CountersignForm
from portal.signoffs.rounds.deferral import get_deferrals
from portal.signoffs.views.countersign import render_countersign_page
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.form_errors import to_form_errors
from portal.web.installation import current_installation
from portal.web.responses import flash_and_redirect


@bp.app_template_global()
def issue_of(letter_id: str) -> IssueView | None:
    """Return the letter's issue for the staff pages of its round, or None."""
    act = current_actor()
    return db.fetch(service.find_letter_issue, letter_id) if act.is_staff else None


@route(bp, "/rounds/<round_id>/issue", Permission.countersignature_place, methods=("POST",))
def countersign_and_issue(round_id: str) -> ResponseReturnValue:
    """Countersign the letter, and issue it if no other signature is needed."""
    act, form, installation = current_actor(), CountersignForm().bind_to(round_id), current_installation()
    if not form.validate_on_submit():
        return render_countersign_page(act, round_id, form=form)
    try:
        issue = db.run(
            issuance.countersign_and_issue,
            form.verify_step_up(),
            round_id=round_id,
            revision_digest=form.revision.data or "",
            frame_digest=form.frame.data or "",
            changes_digest=request.form.get("changes"),
            entries=request.form.get("entries"),
            house=installation,
            accept_overdue=bool(request.form.get("accept_overdue")),
            accept_empty_annex=accepts_empty_annex(),
        )
    except PortalError as error:
        return render_countersign_page(act, round_id, form=form, problems=to_form_errors(error))
    has_deferred = bool(db.fetch(get_deferrals, round_id))
    if issue is None:
        message = msg("Letter countersigned.")
    elif issue.state != IssueState.reserved:
        message = msg("This letter has already been issued.")
    else:
        issuance.seal_if_quick(act, issue_id=issue.id, house=installation)
        message = msg("Letter issued. It will be emailed to everyone who was asked to sign.")
        if original := db.read(drafting.get_letter, act, letter_id=issue.letter_id).supplements:
            message, round_id = (
                msg("Countersigned. The new signatures are being added to the letter."),
                original.round_id,
            )
    if has_deferred:
        message = msg("Countersigned. Signatures that you were not shown will be in the next supplement.")
    return flash_and_redirect(message, "signoffs.show", round_id=round_id)


@bp.app_template_global()
def review_of(view: RoundView) -> tuple[tuple[CheckResult, ...], LetterContents | None]:
    """Return the findings and the contents of a round's letter, if it is still to be issued."""
    act = current_actor()
    if view.frozen_at or not view.leads_to_letter or not act.may(Permission.countersignature_read):
        return (), None
    review = db.read(preflight.review_round, act, round_id=view.id, house=current_installation())
    return preflight.to_check_results(review.findings), review.contents


@bp.app_template_global()
def preflight_of(view: RoundView) -> tuple[CheckResult, ...]:
    """Return the findings of `review_of`."""
    return review_of(view)[0]


@bp.app_template_global()
def publication_warning_of(issue_id: str) -> LazyMessage | None:
    """Return why publishing the letter needs a confirmation, for users who may publish it."""
    act = current_actor()
    if not act.may(Permission.letter_publish):
        return None
    return db.fetch(publication.find_publication_warning, issue_id)
