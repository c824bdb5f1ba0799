"""Pages for listing a letter's rounds and for configuring, previewing and opening a new one."""

from __future__ import annotations

from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, PortalError, ValidationError
from portal.core.i18n.messages import LANGUAGES, LazyMessage, msg
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.service import order_languages
from portal.signoffs import service, tally
from portal.signoffs.forms.opening import (
    CONDITION_KIND_LABELS,
    DEFAULT_ROUND_DURATION,
    PRESET_LABELS,
    RoundForm,
    RuleEditorState,
    get_default_deadline,
    list_hidden_rule_kinds,
    read_rule_editor,
)
from portal.signoffs.quorum.evaluation import VoteChoice, evaluate_quorum
from portal.signoffs.quorum.shortfall import compute_shortfall
from portal.signoffs.rounds.opening import STALE_PREVIEW_MESSAGES
from portal.signoffs.rounds.readiness import SealFacts
from portal.signoffs.rounds.roll import Rule, build_reachable_roll, digest_roll
from portal.signoffs.views.base import bp, merge_form_errors, refresh_digest_fields
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.form_errors import to_form_errors
from portal.web.hooks import get_hooks
from portal.web.jinja.filters import get_user_timezone
from portal.web.responses import flash_and_redirect


@route(bp, "/drafts/<letter_id>/rounds", Permission.countersignature_read)
def rounds(letter_id: str) -> ResponseReturnValue:
    """List a letter's rounds."""
    act = current_actor()
    letter = db.read(drafting.get_letter, act, letter_id=letter_id)
    views = db.fetch(service.list_letter_rounds, letter_id)
    verdicts = db.fetch(
        lambda session: {view.id: tally.get_displayed_verdict(session, view, act.at) for view in views}
    )
    return render_template("signoffs/rounds.html", letter=letter, rounds=views, verdicts=verdicts)


@route(bp, "/drafts/<letter_id>/rounds/new", Permission.round_open, methods=("GET", "POST"))
def open_(letter_id: str) -> ResponseReturnValue:
    """Configure, preview and open a round."""
    act = current_actor()
    letter = db.read(drafting.get_letter, act, letter_id=letter_id)
    lines = db.fetch(build_reachable_roll, letter)
    form = RoundForm(deadline=get_default_deadline())
    for last in db.fetch(service.list_letter_rounds, letter_id)[:1]:
        form.prefill_from(
            last.chosen_rule, service.RoundTerms(last.deadline, last.visibility, last.officers_needed), act.at
        )
    editor = read_rule_editor(form, lines, supplement=letter.supplements is not None)
    if not lines and "open" in request.form:
        editor.problems, editor.status = (FieldError("", msg("Add at least one signer.")),), 409
    elif editor.rule is not None and editor.complete and "open" in request.form:
        terms = vars(form.entered_terms)
        try:
            view = db.run(
                service.open_round,
                act,
                letter_id=letter_id,
                rule=editor.rule,
                seen=form.displayed_digests,
                only=[line.member_id for line in lines],
                seal=_get_seal_facts(act),
                accept_typed_signatories=bool(form.accept_typed_signatories.data),
                **terms,
            )
            return flash_and_redirect(msg("Letter sent for signature."), "signoffs.show", round_id=view.id)
        except PortalError as error:
            editor.problems, editor.status = to_form_errors(error), error.status
    return _render_opening_page(act, letter, form, editor)


def _render_opening_page(
    act: Actor, letter: drafting.LetterView, form: RoundForm, editor: RuleEditorState
) -> ResponseReturnValue:
    """Render the form and the preview. The roll is shown even if the form is incomplete."""
    is_complete = editor.rule is not None and editor.complete
    terms = form.entered_terms if editor.complete else service.RoundTerms(act.at + DEFAULT_ROUND_DURATION)
    seal = _get_seal_facts(act)

    def load_preview(rule: Rule) -> service.RoundPreview:
        return db.read(
            service.preview_round,
            act,
            letter_id=letter.id,
            rule=rule,
            terms=terms,
            seal=seal,
            include_invited=True,
            only_reachable=True,
        )

    try:
        preview = load_preview(editor.rule or "1")
    except ValidationError as error:  # The rule names a member that is no longer on the roll.
        editor.problems, is_complete = (*editor.problems, *error.problems), False
        preview = load_preview("1")
    stale_errors = _check_stale_preview(form, preview, is_complete=is_complete)
    editor.problems, editor.status = (
        merge_form_errors(stale_errors, editor.problems),
        409 if stale_errors else editor.status,
    )
    approving = set(request.form.getlist("approves"))
    votes = {line.member_id: VoteChoice.approve for line in preview.lines if line.member_id in approving}
    categories = sorted({line.category for line in preview.lines} - {""})
    hidden = list_hidden_rule_kinds(categories, preview.frame)
    page = render_template(
        "signoffs/open.html",
        letter=letter,
        form=form,
        sheet=editor,
        preview=preview,
        is_complete=is_complete,
        terms=terms,
        votes=votes,
        moved=form.show_members(
            {member.line.member_id: digest_roll((member.line,)) for member in preview.roll}
        ),
        counted=evaluate_quorum(preview.rule, preview.voters, votes) if is_complete else None,
        fewest=compute_shortfall(preview.rule, preview.voters, votes) if is_complete else None,
        categories=categories,
        kinds=CONDITION_KIND_LABELS,
        hidden_kinds=hidden,
        presets={name: label for name, label in PRESET_LABELS.items() if name not in hidden},
        clocks=_list_time_zones(preview, terms.deadline),
        codes=order_languages(LANGUAGES, current_language()),
    )
    return page, editor.status if editor.problems or editor.wrong or form.errors else 200


def _get_seal_facts(act: Actor) -> SealFacts:
    """Return the status of the sealing key, through a hook that `portal.letters` provides."""
    return get_hooks().describe_seal(act.at)


def _check_stale_preview(
    form: RoundForm, preview: service.RoundPreview, *, is_complete: bool
) -> tuple[FieldError, ...]:
    """Report what changed since the last preview. The rule and terms are checked only on opening."""
    digests, settings = vars(preview.seen), {"rule", "terms"}
    content_errors = refresh_digest_fields(
        form, {name: digests[name] for name in digests if name not in settings}, STALE_PREVIEW_MESSAGES
    )
    settings_errors = refresh_digest_fields(
        form,
        {name: digests[name] if is_complete else "" for name in digests if name in settings},
        STALE_PREVIEW_MESSAGES,
    )
    return (*content_errors, *settings_errors) if is_complete and "open" in request.form else content_errors


def _list_time_zones(
    preview: service.RoundPreview, at: datetime
) -> list[tuple[LazyMessage, str, tuple[Any, ...]]]:
    """Return the time zones to show the deadline in, naming members whose UTC offset differs."""
    association_zone, user_zone = get_hooks().get_default_time_zone(), get_user_timezone().key
    rows = [(msg("The association"), association_zone, ()), (msg("You"), user_zone, ())]
    offset = at.astimezone(ZoneInfo(association_zone)).utcoffset()
    member_rows = [
        (msg("Members"), zone, names)
        for zone, names in preview.zones.items()
        if at.astimezone(ZoneInfo(zone)).utcoffset() != offset
    ]
    return [*rows, *member_rows]
