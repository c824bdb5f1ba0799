"""Pages of the clause library: the table, a clause with its versions, writing one, counsel's release."""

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
    """What a version changed in one language, as a line of a redline."""

    pieces: tuple[redline.Piece, ...]


@route(bp, "/clauses", Permission.clause_read)
def clauses() -> ResponseReturnValue:
    """The library as a table."""
    table = listing(SPEC)
    found = shown(table.wanted, db.read(library.entries, current_actor()))
    return render_template(
        "drafting/clauses.html",
        entries=found.rows,
        table=table.of(found),
        newest=newest,
        beginning=beginning,
        **WORDS,
    )


@route(bp, "/clauses/<clause_id>", Permission.clause_read)
def clause(clause_id: str) -> ResponseReturnValue:
    """A clause: its text, what it rests on, who answers for it, its versions."""
    return _clause(clause_id, ReasonForm())


@route(bp, "/clauses/<clause_id>/decision", Permission.clause_release, methods=("POST",))
def decide_clause(clause_id: str) -> ResponseReturnValue:
    """Counsel releases the words that were on the screen, or takes the release back."""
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
    said = msg("Released: letters may have this clause.") if release else msg("The release is taken back.")
    return flash_and_redirect(said, "drafting.clause", clause_id=clause_id)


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
    """By version, what it changed in each language; the first has changed nothing."""
    return {
        new.number: {
            code: Changed(redline.diff(old.clause.text.get(code, ""), new.clause.text.get(code, "")))
            for code in dict.fromkeys((*new.clause.text, *old.clause.text))
        }
        for new, old in pairwise(versions)
    }


# --- writing --------------------------------------------------------------------------------------


@route(bp, "/clauses/new", Permission.clause_edit, methods=("GET", "POST"))
def new_clause() -> ResponseReturnValue:
    """Write a clause of the association's own."""
    form = ClauseForm()
    form.offer()
    if request.method == "GET":
        form.tones.data = [one.value for one in TONE_WORDS]
    return _write(form, None)


@route(bp, "/clauses/<clause_id>/edit", Permission.clause_edit, methods=("GET", "POST"))
def edit_clause(clause_id: str) -> ResponseReturnValue:
    """Write the next version of a clause."""
    history = db.read(library.history, current_actor(), clause_id=clause_id)
    form = ClauseForm()
    form.offer()
    if request.method == "GET":
        form.show(history.newest.clause, history.newest.number)
    form.id.data = clause_id  # a clause keeps its name, whatever is sent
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
            said = msg("Written. Letters may have it once counsel has released it.")
            return flash_and_redirect(said, "drafting.clause", clause_id=clause.id)
    page = render_template(
        "drafting/edit_clause.html",
        form=form,
        history=history,
        problems=problems,
        conflict=conflict,
        codes=languages_first(LANGUAGES, language()),
        filled=" ".join(f"{{{one}}}" for one in sorted(SLOTS)),
    )
    return page, 409 if conflict else 422 if form.errors or problems else 200
