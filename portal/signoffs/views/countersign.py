"""Pages where officers countersign a carried letter or return it to drafting."""

from __future__ import annotations

from collections.abc import Iterable

from flask import render_template
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, PortalError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.service import order_languages
from portal.signoffs import service
from portal.signoffs.answers.coalition_preview import preview_coalition_paragraph
from portal.signoffs.forms.answers import CountersignForm, ReturnToDraftingForm
from portal.signoffs.preconditions import STALE_CONTENT_MESSAGES
from portal.signoffs.views.base import (
    bp,
    get_section_headings,
    merge_form_errors,
    refresh_digest_fields,
    to_form_errors,
)
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.jinja.filters import get_localized_language_name
from portal.web.responses import flash_and_redirect

TITLE_SEPARATORS = {"ja": "　"}
"""The separator between a name and a title, for languages that do not use a comma."""


@route(bp, "/rounds/<round_id>/countersign", Permission.countersignature_read, methods=("GET", "POST"))
def countersign(round_id: str) -> ResponseReturnValue:
    """Show the tally, roll, reservations and text, and record the officer's countersignature."""
    act, form = current_actor(), CountersignForm().binds(round_id)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            db.run(
                service.countersign_letter,
                form.prove(),
                round_id=round_id,
                revision_digest=form.revision.data or "",
                frame_digest=form.frame.data or "",
            )
            return flash_and_redirect(
                msg("Your countersignature is placed."), "signoffs.countersign", round_id=round_id
            )
        except PortalError as error:
            problems = to_form_errors(error)
    return _render_countersign_page(
        act, round_id, form, ReturnToDraftingForm(formdata=None, prefix="refuse").binds(round_id), problems
    )


@route(bp, "/rounds/<round_id>/refuse", Permission.countersignature_refuse, methods=("POST",))
def refuse(round_id: str) -> ResponseReturnValue:
    """Return the letter to drafting."""
    act, form = current_actor(), ReturnToDraftingForm(prefix="refuse").binds(round_id)
    try:
        db.run(
            service.return_letter_to_drafting, form.prove(), round_id=round_id, reason=form.reason.data or ""
        )
    except PortalError as error:
        return _render_countersign_page(
            act, round_id, CountersignForm(formdata=None).binds(round_id), form, to_form_errors(error)
        )
    return flash_and_redirect(
        msg("The letter goes back to drafting; the reason is with the staff."),
        "signoffs.show",
        round_id=round_id,
    )


def _render_countersign_page(
    act: Actor,
    round_id: str,
    form: CountersignForm,
    refuse_form: ReturnToDraftingForm,
    problems: tuple[FieldError, ...],
) -> ResponseReturnValue:
    view = db.read(service.get_round, act, round_id=round_id)
    verdict, lines, signoffs = db.read(
        lambda session, _act: (
            service.get_verdict(session, round_id, act.at),
            service.get_roll(session, round_id),
            service.current_signoffs(session, round_id, act.at),
        ),
        act,
    )
    revision = db.read(drafting.get_revision, act, revision_id=view.revision_id)
    now = {"revision": view.revision_digest, "frame": view.frame_digest}
    problems = merge_form_errors(refresh_digest_fields(form, now, STALE_CONTENT_MESSAGES), problems)
    countersigning = view.countersigning
    signs = act.may(Permission.countersignature_place)
    signing = db.read(service.preview_countersignature, act, round_id=round_id) if signs else None
    page = render_template(
        "signoffs/countersign.html",
        round=view,
        verdict=verdict,
        lines=sorted(lines, key=lambda line: line.reading),
        stand=signoffs,
        revision=revision,
        codes=order_languages(revision.document.languages, current_language()),
        headings=get_section_headings(act, view.revision_id),
        form=form,
        refuse_form=refuse_form,
        problems=problems,
        signing=signing,
        printed=_format_signature_lines(signing, revision.document.languages) if signing else (),
        mine=countersigning is not None
        and any(signature.person_id == act.person_id for signature in countersigning.signatures),
        behalf=db.read(preview_coalition_paragraph, act, view=view, languages=revision.document.languages),
    )
    return page, 422 if problems or form.errors else 200


def _format_signature_lines(
    signing: service.CountersignaturePreview, languages: Iterable[str]
) -> list[tuple[str, str]]:
    """Return (language name, printed signature line) for each language of the letter."""
    lines = {code: filter(None, (signing.names[code], signing.title[code])) for code in languages}
    return [
        (get_localized_language_name(code), TITLE_SEPARATORS.get(code, ", ").join(parts))
        for code, parts in lines.items()
    ]
