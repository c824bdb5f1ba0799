"""Pages under a personal link: read the letter, answer, and confirm with an emailed code.

The link alone shows the letter and the request. Of the company's data, it reveals only the names and logo
that the letter would print. It stores nothing: the answer travels in the code page's form until the code is
accepted.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps

from flask import redirect, render_template, request, session, url_for
from flask.typing import ResponseReturnValue
from flask_login import current_user
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, NotFound, PortalError, ValidationError
from portal.core.i18n.messages import LANGUAGES, msg
from portal.core.ids import new_id
from portal.drafting import service as drafting
from portal.identity.views.security import hide_url_from_referrer
from portal.members.views.logo import send_logo
from portal.signoffs import preconditions, tally
from portal.signoffs.answers import participation
from portal.signoffs.answers.entry import PrintedEntry, build_entry, get_signatory_style
from portal.signoffs.answers.page_context import get_changes_since_last_round
from portal.signoffs.answers.service import is_answer_recorded
from portal.signoffs.disclosure.notices import get_mention_notice
from portal.signoffs.dto import RollLine
from portal.signoffs.forms.links import LinkForm, LinkTask
from portal.signoffs.models import RollEntry
from portal.signoffs.requests.service import LinkView
from portal.signoffs.views import code_step, drafts, link_auth
from portal.signoffs.views.answers import (
    choose_text_language,
    describe_entry,
    process_answer,
    refresh_entry_field,
)
from portal.signoffs.views.base import bp, merge_form_errors, refresh_digest_fields, to_form_errors
from portal.signoffs.views.renewal import render_expired_link
from portal.web.access import public
from portal.web.context import current_actor, current_language, override_language

_MAX_BODY_BYTES = 100_000


def with_link(view: Callable[[LinkView, str], ResponseReturnValue]) -> Callable[[str], ResponseReturnValue]:
    """Resolve a view's token, and respond in the signer's language without leaking the URL."""

    @wraps(view)
    def wrapper(token: str) -> ResponseReturnValue:
        try:
            opened = link_auth.load_link(token)
        except NotFound:
            return render_expired_link(token)
        has_chosen = current_user.is_authenticated or session.get("language") in LANGUAGES
        with override_language(current_language() if has_chosen else opened.language):
            return hide_url_from_referrer(view(opened, token))

    return wrapper


@public(bp, "/sign/<token>", ("GET", "POST"), most_bytes=_MAX_BODY_BYTES)
@with_link
def link(opened: LinkView, token: str) -> ResponseReturnValue:
    """Show the letter. Posting checks the answer and emails a code."""
    if opened.round is None or drafts.is_draft_link(opened):
        return drafts.respond_to_link(opened, token, with_code=False)
    form = LinkForm().binds(opened.round_id)
    if request.method == "GET":
        if link_auth.is_holder(opened) or link_auth.has_own_seat(opened):
            return _redirect_to_task(opened, LinkTask.view)
        form.preselect()
        form.title.data = opened.title
        return _render_letter(opened, token, form)
    problems = _check_answer(opened, form)
    if problems or form.errors or opened.needs_sign_in:
        return _render_letter(opened, token, form, problems)
    return code_step.send_code(opened, token, form)


@public(bp, "/sign/<token>/code", ("GET", "POST"), most_bytes=_MAX_BODY_BYTES)
@with_link
def link_code(opened: LinkView, token: str) -> ResponseReturnValue:
    """Check the emailed code, then record the answer or continue to what the signer asked for."""
    if request.method == "GET":
        return redirect(url_for("signoffs.link", token=token), 303)
    if opened.round is None or drafts.is_draft_link(opened):
        return drafts.respond_to_link(opened, token, with_code=True)
    form, action = LinkForm().binds(opened.round_id), request.form.get("do")
    if not link_auth.is_holder(opened):  # A form that is sent twice finds the session of the first.
        problems = _check_answer(opened, form)
        if problems or form.errors or action == "change" or opened.needs_sign_in:
            return _render_letter(opened, token, form, problems)
        if action == "resend":
            return code_step.send_code(opened, token, form, resent=True)
        if page := code_step.enter_code(opened, token, form):
            return page
    elif action in {"change", "resend"} or not form.validate():
        return _redirect_to_task(opened, LinkTask.view)
    if form.task.data == LinkTask.sign:
        return process_answer(current_actor(), opened.round.id, form)
    if form.task.data == LinkTask.comment:
        view = db.run(participation.take_part, current_actor(), round_id=opened.round.id)
        return redirect(url_for("drafting.revision", revision_id=view.revision_id), 303)
    return _redirect_to_task(opened, LinkTask(form.task.data))


@public(bp, "/sign/<token>/logo.png")
@with_link
def link_logo(opened: LinkView, _token: str) -> ResponseReturnValue:
    """Return the company's logo, if this letter would print it."""
    if opened.round is None or get_signatory_style(opened.round.frame) != "logos":
        raise NotFound
    return send_logo(opened.member_id)


def _redirect_to_task(opened: LinkView, task: LinkTask) -> ResponseReturnValue:
    endpoints = {LinkTask.works: "signoffs.upload_works", LinkTask.delegate: "signoffs.delegate"}
    is_open = opened.round is not None and opened.round.takes_acts(current_actor().at)
    if task is LinkTask.logo and is_open:
        return redirect(url_for("members.logo", member_id=opened.member_id, round=opened.round_id), 303)
    endpoint = endpoints.get(task) if is_open else None
    return redirect(url_for(endpoint or "signoffs.sign", round_id=opened.round_id), 303)


def _check_answer(opened: LinkView, form: LinkForm) -> tuple[FieldError, ...]:
    """Report what would get the answer rejected, as far as the link may know, before sending a code."""
    if not form.validate() or form.task.data != LinkTask.sign:
        return ()
    view, act, key = opened.round, current_actor(), form.key.data or ""
    assert view is not None
    if db.read(lambda db_session, _act: is_answer_recorded(db_session, view.id, opened.member_id, key), act):
        return ()  # The response was lost. Lead to the receipt, even if this answer closed the vote.
    try:
        preconditions.require_open(view, act)
        preconditions.require_current(view, preconditions.SubmissionRef(None, None, 0), form.shown)
        if not (form.title.data or "").strip():
            raise ValidationError([FieldError("title", msg("Enter your job title."))])
        db.read(_validate_content, act, opened, form)
    except PortalError as error:
        return to_form_errors(error)
    return ()


def _validate_content(db_session: Session, _act: Actor, opened: LinkView, form: LinkForm) -> None:
    assert opened.round is not None
    answer = form.answer()
    decision = preconditions.parse_decision(answer["decision"])
    preconditions.validate_answer_content(
        db_session, opened.round, decision, answer["consents"], answer["reason"], answer["reservation"]
    )


def _load_entry(db_session: Session, _act: Actor, opened: LinkView) -> tuple[PrintedEntry, RollLine]:
    assert opened.round is not None
    line = tally.to_roll_line(db_session.get_one(RollEntry, (opened.round_id, opened.member_id)))
    return build_entry(db_session, opened.round.frame, opened.member_id, opened.name, {}), line


def _render_letter(
    opened: LinkView, token: str, form: LinkForm, problems: tuple[FieldError, ...] = ()
) -> ResponseReturnValue:
    act, view = current_actor(), opened.round
    assert view is not None
    document = db.read(
        lambda db_session, _act: drafting.load_revision(db_session, view.revision_id), act
    ).document
    code = choose_text_language(document)
    form.section.choices = list(document.get_section_titles(code).items())
    form.require_title()
    is_answer = form.task.data == LinkTask.sign
    if not is_answer:
        form.preselect()
    digests = preconditions.get_current_digests(view, None).as_json()
    stale = refresh_digest_fields(
        form, {name: digest or "" for name, digest in digests.items()}, preconditions.STALE_CONTENT_MESSAGES
    )
    entry, line = db.read(_load_entry, act, opened)
    stale += refresh_entry_field(form, entry)
    problems = merge_form_errors(stale if is_answer else (), problems)
    form.key.data = new_id()
    page = render_template(
        "signoffs/sign_link.html",
        **describe_entry(entry, line, document),
        link=opened,
        mentions=db.read(lambda db_session, _act: get_mention_notice(db_session, view, line), act),
        token=token,
        round=view,
        document=document,
        code=code,
        since=db.read(
            lambda db_session, _act: get_changes_since_last_round(db_session, view, opened.member_id), act
        ),
        takes=view.takes_acts(act.at),
        sign_in_url=link_auth.get_sign_in_url(opened, token) if opened.needs_sign_in else None,
        form=form,
        problems=problems,
    )
    return page, 422 if problems or form.errors else 200
