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
from portal.drafting.service import languages_first
from portal.signoffs import service
from portal.signoffs.answers.coalition_preview import as_it_stands
from portal.signoffs.forms.answers import CountersignForm, RefuseForm
from portal.signoffs.preconditions import MOVED
from portal.signoffs.views.base import bp, headings, problems_of, show_now, with_
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.jinja.filters import language_in_words
from portal.web.responses import flash_and_redirect

BETWEEN = {"ja": "　"}
"""The separator between a name and a title, for languages that do not use a comma."""


@route(bp, "/rounds/<round_id>/countersign", Permission.countersignature_read, methods=("GET", "POST"))
def countersign(round_id: str) -> ResponseReturnValue:
    """Show the tally, roll, reservations and text, and record the officer's countersignature."""
    act, form = current_actor(), CountersignForm().binds(round_id)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            db.run(
                service.countersign,
                form.prove(),
                round_id=round_id,
                revision_digest=form.revision.data or "",
                frame_digest=form.frame.data or "",
            )
            return flash_and_redirect(
                msg("Your countersignature is placed."), "signoffs.countersign", round_id=round_id
            )
        except PortalError as error:
            problems = problems_of(error)
    return _officers_page(
        act, round_id, form, RefuseForm(formdata=None, prefix="refuse").binds(round_id), problems
    )


@route(bp, "/rounds/<round_id>/refuse", Permission.countersignature_refuse, methods=("POST",))
def refuse(round_id: str) -> ResponseReturnValue:
    """Return the letter to drafting."""
    act, form = current_actor(), RefuseForm(prefix="refuse").binds(round_id)
    try:
        db.run(service.refuse, form.prove(), round_id=round_id, reason=form.reason.data or "")
    except PortalError as error:
        return _officers_page(
            act, round_id, CountersignForm(formdata=None).binds(round_id), form, problems_of(error)
        )
    return flash_and_redirect(
        msg("The letter goes back to drafting; the reason is with the staff."),
        "signoffs.show",
        round_id=round_id,
    )


def _officers_page(
    act: Actor,
    round_id: str,
    form: CountersignForm,
    refuse_form: RefuseForm,
    problems: tuple[FieldError, ...],
) -> ResponseReturnValue:
    view = db.read(service.get_round, act, round_id=round_id)
    verdict, lines, signoffs = db.read(
        lambda session, _act: (
            service.verdict(session, round_id, act.at),
            service.roll(session, round_id),
            service.current_signoffs(session, round_id, act.at),
        ),
        act,
    )
    revision = db.read(drafting.revision, act, revision_id=view.revision_id)
    now = {"revision": view.revision_digest, "frame": view.frame_digest}
    problems = with_(show_now(form, now, MOVED), problems)
    countersigning = view.countersigning
    signs = act.may(Permission.countersignature_place)
    signing = db.read(service.signing_as, act, round_id=round_id) if signs else None
    page = render_template(
        "signoffs/countersign.html",
        round=view,
        verdict=verdict,
        lines=sorted(lines, key=lambda line: line.reading),
        stand=signoffs,
        revision=revision,
        codes=languages_first(revision.document.languages, language()),
        headings=headings(act, view.revision_id),
        form=form,
        refuse_form=refuse_form,
        problems=problems,
        signing=signing,
        printed=_printed(signing, revision.document.languages) if signing else (),
        mine=countersigning is not None
        and any(signature.person_id == act.person_id for signature in countersigning.signatures),
        behalf=db.read(as_it_stands, act, view=view, languages=revision.document.languages),
    )
    return page, 422 if problems or form.errors else 200


def _printed(signing: service.Signing, languages: Iterable[str]) -> list[tuple[str, str]]:
    """Return (language name, printed signature line) for each language of the letter."""
    lines = {code: filter(None, (signing.names[code], signing.title[code])) for code in languages}
    return [(language_in_words(code), BETWEEN.get(code, ", ").join(parts)) for code, parts in lines.items()]
