"""Pages for recording, reviewing and confirming offline answers."""

from __future__ import annotations

import io

from flask import current_app, render_template, send_file
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.service import languages_first
from portal.members.forms.authority import uploads_of
from portal.signoffs import service, tally
from portal.signoffs.forms.offline import ConfirmForm, HeardForm, SendBackForm
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import CHANNEL_WORDS, Channel
from portal.signoffs.preconditions import MOVED, shown_now, submission_now
from portal.signoffs.views.base import bp, headings, problems_of, show_now, with_
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.responses import flash_and_redirect


@bp.app_template_filter("by_which_way")
def by_which_way(channel: str) -> str:
    """Return the label of an offline answer's channel in the user's language."""
    return CHANNEL_WORDS[Channel(channel)].render(language())


@route(bp, "/rounds/<round_id>/heard", Permission.answer_record)
def heard(round_id: str) -> ResponseReturnValue:
    """List a round's offline answers and the members for which one can be recorded."""
    act = current_actor()
    view = db.read(service.get_round, act, round_id=round_id)
    lines, answers = db.read(
        lambda session, _act: (service.roll(session, round_id), tally.answers(session, round_id)), act
    )
    entered = db.read(offline.of_round, act, round_id=round_id)
    waiting = {answer.member_id for answer in entered if answer.state == "waiting"}
    answered_directly = {member for member, signoff in answers.items() if signoff.recorded is None}
    return render_template(
        "signoffs/heard.html",
        round=view,
        entered=entered,
        takes=view.takes_acts(act.at),
        stand=answers,
        open_lines=sorted(
            (line for line in lines if line.member_id not in waiting | answered_directly),
            key=lambda line: line.reading,
        ),
    )


@route(bp, "/rounds/<round_id>/heard/<member_id>", Permission.answer_record, methods=("GET", "POST"))
def record(round_id: str, member_id: str) -> ResponseReturnValue:
    """Record an offline answer for a member."""
    act, form = current_actor(), HeardForm()
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            entered = db.run(
                offline.enter,
                act,
                round_id=round_id,
                member_id=member_id,
                **form.entered,
                uploads=uploads_of(form.files),
                files=current_app.extensions["rensho-house"].files,
            )
        except NotFound:
            raise
        except PortalError as error:
            problems = problems_of(error)
        else:
            sentence = msg("It is written down, and counts once a colleague has confirmed it.")
            return flash_and_redirect(sentence, "signoffs.heard_answer", heard_id=entered.id)
    return _record_page(act, round_id, member_id, form, problems)


def _record_page(
    act: Actor, round_id: str, member_id: str, form: HeardForm, problems: tuple[FieldError, ...]
) -> ResponseReturnValue:
    view = db.read(service.get_round, act, round_id=round_id)
    lines = db.read(lambda session, _act: service.roll(session, round_id), act)
    line = next((entry for entry in lines if entry.member_id == member_id), None)
    if line is None:
        raise NotFound(msg("This company is not on the roll of this vote."))
    submission = db.read(lambda session, _act: submission_now(session, view.campaign_id, member_id), act)
    revision = db.read(drafting.revision, act, revision_id=view.revision_id)
    code = languages_first(revision.document.languages, language())[0]
    form.section.choices = [(section.id, section.heading) for section in revision.document.sections[code]]
    now = shown_now(view, submission.digest).as_json()
    stale_errors = show_now(form, {name: digest or "" for name, digest in now.items()}, MOVED)
    problems = with_(stale_errors, problems)
    form.key.data = form.key.data or new_id()
    current = db.read(lambda session, _act: tally.answers(session, round_id).get(member_id), act)
    page = render_template(
        "signoffs/record.html",
        round=view,
        line=line,
        works=submission.works,
        form=form,
        problems=problems,
        takes=view.takes_acts(act.at),
        stands=current,
        own=current is not None and current.recorded is None,
    )
    return page, 422 if problems or form.errors else 200


@route(bp, "/heard/<heard_id>", Permission.heard_read)
def heard_answer(heard_id: str) -> ResponseReturnValue:
    """Show an offline answer and its evidence, with forms for staff to confirm or reject it."""
    return _heard_page(current_actor(), heard_id, None, None)


def _heard_page(
    act: Actor,
    heard_id: str,
    confirm: ConfirmForm | None,
    back: SendBackForm | None,
    problems: tuple[FieldError, ...] = (),
) -> ResponseReturnValue:
    view = db.read(offline.get, act, heard_id=heard_id)
    round_ = db.read(service.get_round, act, round_id=view.round_id)
    sent = confirm or back
    confirm = confirm or ConfirmForm(formdata=None).binds(heard_id, view.digest)
    back = back or SendBackForm(formdata=None, prefix="back")
    confirm.shown.data = back.shown.data = view.digest
    page = render_template(
        "signoffs/heard_answer.html",
        one=view,
        round=round_,
        confirm=confirm,
        back=back,
        sent=sent,
        problems=problems,
        headings=headings(act, round_.revision_id),
        takes=round_.takes_acts(act.at),
        mine=act.person_id == view.person_id,
    )
    return page, 422 if sent is not None else 200


@route(bp, "/heard/<heard_id>/confirm", Permission.answer_confirm, methods=("POST",))
def confirm_heard(heard_id: str) -> ResponseReturnValue:
    """Confirm an offline answer that a colleague recorded, and notify the member."""
    form = ConfirmForm()
    shown = form.shown.data or ""
    form.binds(heard_id, shown)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            placed = db.run(offline.confirm, form.prove(), heard_id=heard_id, shown=shown)
        except NotFound:
            raise
        except PortalError as error:
            problems = problems_of(error)
        else:
            sentence = msg("The answer is placed, and the company is told. This is the receipt.")
            return flash_and_redirect(sentence, "signoffs.receipt", signoff_id=placed.signoff.id)
    return _heard_page(current_actor(), heard_id, form, None, problems)


@route(bp, "/heard/<heard_id>/return", Permission.answer_record, methods=("POST",))
def send_back(heard_id: str) -> ResponseReturnValue:
    """Reject an offline answer."""
    form = SendBackForm(prefix="back")
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            view = db.run(
                offline.send_back,
                current_actor(),
                heard_id=heard_id,
                shown=form.shown.data or "",
                reason=form.reason.data or "",
            )
        except NotFound:
            raise
        except PortalError as error:
            problems = problems_of(error)
        else:
            return flash_and_redirect(
                msg("It is sent back and counts for nothing."), "signoffs.heard", round_id=view.round_id
            )
    return _heard_page(current_actor(), heard_id, None, form, problems)


@route(bp, "/heard/<heard_id>/files/<int:number>", Permission.heard_read)
def heard_file(heard_id: str, number: int) -> ResponseReturnValue:
    """Serve an evidence file, always as a download. Its extension reflects the detected content type."""
    metadata, data = db.read(
        offline.evidence,
        current_actor(),
        heard_id=heard_id,
        number=number,
        files=current_app.extensions["rensho-house"].files,
    )
    return send_file(
        io.BytesIO(data),
        mimetype="application/octet-stream",
        as_attachment=True,
        download_name=metadata["name"],
        max_age=0,
    )
