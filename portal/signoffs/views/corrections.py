"""Corrections of a text under vote: staff propose and confirm, a member objects."""

from __future__ import annotations

from datetime import timedelta

from flask import current_app, render_template, request
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import HiddenField, SelectMultipleField, TextAreaField
from wtforms.validators import InputRequired, Length, Optional

from portal import db
from portal.config import Settings
from portal.core.actor import Actor, step_up_binding
from portal.core.errors import FieldError, NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import corrections as drafts
from portal.drafting import service as drafting
from portal.drafting.service import languages_first
from portal.drafting.text.redline import folded
from portal.signoffs import service
from portal.signoffs.corrections import objections
from portal.signoffs.corrections import service as corrections
from portal.signoffs.preconditions import MOVED
from portal.signoffs.seat_check import is_same_person
from portal.signoffs.views.base import bp, problems_of, show_now, with_
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.forms import Form, StepUpForm
from portal.web.responses import flash_and_redirect


class ProposeForm(Form):
    """Why a text under vote is corrected; the texts themselves are fields of the page, one a language."""

    shown = HiddenField()
    reason = TextAreaField(
        _l("What is corrected, and why"),
        validators=[InputRequired(_l("Say what is corrected.")), Length(max=2_000)],
    )


class ConfirmForm(StepUpForm):
    """The second person's word that the changes are only slips."""

    permission = Permission.correction_confirm

    correction = HiddenField()
    shown = HiddenField()
    accepted = SelectMultipleField(validate_choice=False)

    @property
    def about(self) -> str:
        """The correction, and the corrected text that was on the screen."""
        return step_up_binding(self.correction.data or "", self.shown.data or "")


class ObjectForm(StepUpForm):
    """A member objects."""

    permission = Permission.amendment_object

    shown = HiddenField()
    reason = TextAreaField(_l("Reason (optional)"), validators=[Optional(), Length(max=2_000)])

    @property
    def about(self) -> str:
        """The round, and the corrected text that was on the screen."""
        return step_up_binding(*self.parts, self.shown.data or "")


@bp.app_template_global()
def corrected_for(round_id: str, member_id: str) -> objections.Corrected | None:
    """For the pages of a vote: how this member's answer stands to the corrected text."""
    return db.read(objections.corrected, current_actor(), round_id=round_id, member_id=member_id)


@bp.app_template_global()
def correction_state(
    round_id: str,
) -> tuple[corrections.CorrectionView | None, dict[str, int]]:
    """For staff's page of a vote: the correction that waits, and how many approvals stand how to the text."""
    act = current_actor()
    how = db.read(objections.bearings, act, round_id=round_id)
    return db.read(corrections.waiting, act, round_id=round_id), {one.value: how[one] for one in how}


@route(bp, "/rounds/<round_id>/correct", Permission.correction_propose, methods=("GET", "POST"))
def correct(round_id: str) -> ResponseReturnValue:
    """One of staff proposes a correction."""
    act, form = current_actor(), ProposeForm()
    view = db.read(service.get_round, act, round_id=round_id)
    texts = db.read(lambda session, _act: drafts.editable(session, view.revision_id), act)
    sent = {
        code: request.form.get(f"text_{code}", text).replace("\r\n", "\n") for code, text in texts.items()
    }
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            db.run(
                corrections.propose,
                act,
                round_id=round_id,
                shown=form.shown.data or "",
                texts=sent,
                reason=form.reason.data or "",
            )
            sentence = msg(
                "The correction is proposed. It joins the vote once another person has confirmed it."
            )
            return flash_and_redirect(sentence, "signoffs.correction", round_id=round_id)
        except NotFound:
            raise
        except PortalError as error:
            problems = problems_of(error)
    problems = with_(show_now(form, {"shown": view.revision_digest}, {"shown": MOVED["revision"]}), problems)
    page = render_template(
        "signoffs/correct.html",
        round=view,
        form=form,
        texts=sent,
        problems=problems,
        codes=languages_first(tuple(texts), language()),
        takes=view.takes_acts(act.at),
    )
    return page, 422 if problems or form.errors else 200


@route(bp, "/rounds/<round_id>/correction", Permission.correction_propose)
def correction(round_id: str) -> ResponseReturnValue:
    """The correction that waits for a second person."""
    return _waiting_page(current_actor(), round_id, ConfirmForm(formdata=None), ())


@route(bp, "/rounds/<round_id>/correction/confirm", Permission.correction_confirm, methods=("POST",))
def confirm_correction(round_id: str) -> ResponseReturnValue:
    """A second person lets it join the vote."""
    form = ConfirmForm()
    settings: Settings = current_app.extensions["rensho-settings"]
    try:
        db.run(
            corrections.confirm,
            form.prove(),
            round_id=round_id,
            correction_id=form.correction.data or "",
            shown=form.shown.data or "",
            accepted=form.accepted.data or (),
            window=timedelta(hours=settings.correction_hours),
        )
    except NotFound:
        raise
    except PortalError as error:
        return _waiting_page(current_actor(), round_id, form, problems_of(error))
    return flash_and_redirect(
        msg("The text is corrected; every member on the roll is told."), "signoffs.show", round_id=round_id
    )


@route(bp, "/rounds/<round_id>/correction/end", Permission.correction_propose, methods=("POST",))
def end_correction(round_id: str) -> ResponseReturnValue:
    """The correction is taken back, or turned down."""
    act = current_actor()
    given = {"correction_id": request.form.get("correction", ""), "reason": request.form.get("reason", "")}
    try:
        db.run(corrections.end, act, round_id=round_id, **given)
    except NotFound:
        raise
    except PortalError as error:
        return _waiting_page(act, round_id, ConfirmForm(formdata=None), problems_of(error))
    return flash_and_redirect(msg("The text stays as it is."), "signoffs.show", round_id=round_id)


def _waiting_page(
    act: Actor, round_id: str, form: ConfirmForm, problems: tuple[FieldError, ...]
) -> ResponseReturnValue:
    view = db.read(service.get_round, act, round_id=round_id)
    one = db.read(corrections.waiting, act, round_id=round_id)
    if one is not None:
        show_now(
            form,
            {"correction": one.id, "shown": one.digest},
            dict.fromkeys(("correction", "shown"), corrections.GONE),
        )
    page = render_template(
        "signoffs/correction.html",
        round=view,
        one=one,
        form=form,
        problems=problems,
        told=corrections.CARRIES,
        mine=one is not None and is_same_person(act, one.proposed_by, one.proposed_by_name),
        stretches={code: folded(lines) for code, lines in one.lines.items()} if one else {},
        codes=languages_first(one.document.languages, language()) if one else (),
        hours=current_app.extensions["rensho-settings"].correction_hours,
    )
    return page, 422 if problems else 200


@route(bp, "/rounds/<round_id>/object", Permission.amendment_object, methods=("GET", "POST"))
def object_to(round_id: str) -> ResponseReturnValue:
    """A member objects to the corrections since its approval."""
    act, form = current_actor(), ObjectForm().binds(round_id)
    ballot = db.read(service.ballot, act, round_id=round_id)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            db.run(
                objections.object_to,
                form.prove(),
                round_id=round_id,
                shown=form.shown.data or "",
                reason=form.reason.data or "",
            )
            sentence = msg("Your company objects: its approval does not count for the corrected text.")
            return flash_and_redirect(sentence, "signoffs.sign", round_id=round_id)
        except PortalError as error:
            problems = problems_of(error)
    view, member_id = ballot.round, ballot.line.member_id
    now = db.read(objections.corrected, act, round_id=round_id, member_id=member_id)
    problems = with_(show_now(form, {"shown": view.revision_digest}, {"shown": MOVED["revision"]}), problems)
    old_id = view.revision_id if now is None else now.signed_id
    _, _, lines = db.read(drafting.changes, act, old_id=old_id, new_id=view.revision_id)
    page = render_template(
        "signoffs/object.html",
        round=view,
        now=now,
        form=form,
        problems=problems,
        stretches={code: folded(some) for code, some in lines.items()},
        codes=languages_first(tuple(lines), language()),
    )
    return page, 422 if problems or form.errors else 200
