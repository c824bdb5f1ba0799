"""Fill in Review's form, read its entries, and decide which optional questions it asks."""

from dataclasses import replace
from datetime import date
from zoneinfo import ZoneInfo

from flask import request
from werkzeug.datastructures import MultiDict

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.dates import lazy_date
from portal.core.i18n.messages import get_localized_text, msg
from portal.drafting.readiness.consistency_checks import AnnexDoubt
from portal.drafting.readiness.service import list_annex_doubts
from portal.drafting.tracked_requests import NumberedRequest, list_requests
from portal.members.views.association import get_default_time_zone
from portal.sending import service
from portal.sending.forms import CUSTOM_THRESHOLD, NO_THRESHOLD, THRESHOLD_LABELS, ReviewForm
from portal.sending.review import (
    Review,
)
from portal.sending.signer_notes import list_copied_names
from portal.sending.terms import (
    Terms,
    find_case_terms,
    find_last_officer_count,
    find_last_rule,
    find_last_visibility,
    find_terms,
)
from portal.signoffs import service as signoffs
from portal.signoffs.forms.opening import (
    RuleEditorState,
    get_default_deadline,
    read_rule_editor,
)
from portal.signoffs.models import Visibility
from portal.signoffs.quorum import builder
from portal.signoffs.quorum.evaluation import Voter, evaluate_quorum
from portal.signoffs.quorum.rules import NO_MINIMUM, RULE_PRESETS, parse_rule
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.queries import list_letter_rounds
from portal.signoffs.rounds.terms import RoundTerms
from portal.signoffs.sign_on import links
from portal.web.context import current_language


def build_form(actor: Actor, letter_review: Review, submitted: MultiDict[str, str] | None) -> ReviewForm:
    """Return the form with the *submitted* values, and otherwise the letter's saved terms and options."""
    deadline = get_default_deadline(_list_demand_dates(actor, letter_review))
    form = ReviewForm(formdata=submitted, deadline=deadline)
    form.entries = submitted or MultiDict()
    if terms := db.read(find_terms, actor, letter_id=letter_review.letter.id):
        form.carry_terms(terms, actor.at)
    elif submitted is None and (supplemented := letter_review.letter.supplements):
        original = db.read(signoffs.get_round, actor, round_id=supplemented.round_id)
        form.visibility.data, form.officers_needed.data = original.visibility.value, original.officers_needed
    elif submitted is None:
        # Without invited companies the choice is hidden, so the last letter's must not apply unseen.
        visibility = db.read(find_last_visibility, actor) if letter_review.roll else Visibility.counts
        form.visibility.data, form.officers_needed.data = (
            visibility.value,
            db.read(find_last_officer_count, actor),
        )
        if letter_review.letter.number > 1 and (
            terms := db.read(find_case_terms, actor, campaign_id=letter_review.letter.campaign_id)
        ):
            form.carry_terms(terms, actor.at)
        elif letter_review.roll and (rule := db.read(find_last_rule, actor)):
            vote = RoundTerms(actor.at, visibility, form.officers_needed.data)
            form.carry_terms(Terms(rule=rule, vote=vote, message="", is_for_signing=False), actor.at)
    campaign = db.read(campaigns.get_campaign, actor, letter_review.letter.campaign_id)
    form.show_letter_options(campaign.letter_options)
    _offer_later_date(form, letter_review)
    form.issuers.choices = [
        (line.member_id, get_localized_text(line.names, current_language())) for line in letter_review.roll
    ]
    if form.get_issuers() is None:
        form.issuers.data = letter_review.issuers
    form.order_rule.data = form.order_rule.data or campaign.order_rule
    form.strict.data = form.strict.data or campaign.strict
    if letter_review.roll:
        form.threshold.choices = [
            (name, _label_threshold(name, len(letter_review.roll))) for name in THRESHOLD_LABELS
        ]
    else:
        form.threshold.data = NO_THRESHOLD
    if submitted is None:
        link = db.read(links.get_link, actor, letter_id=letter_review.letter.id)
        form.eligibility.data = link.eligibility if link else ""
        is_open = bool(link and link.is_open)
        form.sign_on.data = is_open or (
            not letter_review.roll and bool(link or request.values.get("sign_on"))
        )
    return form


def _label_threshold(name: str, roll_size: int) -> str:
    """Return the threshold's label, with the number of signatures if it is a fraction."""
    label = str(THRESHOLD_LABELS[name])
    if name not in {"simple majority", "two thirds"}:
        return label
    everyone = Voter(member_id="", category="", members=roll_size)
    (result,) = evaluate_quorum(parse_rule(name), [everyone], {}).conditions
    message = msg("%(rule)s (%(need)s of %(roll)s)", rule=label, need=result.need, roll=roll_size)
    return message.render(current_language())


def _offer_later_date(form: ReviewForm, letter_review: Review) -> None:
    if day := letter_review.later_date:
        labels = {
            "later": msg("%(day)s, as in your text", day=lazy_date(day)),
            "issue": msg("The day on which it is issued"),
        }
        form.letter_date.choices = [(key, label.render(current_language())) for key, label in labels.items()]
        saved = "later" if "later_date" in letter_review.frame else "issue"
        form.letter_date.data = form.letter_date.data or saved


def read_rule(form: ReviewForm, letter_review: Review) -> RuleEditorState:
    """Return the rule of the chosen threshold, or of the rule builder. A supplement has no minimum."""
    editor = read_rule_editor(form, letter_review.roll, entries=form.entries)
    if letter_review.letter.supplements:
        return RuleEditorState(tree=editor.tree, rule=parse_rule(NO_MINIMUM), complete=editor.complete)
    if form.threshold.data != CUSTOM_THRESHOLD:
        tree = builder.build_preset_tree(form.threshold.data)
        options = {"abstentions": form.abstentions.data, "reservations": form.reservations.data}
        rule = (
            parse_rule({"condition": RULE_PRESETS[form.threshold.data], **options})
            if editor.complete
            else None
        )
        editor = RuleEditorState(tree=tree, rule=rule, complete=editor.complete)
    if {"customize", "do"} & set(request.form):
        form.threshold.data = CUSTOM_THRESHOLD
    if form.threshold.data != CUSTOM_THRESHOLD:
        form.threshold.choices = [
            choice for choice in form.threshold.choices if choice[0] != CUSTOM_THRESHOLD
        ]
    return editor


def _get_today(actor: Actor) -> date:
    return actor.at.astimezone(ZoneInfo(get_default_time_zone())).date()


def _list_requests(actor: Actor, letter_review: Review) -> list[NumberedRequest]:
    if letter_review.letter.supplements or not letter_review.frame["addressee"]["names"]:
        return []
    return db.fetch(list_requests, letter_review.letter.id, letter_review.document, _get_today(actor))


def _list_demand_dates(actor: Actor, letter_review: Review) -> list[date]:
    """Return the deadlines of the letter's demands, or of the numbered requests that are tracked as such."""
    document = letter_review.document
    demands = () if letter_review.letter.supplements else document.demands(document.prevails)
    tracked = (item.deadline for item in _list_requests(actor, letter_review) if item.is_tracked)
    return [*filter(None, (one.deadline for one in demands)), *map(date.fromisoformat, filter(None, tracked))]


def read_requests(actor: Actor, form: ReviewForm, letter_review: Review) -> list[NumberedRequest]:
    """Return the numbered requests with what was entered, unless an item's date has since changed."""
    fields = form.entries
    return [
        replace(
            item, is_tracked=item.key in fields.getlist("track"), deadline=fields.get(f"due_{item.key}", "")
        )
        if fields.get(f"stated_{item.key}") == item.stated
        else item
        for item in _list_requests(actor, letter_review)
    ]


def confirm_requests(actor: Actor, form: ReviewForm, letter_review: Review) -> list[NumberedRequest]:
    """Return the requests that the form included. Raise `ValidationError` for an impossible deadline."""
    shown = [
        item for item in read_requests(actor, form, letter_review) if f"stated_{item.key}" in request.form
    ]
    for item in shown:
        try:
            is_valid = not (item.is_tracked and item.deadline) or date.fromisoformat(
                item.deadline
            ) >= _get_today(actor)
        except ValueError:
            is_valid = False
        if not is_valid:
            message = msg("Enter today’s date or a later one for request %(n)s.", n=item.number)
            raise ValidationError([FieldError(f"due_{item.key}", message)])
    return shown


def needs_step_up(actor: Actor, form: ReviewForm, letter_review: Review) -> bool:
    """Return True if sending would invite people to create accounts, which needs step-up authentication."""
    return db.read(service.needs_invitations, actor, review=letter_review, strict=bool(form.strict.data))


def offers_copies(letter_review: Review) -> bool:
    """Return True if the companies have colleagues who can be copied. At Strict, nobody can."""
    is_strict = db.fetch(requests.needs_step_up, letter_review.letter.campaign_id)
    return not is_strict and bool(db.fetch(list_copied_names, letter_review))


def list_doubts_to_confirm(actor: Actor, letter_review: Review) -> list[AnnexDoubt]:
    """Return the references to annexes that staff must correct or confirm before sending."""
    letter = letter_review.letter
    rounds = db.fetch(list_letter_rounds, letter.id) if letter.latest else ()
    sent_id = max(rounds, key=lambda round_: round_.number).revision_id if rounds else None
    return db.read(
        list_annex_doubts, actor, letter=letter, document=letter_review.document, sent_revision_id=sent_id
    )
