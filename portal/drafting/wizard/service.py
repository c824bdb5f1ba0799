"""Load and save the steps of the brief wizard, and compose a letter from them."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import canonical_json
from portal.core.errors import FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.composition.brief import MAX_BYTES, Brief, brief_from_json
from portal.drafting.composition.clauses import check_clause_usable
from portal.drafting.composition.composer import Composition
from portal.drafting.composition.library import load_current_clauses
from portal.drafting.models import BriefPart
from portal.drafting.wizard.steps import (
    WizardAnswers,
    WizardContext,
    WizardMember,
    WizardStep,
    assemble_brief,
    get_brief_languages,
    preserve_other_languages,
    split_brief,
)
from portal.drafting.wizard.validation import validate_steps
from portal.evidence import service as evidence
from portal.members.registry.ordering import list_member_ids
from portal.members.registry.service import find_association, roll_members


class StaleStepError(StaleDataError):
    """An edit conflict: another user saved the same step first. Their answers are attached."""

    def __init__(self, theirs: SavedStep) -> None:
        super().__init__(
            msg(
                "%(name)s saved changes to this page while you were editing. Compare the saved answers "
                "with yours, then save again.",
                name=theirs.saved_by_name or msg("Another user"),
            )
        )
        self.theirs = theirs


@dataclass(frozen=True)
class SavedStep:
    """A step's saved answers, as part of the brief's JSON. ``version`` is used for optimistic locking."""

    answers: Mapping[str, Any]
    version: int
    saved_at: datetime
    saved_by_name: str


@dataclass(frozen=True)
class WizardState:
    """The state of a campaign's brief wizard: saved steps, campaign data (``known``) and errors (``lacks``).

    ``version`` increases whenever any step is saved, so that a letter is composed only from answers that the
    user has seen.
    """

    saved: Mapping[WizardStep, SavedStep]
    known: WizardContext
    lacks: Mapping[WizardStep, tuple[FieldError, ...]]
    version: int

    @property
    def parts(self) -> WizardAnswers:
        return {step: saved.answers for step, saved in self.saved.items() if saved.answers}

    @property
    def languages(self) -> tuple[str, ...]:
        return get_brief_languages(self.parts, self.known.default_languages)

    @property
    def is_complete(self) -> bool:
        return not self.lacks and len(self.parts) == len(WizardStep)

    def is_done(self, step: WizardStep) -> bool:
        return step in self.parts and step not in self.lacks


def get_wizard_state(session: Session, actor: Actor, *, campaign_id: str) -> WizardState:
    """Return the current state of the campaign's wizard, or raise `NotFound`."""
    require_permission(actor, Permission.letter_create)
    campaign = campaigns.get_campaign(session, actor, campaign_id)
    rows = session.scalars(sa.select(BriefPart).where(BriefPart.campaign_id == campaign_id))
    saved = {
        WizardStep(row.step): SavedStep(row.answers, row.version, row.saved_at, row.saved_by_name)
        for row in rows
    }
    clauses = tuple(load_current_clauses(session))
    parts = {step: stored.answers for step, stored in saved.items() if stored.answers}
    association = find_association(session, actor)
    context = WizardContext(
        title=campaign.title,
        addressee=campaign.addressee,
        exhibits=tuple(
            _exhibit_to_json(exhibit) for exhibit in evidence.load_letter_exhibits(session, campaign_id)
        ),
        members=_load_members(session, actor),
        clauses=tuple(clause for clause in clauses if check_clause_usable(clause, actor.at.date()) is None),
        jurisdictions=tuple(parts.get(WizardStep.law, {}).get("jurisdictions", ())),
        default_languages=("en",) if association and not association.uses_japanese else (),
    )
    errors = validate_steps(parts, context, clauses, on=actor.at.date())
    return WizardState(saved, context, errors, sum(stored.version for stored in saved.values()))


def has_saved_answers(session: Session, campaign_id: str) -> bool:
    """Return True if the wizard holds answers that are not yet a letter. The caller checks access."""
    return any(session.scalars(sa.select(BriefPart.answers).filter_by(campaign_id=campaign_id)).all())


def save_step(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    step: WizardStep,
    answers: Mapping[str, Any],
    version: int,
) -> None:
    """Save a step's answers, even if they are incomplete.

    *version* is the version that the page loaded, or 0 if there was none. Raises `StaleStepError` if
    different answers were saved since, and `ValidationError` if the answers exceed the brief's size limit.
    """
    before = _lock_wizard(session, actor, campaign_id)
    if len(canonical_json(answers)) > MAX_BYTES:
        raise ValidationError([FieldError("", msg("These answers are too long to save. Shorten them."))])
    stored = before.saved.get(step)
    if stored is not None:
        answers = preserve_other_languages(answers, stored.answers, before.languages)
        if stored.answers == answers:
            return
        if stored.version != version:
            raise StaleStepError(stored)
    _write_step(session, actor, campaign_id, step, answers)


def reset_wizard(
    session: Session, actor: Actor, *, campaign_id: str, brief: Mapping[str, Any], version: int
) -> None:
    """Replace all steps with the answers in *brief* (JSON). An empty brief clears them.

    *version* is the `WizardState.version` that the user saw. Raises `StaleDataError` if a step was saved
    since.
    """
    context = _lock_version(session, actor, campaign_id, version).known
    parts = split_brief(brief_from_json(brief).as_json(), context) if brief else {}
    for step in WizardStep:
        _write_step(session, actor, campaign_id, step, parts.get(step, {}))


def preview_letter(session: Session, actor: Actor, *, campaign_id: str) -> Composition:
    """Compose a draft from the wizard without saving it. Raises `ValidationError` with all errors."""
    view = get_wizard_state(session, actor, campaign_id=campaign_id)
    return service.compose_for_campaign(session, actor, campaign_id, _build_brief(view))


def compose_letter(session: Session, actor: Actor, *, campaign_id: str, version: int) -> service.LetterView:
    """Create a letter from the wizard's answers, then clear them. The letter stores its own brief.

    Raises `StaleDataError` if a step was saved since *version*, and `ValidationError` if the brief is
    invalid.
    """
    view = _lock_version(session, actor, campaign_id, version)
    letter = service.create_letter(session, actor, campaign_id=campaign_id, brief=_build_brief(view))
    for step in WizardStep:
        _write_step(session, actor, campaign_id, step, {})
    return letter


def _build_brief(view: WizardState) -> Brief:
    """Build the brief. Every step must have been saved, even if the brief would be valid without it."""
    unopened = [step for step in WizardStep if step not in view.parts and step not in view.lacks]
    if unopened:
        raise ValidationError([FieldError(step.value, msg("This step is incomplete.")) for step in unopened])
    if view.lacks:
        raise ValidationError([problem for problems in view.lacks.values() for problem in problems])
    return brief_from_json(assemble_brief(view.parts, view.known))


def _lock_wizard(session: Session, actor: Actor, campaign_id: str) -> WizardState:
    """Check access, lock the campaign and return the state of its wizard."""
    require_permission(actor, Permission.letter_create)
    campaigns.get_campaign(session, actor, campaign_id)
    campaigns.lock_campaign(session, campaign_id)
    return get_wizard_state(session, actor, campaign_id=campaign_id)


def _lock_version(session: Session, actor: Actor, campaign_id: str, version: int) -> WizardState:
    """Like `_lock_wizard`, but raise `StaleDataError` if a step was saved since *version*."""
    view = _lock_wizard(session, actor, campaign_id)
    if view.version != version:
        raise StaleDataError(msg("The answers have changed. Check them and try again."))
    return view


def _write_step(
    session: Session, actor: Actor, campaign_id: str, step: WizardStep, answers: Mapping[str, Any]
) -> None:
    """Write a step. The caller must lock the campaign, so that concurrent first saves cannot race."""
    row = session.get(BriefPart, (campaign_id, step.value), populate_existing=True)
    if row is None:
        row = BriefPart(campaign_id=campaign_id, step=step.value, version=0)
        session.add(row)
    row.answers, row.version = dict(answers), row.version + 1
    row.saved_at, row.saved_by, row.saved_by_name = actor.at, actor.person_id, actor.person_name
    session.flush()


def _exhibit_to_json(exhibit: evidence.ExhibitView) -> dict[str, Any]:
    """Convert an exhibit from the evidence package to the brief's JSON format."""
    fields = {
        "number": exhibit.number,
        "title": dict(exhibit.title),
        "captured_at": exhibit.captured_at.isoformat() if exhibit.has_capture_time else None,
        "url": exhibit.url,
        "prompt": exhibit.prompt,
        "version": exhibit.product,
        "work": exhibit.work,
        "note": dict(exhibit.note) or None,
        "sha256": exhibit.sha256,
    }
    return {key: value for key, value in fields.items() if value}


def _load_members(session: Session, actor: Actor) -> tuple[WizardMember, ...]:
    """Return every current member, because the signers are chosen after the questionnaire."""
    return tuple(
        WizardMember(
            member.names,
            member.names.get(member.language) or next(iter(member.names.values())),
            member.category,
        )
        for member in roll_members(session, list_member_ids(session, actor, language=actor.language))
    )


def list_missing_exhibits(
    session: Session, actor: Actor, campaign_id: str
) -> tuple[evidence.ExpectedExhibit, ...]:
    """Return the missing exhibits of the newest letter that is not abandoned, matched by exhibit number.

    Letters that were not made from the template describe no exhibits, and are skipped.
    """
    all_letters = service.list_letters(session, actor, campaign_id=campaign_id)
    letters = [letter for letter in all_letters if letter.abandoned_at is None and letter.from_template]
    if not letters:
        return ()
    added = evidence.load_exhibits(session, campaign_id, include_removed=True)
    existing = {exhibit.number for exhibit in added}
    return tuple(
        evidence.ExpectedExhibit(
            number=exhibit.number,
            title=exhibit.title,
            captured_at=exhibit.captured_at,
            note=exhibit.note or {},
            url=exhibit.url,
            prompt=exhibit.prompt,
            product=exhibit.version,
            sha256=exhibit.sha256,
            work=exhibit.work,
        )
        for exhibit in brief_from_json(letters[0].brief).exhibits
        if exhibit.number not in existing
    )
