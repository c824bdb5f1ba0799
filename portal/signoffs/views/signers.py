"""Staff actions at any stage of a letter: resend a signature request, or send it to someone else."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from flask import render_template
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import StringField
from wtforms.validators import InputRequired, Length

from portal import db
from portal.core.errors import Conflict, FieldError, PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.signoffs.requests import overview
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.stage import Stage
from portal.signoffs.views.base import bp, to_form_errors
from portal.signoffs.views.rounds import render_round_page
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import StepUpForm
from portal.web.responses import flash_and_redirect


class SignerForm(StepUpForm):
    """The person who should sign. At Strict this invites them, which needs step-up authentication."""

    permission = Permission.invitation_send
    typed = ("email",)

    name = StringField(_l("Name"), [InputRequired(), Length(max=200)])
    email = StringField(_l("Email address"), [InputRequired(), Length(max=320)], render_kw={"type": "email"})


@bp.app_template_global()
def list_commenters(letter_id: str) -> Sequence[tuple[Mapping[str, str], requests.SignatureRequestView]]:
    """Return, for staff, the companies' names and requests while the letter is out for comments."""
    act = current_actor()
    return db.read(overview.list_commenters, act, letter_id=letter_id) if act.is_staff else ()


@route(bp, "/drafts/<letter_id>/signers/<member_id>", Permission.round_remind, methods=("GET", "POST"))
@route(bp, "/rounds/<round_id>/signers/<member_id>", Permission.round_remind, methods=("GET", "POST"))
def request_signer(
    round_id: str | None = None, member_id: str = "", letter_id: str | None = None
) -> ResponseReturnValue:
    """Make another person the member's signer, revoking the earlier request."""
    act, form = current_actor(), SignerForm().binds(round_id or letter_id, member_id)
    signer = db.read(overview.get_signer, act, round_id=round_id, letter_id=letter_id, member_id=member_id)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            sent = db.run(
                requests.request_signature,
                form.prove() if signer.needs_step_up else act,
                letter_id=signer.stage.letter_id,
                member_id=member_id,
                name=form.name.data,
                email=form.email.data,
                language=signer.request.language if signer.request else None,
                message=signer.request.message if signer.request else "",
                about=form.about,
            )
        except PortalError as error:
            problems = to_form_errors(error)
        else:
            return _return_to_status(signer.stage, msg("Request sent to %(email)s.", email=sent.email))
    page = render_template("signoffs/request_signer.html", signer=signer, form=form, problems=problems)
    return page, 422 if problems or form.errors else 200


@route(bp, "/drafts/<letter_id>/signers/<member_id>/resend", Permission.round_remind, methods=("POST",))
@route(bp, "/rounds/<round_id>/signers/<member_id>/resend", Permission.round_remind, methods=("POST",))
def resend(
    round_id: str | None = None, member_id: str = "", letter_id: str | None = None
) -> ResponseReturnValue:
    """Send the member's request again with a new link."""
    act = current_actor()
    stage = db.read(
        overview.get_signer, act, round_id=round_id, letter_id=letter_id, member_id=member_id
    ).stage
    try:
        db.run(requests.resend_request, act, letter_id=stage.letter_id, member_id=member_id)
    except Conflict as error:
        if stage.round is None:
            raise
        return render_round_page(act, stage.round.id, to_form_errors(error))
    return _return_to_status(stage, msg("Request resent. The previous link no longer works."))


def _return_to_status(stage: Stage, message: LazyMessage) -> ResponseReturnValue:
    if stage.round is None:
        return flash_and_redirect(message, "drafting.letter", letter_id=stage.letter_id)
    return flash_and_redirect(message, "signoffs.show", round_id=stage.round.id)
