"""Views for listing, reading, editing and releasing clauses."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting.composition import library
from portal.drafting.composition.clauses import SLOTS, usable
from portal.drafting.composition.library import Version
from portal.drafting.filters import (
    JURISDICTION_WORDS,
    PURPOSE_WORDS,
    SPEC,
    STATE_WORDS,
    TONE_WORDS,
    beginning,
    newest,
    shown,
)
from portal.drafting.forms.clauses import LANGUAGES, ClauseForm, ReasonForm
from portal.drafting.service import languages_first
from portal.drafting.text import redline
from portal.drafting.views.base import bp
from portal.web.access import route
from portal.web.components.table_view import listing
from portal.web.context import current_actor, language
from portal.web.responses import flash_and_redirect

WORDS = {
    "purposes": PURPOSE_WORDS,
    "jurisdictions": JURISDICTION_WORDS,
    "states": STATE_WORDS,
    "tones": TONE_WORDS,
}


@dataclass(frozen=True)
class Changed:
    """A version's changes in one language, rendered like a redline row."""

    pieces: tuple[redline.Piece, ...]


@route(bp, "/clauses", Permission.clause_read)
def clauses() -> ResponseReturnValue:
    """List the clause library."""
    table = listing(SPEC)
    page = shown(table.wanted, db.read(library.entries, current_actor()))
    return render_template(
        "drafting/clauses.html",
        entries=page.rows,
        table=table.of(page),
        newest=newest,
        beginning=beginning,
        **WORDS,
    )


@route(bp, "/clauses/<clause_id>", Permission.clause_read)
def clause(clause_id: str) -> ResponseReturnValue:
    """Show a clause with its legal basis, review status and versions."""
    return _clause(clause_id, ReasonForm())


@route(bp, "/clauses/<clause_id>/decision", Permission.clause_release, methods=("POST",))
def decide_clause(clause_id: str) -> ResponseReturnValue:
    """Release the wording that counsel reviewed, or withdraw its release."""
    form = ReasonForm()
    if not form.validate_on_submit():
        return _clause(clause_id, form)
    release = request.form.get("do") == "release"
    db.run(
        library.release if release else library.withdraw_release,
        current_actor(),
        clause_id=clause_id,
        digest=request.form.get("shown", ""),
        reason=form.reason.data,
    )
    message = msg("Released: letters may have this clause.") if release else msg("The release is taken back.")
    return flash_and_redirect(message, "drafting.clause", clause_id=clause_id)


def _clause(clause_id: str, form: ReasonForm) -> ResponseReturnValue:
    act = current_actor()
    history = db.read(library.history, act, clause_id=clause_id)
    page = render_template(
        "drafting/clause.html",
        history=history,
        clause=history.newest.clause,
        obstacle=usable(history.newest.clause, act.at.date()),
        codes=languages_first(tuple(history.newest.clause.text), language()),
        changes=_changes(history.versions),
        form=form,
        **WORDS,
    )
    return page, 422 if form.errors else 200


def _changes(versions: tuple[Version, ...]) -> dict[int, dict[str, Changed]]:
    """Return the diffs by version number and language. The first version has none."""
    return {
        new.number: {
            code: Changed(redline.diff(old.clause.text.get(code, ""), new.clause.text.get(code, "")))
            for code in dict.fromkeys((*new.clause.text, *old.clause.text))
        }
        for new, old in pairwise(versions)
    }


# --- Editing ---


@route(bp, "/clauses/new", Permission.clause_edit, methods=("GET", "POST"))
def new_clause() -> ResponseReturnValue:
    """Create a custom clause."""
    form = ClauseForm()
    form.offer()
    if request.method == "GET":
        form.tones.data = [tone.value for tone in TONE_WORDS]
    return _write(form, None)


@route(bp, "/clauses/<clause_id>/edit", Permission.clause_edit, methods=("GET", "POST"))
def edit_clause(clause_id: str) -> ResponseReturnValue:
    """Create the next version of a clause."""
    history = db.read(library.history, current_actor(), clause_id=clause_id)
    form = ClauseForm()
    form.offer()
    if request.method == "GET":
        form.show(history.newest.clause, history.newest.number)
    form.id.data = clause_id  # The id cannot be changed, whatever is submitted.
    return _write(form, history)


def _write(form: ClauseForm, history: library.History | None) -> ResponseReturnValue:
    problems: tuple[FieldError, ...] = ()
    conflict = None
    if form.validate_on_submit():
        clause = form.clause
        after = None if history is None else form.after.data or 0
        try:
            db.run(library.add_version, current_actor(), clause=clause, after=after, note=form.note.data)
        except ValidationError as error:
            problems = error.problems
        except Conflict as error:
            conflict = error
        else:
            message = msg("Written. Letters may have it once counsel has released it.")
            return flash_and_redirect(message, "drafting.clause", clause_id=clause.id)
    page = render_template(
        "drafting/edit_clause.html",
        form=form,
        history=history,
        problems=problems,
        conflict=conflict,
        codes=languages_first(LANGUAGES, language()),
        filled=" ".join(f"{{{slot}}}" for slot in sorted(SLOTS)),
    )
    return page, 409 if conflict else 422 if form.errors or problems else 200
