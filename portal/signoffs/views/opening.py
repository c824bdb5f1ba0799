"""Staff opens a vote: sets the conditions, sees what they mean and cost, and opens just that."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Final
from zoneinfo import ZoneInfo

from flask import current_app, render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, PortalError, ValidationError
from portal.core.i18n.messages import LANGUAGES, LazyMessage, msg
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.service import languages_first
from portal.signoffs import service
from portal.signoffs.dto import RollLine
from portal.signoffs.forms.opening import KINDS, PRESETS, RoundForm
from portal.signoffs.quorum import builder
from portal.signoffs.quorum.evaluation import VoteChoice, evaluate
from portal.signoffs.quorum.shortfall import fewest_more
from portal.signoffs.rounds.opening import MOVED
from portal.signoffs.rounds.readiness import SealFacts
from portal.signoffs.rounds.roll import Rule, roll_digest, roll_now
from portal.signoffs.views.base import bp, problems_of, show_now, with_
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.hooks import get_hooks
from portal.web.jinja.filters import reader_zone
from portal.web.responses import flash_and_redirect

WEEKS: Final = timedelta(weeks=2)
"""How long a vote is open unless staff says otherwise."""
NO_QUORUM: Final = {"kind": "count", "at_least": 1}
"""The rule of a supplement unless staff says otherwise: whoever approves, joins."""


@route(bp, "/drafts/<letter_id>/rounds", Permission.countersignature_read)
def rounds(letter_id: str) -> ResponseReturnValue:
    """The votes on a letter."""
    act = current_actor()
    letter = db.read(drafting.letter, act, letter_id=letter_id)
    found = db.read(lambda session, _act: service.rounds_of(session, letter_id), act)
    verdicts = db.read(
        lambda session, _act: {
            one.id: service.verdict(session, one.id, one.counted_at(act.at)) for one in found
        },
        act,
    )
    return render_template("signoffs/rounds.html", letter=letter, rounds=found, verdicts=verdicts)


@route(bp, "/drafts/<letter_id>/rounds/new", Permission.round_open, methods=("GET", "POST"))
def open_(letter_id: str) -> ResponseReturnValue:
    """Set the conditions, see what they mean, open the vote."""
    act = current_actor()
    letter = db.read(drafting.letter, act, letter_id=letter_id)
    lines = db.read(lambda session, _act: roll_now(session, letter), act)
    five = datetime.now(reader_zone()).replace(hour=17, minute=0, second=0, microsecond=0)
    form = RoundForm(deadline=five + WEEKS)
    sheet = _read(form, lines, supplement=letter.supplements is not None)
    if sheet.rule is not None and sheet.complete and "open" in request.form:
        terms = vars(form.chosen)
        try:
            view = db.run(
                service.open_round,
                act,
                letter_id=letter_id,
                rule=sheet.rule,
                seen=form.seen,
                seal=_seal(act),
                **terms,
            )
            return flash_and_redirect(
                msg("The vote is open; the members are told."), "signoffs.show", round_id=view.id
            )
        except PortalError as error:
            sheet.problems, sheet.status = problems_of(error), error.status
    return _page(act, letter, form, sheet)


@dataclass
class _Sheet:
    """What the form says: the conditions as typed, what is wrong with them, the rule if nothing is."""

    tree: builder.Part
    rule: dict[str, Any] | None = None
    wrong: dict[str, LazyMessage] = field(default_factory=dict)
    problems: tuple[FieldError, ...] = ()
    complete: bool = True
    status: int = 422


def _read(form: RoundForm, lines: tuple[RollLine, ...], *, supplement: bool) -> _Sheet:
    """The sheet after the button that was pressed; one that changes the conditions has no complaints yet."""
    categories = sorted({line.category for line in lines})
    given = {name: request.form.getlist(name) for name in request.form}
    tree = builder.read(given)
    usual = builder.from_rule(NO_QUORUM) if supplement else builder.preset("two thirds", ())
    sheet = _Sheet(tree if tree and tree.is_group else usual)
    sheet.complete = request.method == "GET" or form.validate()
    start, do = request.form.get("start", ""), request.form.get("do", "")
    if start in PRESETS:
        sheet.tree = builder.preset(start, categories)
    elif do:
        kind = request.form.get(f"{do.partition(' ')[2]}.new", "")
        sheet.tree = builder.changed(sheet.tree, do, kind, next(iter(categories), ""))
    try:
        sheet.tree = form.take_json() or sheet.tree
    except ValidationError as error:
        form.own.errors = [*form.own.errors, msg("Nothing of this is taken over yet.").render(language())]
        sheet.problems = error.problems
        return sheet
    try:
        sheet.rule = builder.as_rule(
            sheet.tree, form.abstentions.data or "against", form.reservations.data or "count"
        )
    except ValidationError as error:
        if not do:
            sheet.wrong, sheet.problems = builder.errors(error.problems)
    return sheet


def _page(act: Actor, letter: drafting.LetterView, form: RoundForm, sheet: _Sheet) -> ResponseReturnValue:
    """The form, and below it what it would mean. Where it is incomplete, who votes is shown all the same."""
    whole = sheet.rule is not None and sheet.complete
    terms = form.chosen if sheet.complete else service.Terms(act.at + WEEKS)
    seal = _seal(act)

    def look(rule: Rule) -> service.Outlook:
        return db.read(service.outlook, act, letter_id=letter.id, rule=rule, terms=terms, seal=seal)

    try:
        looked = look(sheet.rule or "1")
    except ValidationError as error:  # the rule names somebody who is not on the roll any more
        sheet.problems, whole = (*sheet.problems, *error.problems), False
        looked = look("1")
    moved = _moved(form, looked, whole=whole)
    sheet.problems, sheet.status = with_(moved, sheet.problems), 409 if moved else sheet.status
    approving = set(request.form.getlist("approves"))
    votes = {line.member_id: VoteChoice.approve for line in looked.lines if line.member_id in approving}
    page = render_template(
        "signoffs/open.html",
        letter=letter,
        form=form,
        sheet=sheet,
        looked=looked,
        whole=whole,
        terms=terms,
        votes=votes,
        moved=form.show_members({one.line.member_id: roll_digest((one.line,)) for one in looked.roll}),
        counted=evaluate(looked.rule, looked.voters, votes) if whole else None,
        fewest=fewest_more(looked.rule, looked.voters, votes) if whole else None,
        categories=sorted({line.category for line in looked.lines}),
        kinds=KINDS,
        presets=PRESETS,
        clocks=_clocks(looked, terms.deadline),
        codes=languages_first(LANGUAGES, language()),
    )
    return page, sheet.status if sheet.problems or sheet.wrong or form.errors else 200


def _seal(act: Actor) -> SealFacts:
    """The key that the letter would be sealed with, which the room of the letters has."""
    return get_hooks().describe_seal(act.at)


def _moved(form: RoundForm, looked: service.Outlook, *, whole: bool) -> tuple[FieldError, ...]:
    """What changed since the page that was sent; rule and terms, which the reader sets, only on opening."""
    now, chosen = vars(looked.seen), {"rule", "terms"}
    others = show_now(form, {name: now[name] for name in now if name not in chosen}, MOVED)
    own = show_now(form, {name: now[name] if whole else "" for name in now if name in chosen}, MOVED)
    return (*others, *own) if whole and "open" in request.form else others


def _clocks(looked: service.Outlook, at: datetime) -> list[tuple[LazyMessage, str, tuple[Any, ...]]]:
    """Who reads the deadline in which time zone, with members' names where their clocks differ."""
    house, own = current_app.extensions["rensho-settings"].timezone, reader_zone().key
    shown = [(msg("The association"), house, ()), (msg("You"), own, ())]
    hours = at.astimezone(ZoneInfo(house)).utcoffset()
    other = [
        (msg("Members"), zone, names)
        for zone, names in looked.zones.items()
        if at.astimezone(ZoneInfo(zone)).utcoffset() != hours
    ]
    return [*shown, *other]
