"""Staff actions on the status page: resend a signature request, or send it to someone else."""

from __future__ import annotations

from flask import render_template
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import StringField
from wtforms.validators import InputRequired, Length

from portal import db
from portal.core.errors import FieldError, NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.signoffs import service
from portal.signoffs.requests import service as requests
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


@route(bp, "/rounds/<round_id>/signers/<member_id>", Permission.round_remind, methods=("GET", "POST"))
def request_signer(round_id: str, member_id: str) -> ResponseReturnValue:
    """Ask another person to sign for a member, revoking the earlier request."""
    act, form = current_actor(), SignerForm().binds(round_id, member_id)
    view = db.read(service.get_round, act, round_id=round_id)
    roll = db.read(lambda session, _act: service.get_roll(session, round_id), act)
    line = next((line for line in roll if line.member_id == member_id), None)
    if line is None:
        raise NotFound
    current = db.read(requests.list_requests, act, round_id=round_id).get(member_id)
    needs_step_up = db.read(lambda session, _act: requests.needs_step_up(session, view.campaign_id), act)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            sent = db.run(
                requests.request_signature,
                form.prove() if needs_step_up else act,
                round_id=round_id,
                member_id=member_id,
                name=form.name.data,
                email=form.email.data,
                message=current.message if current else "",
                about=form.about,
            )
        except PortalError as error:
            problems = to_form_errors(error)
        else:
            notice = msg("Request sent to %(email)s.", email=sent.email)
            return flash_and_redirect(notice, "signoffs.show", round_id=round_id)
    page = render_template(
        "signoffs/request_signer.html",
        round=view,
        line=line,
        current=current,
        form=form,
        problems=problems,
        needs_step_up=needs_step_up,
    )
    return page, 422 if problems or form.errors else 200


@route(bp, "/rounds/<round_id>/signers/<member_id>/resend", Permission.round_remind, methods=("POST",))
def resend(round_id: str, member_id: str) -> ResponseReturnValue:
    """Send the member's request again with a new link."""
    act = current_actor()
    try:
        db.run(requests.resend_request, act, round_id=round_id, member_id=member_id)
    except NotFound:
        raise
    except PortalError as error:
        return render_round_page(act, round_id, to_form_errors(error))
    return flash_and_redirect(
        msg("Request resent. The previous link no longer works."),
        "signoffs.show",
        round_id=round_id,
    )
