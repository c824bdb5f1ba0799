"""Views for the brief wizard: overview, steps, download and letter preview."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from flask import Response, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import LazyMessage, msg, text_in
from portal.core.i18n.salutations import listed
from portal.core.parsing import number_of
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.composition.brief import read_toml
from portal.drafting.composition.brief_parser import toml_of
from portal.drafting.composition.composer import Composition
from portal.drafting.forms.wizard import (
    StartForm,
    answers_of,
    differing,
    form_of,
    is_answered_badly,
    sent_rows,
    tell,
)
from portal.drafting.views.base import bp
from portal.drafting.views.letters import composed
from portal.drafting.wizard import examples
from portal.drafting.wizard import service as wizard
from portal.drafting.wizard.fields import Group, changed_rows, concerned, put
from portal.drafting.wizard.questions import LAWS, LISTS, answers, first_answers, questions
from portal.drafting.wizard.service import Guided, StaleStep
from portal.drafting.wizard.steps import ASKED, EXAMPLES, TITLES, Step, assembled, step_of
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.responses import as_file, flash_and_redirect


@route(bp, "/campaigns/<campaign_id>/brief", Permission.letter_create)
def brief(campaign_id: str) -> ResponseReturnValue:
    """Show the wizard's steps and their status."""
    act = current_actor()
    campaign = db.read(campaigns.get, act, campaign_id)
    view = db.read(wizard.guided, act, campaign_id=campaign_id)
    letters = db.read(service.letters_of, act, campaign_id=campaign_id)
    form = StartForm()
    form.source.choices = [
        ("", msg("Nothing: empty pages").render(language())),
        *(
            (
                letter.id,
                msg("Letter %(n)s: %(title)s", n=letter.number, title=_text(letter.title)).render(language()),
            )
            for letter in letters
        ),
        *((law, msg("The example for: %(law)s", law=LAWS[law]).render(language())) for law in EXAMPLES),
    ]
    return render_template(
        "drafting/brief.html", campaign=campaign, brief=view, form=form, steps=_steps(campaign_id, view)
    )


def _text(texts: Mapping[str, str]) -> str:
    return str(text_in(texts, language()))


def _steps(campaign_id: str, view: Guided) -> list[dict[str, Any]]:
    """Return the steps as task list items, followed by the letter preview."""
    open_ = next((step for step in Step if not view.is_done(step)), None)
    items = [
        {
            "title": TITLES[step].render(language()),
            "state": "done" if view.is_done(step) else "now" if step is open_ else "later",
            "text": _lacks(view, step) or ASKED[step].render(language()),
            "href": url_for(
                "drafting.brief_step",
                campaign_id=campaign_id,
                step=step.value,
                lacks="yes" if step in view.parts and step in view.lacks else None,
            ),
            "action": (msg("Change") if view.is_done(step) else msg("Fill in")).render(language()),
        }
        for step in Step
    ]
    last = {
        "title": msg("Review and compose").render(language()),
        "state": "now" if view.is_whole else "later",
        "text": msg("See the letter that these answers make.").render(language()),
        "action": msg("Look at the letter").render(language()),
    }
    if view.is_whole:
        last["href"] = url_for("drafting.brief_look", campaign_id=campaign_id)
    return [*items, last]


def _lacks(view: Guided, step: Step) -> str:
    """Describe what is missing or invalid in a saved step, using the field labels."""
    if step not in view.parts:
        return ""
    groups = _groups(view, step, view.parts[step])
    incomplete = [concerned(groups, problem) for problem in view.lacks.get(step, ())]
    step_questions = (question for group in groups for question in group.questions)
    labels = list(
        dict.fromkeys(
            question.label.render(language()) for question in step_questions if question in incomplete
        )
    )
    if not labels:
        return " ".join(problem.sentence.render(language()) for problem in view.lacks.get(step, ()))
    return msg("To complete or correct: %(what)s", what=listed(labels, language())).render(language())


def _groups(view: Guided, step: Step, part: Mapping[str, Any]) -> tuple[Group, ...]:
    return questions(step, part, view.known, view.languages, language())


@route(bp, "/campaigns/<campaign_id>/brief/<step>", Permission.letter_create, methods=("GET", "POST"))
def brief_step(campaign_id: str, step: str) -> ResponseReturnValue:
    """Show or save one step. Incomplete answers are saved too."""
    if step not in list(Step):
        raise NotFound
    current_step, act = Step(step), current_actor()
    view = db.read(wizard.guided, act, campaign_id=campaign_id)
    if request.method == "GET":
        return _page(campaign_id, view, current_step, view.parts.get(current_step))
    groups = _groups(view, current_step, _sent(view, current_step))
    form = form_of(groups, 0, language())
    part = answers(current_step, groups, answers_of(form, groups))
    if not form.validate_on_submit():
        return _page(campaign_id, view, current_step, part, status=422)
    part = _with_rows(current_step, part)
    try:
        db.run(
            wizard.save_step,
            act,
            campaign_id=campaign_id,
            step=current_step,
            answers=part,
            version=form.version.data or 0,
        )
    except StaleStep as error:
        return _page(campaign_id, view, current_step, part, clash=error, status=409)
    except ValidationError as error:
        return _page(campaign_id, view, current_step, part, problems=error.problems, status=422)
    return _onwards(campaign_id, current_step, part)


def _sent(view: Guided, step: Step) -> dict[str, Any]:
    """Return a skeleton of the step with as many rows as the submitted form, whatever is stored."""
    part: dict[str, Any] = {"jurisdictions": list(view.parts.get(step, {}).get("jurisdictions", ()))}
    if step in LISTS:
        put(part, LISTS[step][0], [{} for _ in range(sent_rows(LISTS[step][0]))])
    return part


def _with_rows(step: Step, part: dict[str, Any]) -> dict[str, Any]:
    """Apply the pressed add, remove or move-up button to *part*."""
    for action in ("add", "remove", "up"):
        path = request.form.get(action, "")
        if path and step in LISTS and path.partition("[")[0] == LISTS[step][0]:
            return changed_rows(part, action, LISTS[step][0] if action == "add" else path)
    return part


def _onwards(campaign_id: str, step: Step, part: Mapping[str, Any]) -> ResponseReturnValue:
    """Go to the next step or the overview, or stay after a row change, an autosave or an invalid answer."""
    view = db.read(wizard.guided, current_actor(), campaign_id=campaign_id)
    stay = any(request.form.get(action) for action in ("add", "remove", "up")) or by_itself()
    if not stay and is_answered_badly(_groups(view, step, part), view.lacks.get(step, ())):
        return _page(campaign_id, view, step, part, status=422)
    following = list(Step)[list(Step).index(step) + 1 :]
    if stay:
        return redirect(url_for("drafting.brief_step", campaign_id=campaign_id, step=step.value), 303)
    if "list" in request.form or not following:
        return redirect(url_for("drafting.brief", campaign_id=campaign_id), 303)
    return redirect(url_for("drafting.brief_step", campaign_id=campaign_id, step=following[0].value), 303)


def by_itself() -> bool:
    """Return True if the form was submitted by the page's autosave script."""
    return request.headers.get("HX-Request") == "true"


def _page(
    campaign_id: str,
    view: Guided,
    step: Step,
    part: Mapping[str, Any] | None,
    *,
    clash: StaleStep | None = None,
    problems: tuple[FieldError, ...] = (),
    status: int = 200,
) -> ResponseReturnValue:
    saved = clash.theirs if clash else view.saved.get(step)
    current = part if part is not None else first_answers(step, view.known, view.languages)
    groups = _groups(view, step, current)
    form = form_of(groups, saved.version if saved else 0, language())
    # Use the stored version: after a conflict the user sees both, so the next save may overwrite.
    form.version.raw_data, form.version.data = None, saved.version if saved else 0
    lacks = view.lacks.get(step, ()) if part is not None and not clash else ()
    if "lacks" not in request.args:  # Report missing answers only if the user asked for them.
        lacks = tuple(problem for problem in lacks if is_answered_badly(groups, [problem]))
    unassigned = tell(form, groups, lacks, language())
    page = render_template(
        "drafting/brief_step.html",
        campaign=db.read(campaigns.get, current_actor(), campaign_id),
        brief=view,
        step=step,
        steps=list(Step),
        title=TITLES[step],
        asked=ASKED[step],
        groups=groups,
        form=form,
        problems=(*problems, *unassigned),
        saved=saved,
        rows=LISTS.get(step),
        clash=clash,
        theirs=differing(groups, _groups(view, step, clash.theirs.answers)) if clash else (),
        by_itself=by_itself(),
        whole=_steps(campaign_id, view),
    )
    return page, status


@route(bp, "/campaigns/<campaign_id>/brief/file", Permission.letter_create)
def brief_file(campaign_id: str) -> ResponseReturnValue:
    """Download the answers, even if incomplete, as a TOML brief for another campaign or a rehearsal."""
    view = db.read(wizard.guided, current_actor(), campaign_id=campaign_id)
    headers = {"Content-Disposition": as_file("brief.toml")}
    return Response(toml_of(assembled(view.parts, view.known)), mimetype="application/toml", headers=headers)


@route(bp, "/campaigns/<campaign_id>/brief/begin", Permission.letter_create, methods=("POST",))
def brief_begin(campaign_id: str) -> ResponseReturnValue:
    """Fill in all steps from an earlier letter or an example, or clear them."""
    act, source = current_actor(), request.form.get("source", "")
    if source in EXAMPLES:
        source_brief: Mapping[str, Any] = read_toml(
            examples.example(EXAMPLES[source], act.at.date()).encode()
        ).as_json()
    elif source:
        letter = db.read(service.letter, act, letter_id=source)
        if letter.campaign_id != campaign_id:
            raise NotFound
        source_brief = letter.brief
    else:
        source_brief = {}
    version = number_of(request.form.get("version", ""))
    db.run(
        wizard.start_again,
        act,
        campaign_id=campaign_id,
        brief=source_brief,
        version=version,
    )
    message: LazyMessage = (
        msg("The pages are filled in. Go through them and replace what is different.")
        if source_brief
        else msg("The pages are empty.")
    )
    return flash_and_redirect(message, "drafting.brief", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/brief/look", Permission.letter_create, methods=("GET", "POST"))
def brief_look(campaign_id: str) -> ResponseReturnValue:
    """Preview the letter and, on POST, create it as the campaign's next draft."""
    act = current_actor()
    view = db.read(wizard.guided, act, campaign_id=campaign_id)
    composition: Composition | None = None
    problems: tuple[FieldError, ...] = ()
    try:
        if request.method == "POST":
            letter = db.run(
                wizard.compose_letter,
                act,
                campaign_id=campaign_id,
                version=number_of(request.form.get("version", "")),
            )
            return composed(letter)
        composition = db.read(wizard.preview, act, campaign_id=campaign_id)
    except ValidationError as error:
        problems = error.problems
    page = render_template(
        "drafting/brief_look.html",
        campaign=db.read(campaigns.get, act, campaign_id),
        brief=view,
        composition=composition,
        problems=[(problem, step_of(problem)) for problem in problems],
        titles=TITLES,
    )
    return page, 422 if problems and request.method == "POST" else 200
