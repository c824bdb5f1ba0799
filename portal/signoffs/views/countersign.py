"""The Status page's forms, with which officers countersign a carried letter or return it to drafting."""

from __future__ import annotations

from dataclasses import dataclass, replace

from flask import make_response, redirect, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, PortalError, StaleDataError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.signoffs import service
from portal.signoffs.dto import RoundView
from portal.signoffs.forms.answers import CountersignForm, ReturnToDraftingForm
from portal.signoffs.preconditions import STALE_CONTENT_MESSAGES
from portal.signoffs.rounds import deferral, progress
from portal.signoffs.schedule import entries
from portal.signoffs.signatures import Signature
from portal.signoffs.views.base import bp, merge_form_errors, refresh_digest_fields
from portal.signoffs.views.rounds import render_round_page
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.form_errors import to_form_errors
from portal.web.responses import flash_and_redirect

TITLE_SEPARATORS = {"ja": "　"}
"""The separator between a name and a title, for languages that do not use a comma."""


@dataclass(frozen=True)
class OfficerAction:
    """The state of the countersigning form for the current officer."""

    form: CountersignForm
    signature_lines: tuple[str, ...]
    """The officer's name and title as printed, in each language of the letter."""
    objection: LazyMessage | None
    has_signed: bool
    issues: bool
    """Whether this is the last signature needed."""
    signature: Signature | None = None
    refuse_form: ReturnToDraftingForm | None = None


@route(bp, "/rounds/<round_id>/countersign", Permission.countersignature_read, methods=("GET", "POST"))
def countersign(round_id: str) -> ResponseReturnValue:
    """Redirect to Status. A POST countersigns without issuing; see `letters.countersign_and_issue`."""
    act, form = current_actor(), CountersignForm().bind_to(round_id)
    if not form.is_submitted():
        db.read(service.get_round, act, round_id=round_id)  # 404 for an unknown round.
        return redirect(url_for("signoffs.show", round_id=round_id), 303)
    if form.validate():
        with form.catch_errors(PortalError, inline=False):
            db.run(
                service.countersign_letter,
                form.verify_step_up(),
                round_id=round_id,
                revision_digest=form.revision.data or "",
                frame_digest=form.frame.data or "",
                changes_digest=request.form.get("changes"),
                entries=request.form.get("entries"),
            )
            return flash_and_redirect(msg("Letter countersigned."), "signoffs.show", round_id=round_id)
    return render_countersign_page(act, round_id, form=form, problems=form.problems)


@route(bp, "/rounds/<round_id>/refuse", Permission.countersignature_refuse, methods=("POST",))
def refuse(round_id: str) -> ResponseReturnValue:
    """Return the letter to drafting."""
    act, form = current_actor(), ReturnToDraftingForm(prefix="refuse").bind_to(round_id)
    try:
        db.run(
            service.return_letter_to_drafting,
            form.verify_step_up(),
            round_id=round_id,
            reason=form.reason.data or "",
        )
    except PortalError as error:
        return render_countersign_page(act, round_id, refuse_form=form, problems=to_form_errors(error))
    return flash_and_redirect(
        msg("Letter sent back to drafting. Staff can see your reason."),
        "signoffs.show",
        round_id=round_id,
    )


def render_countersign_page(
    act: Actor,
    round_id: str,
    *,
    form: CountersignForm | None = None,
    refuse_form: ReturnToDraftingForm | None = None,
    problems: tuple[FieldError, ...] = (),
) -> ResponseReturnValue:
    """Render Status with the officer's form that was submitted, and its errors."""
    view = db.read(service.get_round, act, round_id=round_id)
    if form is not None:
        problems = add_differences(act, view, merge_form_errors(_refresh_digests(form, view), problems))
    action = build_officer_action(act, view, form)
    if action is not None and refuse_form is not None:
        action = replace(action, refuse_form=refuse_form)
    response = make_response(render_round_page(act, round_id, problems, action=action))
    response.status_code = 422 if problems or (form is not None and form.errors) else 200
    return response


def add_differences(act: Actor, view: RoundView, problems: tuple[FieldError, ...]) -> tuple[FieldError, ...]:
    """Name every change since the posted page, whatever the error: the new form binds to the new entries."""
    try:
        db.fetch(entries.require_entries_seen, view, act.at, request.form.get("entries"))
    except StaleDataError as error:
        others = (problem for problem in problems if problem.sentence.msgid != error.sentence.msgid)
        return (*to_form_errors(error), *others)
    return problems


@bp.app_template_global()
def letter_entries(view: RoundView) -> list[entries.LetterEntry]:
    """Return, for staff, the members and supporters that the round's letter would include."""
    act = current_actor()
    return db.fetch(entries.list_entries, view, act.at) if act.is_staff else []


@bp.app_template_global()
def deferrals_of(view: RoundView) -> dict[str, str | None]:
    """Return `deferral.get_deferrals`. A member's page must show only its own."""
    return db.fetch(deferral.get_deferrals, view.id) if view.collects_late_signatures else {}


def build_officer_action(
    act: Actor, view: RoundView, form: CountersignForm | None = None
) -> OfficerAction | None:
    """Return the officer's action, or None if the actor is no officer or there is nothing to countersign."""
    if not act.may(Permission.countersignature_place) or view.superseded:
        return None
    if view.countersigning is None:
        if not db.fetch(progress.can_countersign_open_round, view, act.at):
            return None
    elif view.countersigning.state != "open":
        return None
    if form is None:
        form = CountersignForm(formdata=None).bind_to(view.id)
        _refresh_digests(form, view)
    signatures = view.countersigning.signatures if view.countersigning else ()
    preview = db.read(service.preview_countersignature, act, round_id=view.id)
    lines = (
        TITLE_SEPARATORS.get(code, ", ").join(filter(None, (name, preview.title[code])))
        for code, name in preview.names.items()
    )
    return OfficerAction(
        form=form,
        signature_lines=tuple(lines),
        objection=preview.objection,
        has_signed=any(signature.person_id == act.person_id for signature in signatures),
        issues=len(signatures) + 1 >= view.officers_needed,
        signature=preview.signature,
        refuse_form=ReturnToDraftingForm(formdata=None, prefix="refuse").bind_to(view.id),
    )


def _refresh_digests(form: CountersignForm, view: RoundView) -> tuple[FieldError, ...]:
    current = {"revision": view.revision_digest, "frame": view.frame_digest}
    return refresh_digest_fields(form, current, STALE_CONTENT_MESSAGES)
