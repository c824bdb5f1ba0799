"""The page on which staff void an approval."""

from flask import render_template
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import TextAreaField
from wtforms.validators import InputRequired, Length

from portal import db
from portal.core.errors import NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.emails import list_company_recipients
from portal.signoffs.preconditions import MAX_REASON
from portal.signoffs.rounds.queries import get_roll_line
from portal.signoffs.rounds.signed_names import apply_signed_names
from portal.signoffs.views.base import bp
from portal.signoffs.voiding import service
from portal.signoffs.voiding.service import find_replaced_answer
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import StepUpForm
from portal.web.responses import flash_and_redirect


class VoidApprovalForm(StepUpForm):
    """The reason for voiding an approval."""

    permission = Permission.approval_void

    reason = TextAreaField(_l("Reason"), [InputRequired(_l("Enter a reason.")), Length(max=MAX_REASON)])


@route(
    bp, "/rounds/<round_id>/approvals/<signoff_id>/void", Permission.approval_void, methods=("GET", "POST")
)
def void(round_id: str, signoff_id: str) -> ResponseReturnValue:
    """Void an approval."""
    actor, form = current_actor(), VoidApprovalForm().bind_to(signoff_id)
    view = db.read(signoffs.get_round, actor, round_id=round_id)
    approval = db.fetch(service.get_round_signoff, round_id, signoff_id)
    line = db.fetch(get_roll_line, round_id, approval.member_id)
    if form.validate_on_submit():
        with form.catch_errors(PortalError, excluding=NotFound, inline=False):
            db.run(
                service.void_approval,
                form.verify_step_up(),
                round_id=round_id,
                signoff_id=signoff_id,
                reason=form.reason.data or "",
            )
            return flash_and_redirect(msg("Signature voided."), "status.show", round_id=round_id)
    error_message, replaced, keeps_quorum = db.fetch(
        lambda session: (
            service.get_void_error(session, view, approval),
            find_replaced_answer(session, approval),
            tally.is_quorum_met_without(session, round_id, {approval.member_id}, actor.at),
        )
    )
    page = render_template(
        "signoffs/void.html",
        round=view,
        approval=approval,
        names=db.fetch(apply_signed_names, round_id, [line])[0].names,
        error=error_message,
        replaced=replaced,
        readers=db.fetch(list_company_recipients, round_id, approval.member_id),
        is_open=view.accepts_answers(actor.at),
        keeps_quorum=keeps_quorum,
        form=form,
        problems=form.problems,
    )
    return page, form.status_code
