"""Use cases of the guided brief: answered step by step, kept as it goes, composed into a letter."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import canonical
from portal.core.errors import FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.composition.brief import MAX_BYTES, from_json
from portal.drafting.composition.clauses import usable
from portal.drafting.composition.composer import Composition, compose
from portal.drafting.composition.library import clauses_now
from portal.drafting.models import BriefPart
from portal.drafting.wizard.steps import (
    Known,
    Member,
    Parts,
    Step,
    assembled,
    lacking,
    languages_of,
    parts_of,
    with_other_languages,
)
from portal.evidence import service as evidence
from portal.members import service as members


class StaleStep(StaleDataError):
    """Somebody saved the same step meanwhile; nothing is overwritten and both answers are at hand."""

    def __init__(self, theirs: Saved) -> None:
        super().__init__(
            msg(
                "%(name)s saved this page while you were filling it in. Nothing was overwritten: take over"
                " what you need and save again.",
                name=theirs.saved_by_name or msg("Somebody else"),
            )
        )
        self.theirs = theirs


@dataclass(frozen=True)
class Saved:
    """A step as it was left, in the brief's JSON; a save names the ``version`` it began from."""

    answers: Mapping[str, Any]
    version: int
    saved_at: datetime
    saved_by_name: str


@dataclass(frozen=True)
class Guided:
    """A campaign's guided brief: what each step holds, what is known, what lacks.

    ``version`` counts every save of any step, so that composing is of what was on the screen.
    """

    saved: Mapping[Step, Saved]
    known: Known
    lacks: Mapping[Step, tuple[FieldError, ...]]
    version: int

    @property
    def parts(self) -> Parts:
        return {step: one.answers for step, one in self.saved.items() if one.answers}

    @property
    def languages(self) -> tuple[str, ...]:
        return languages_of(self.parts)

    @property
    def is_whole(self) -> bool:
        return not self.lacks and len(self.parts) == len(Step)

    def is_done(self, step: Step) -> bool:
        return step in self.parts and step not in self.lacks


def guided(session: Session, act: Actor, *, campaign_id: str) -> Guided:
    """The campaign's guided brief as it stands. Raises `NotFound`."""
    require_permission(act, Permission.letter_create)
    campaign = campaigns.get(session, act, campaign_id)
    rows = session.scalars(sa.select(BriefPart).where(BriefPart.campaign_id == campaign_id))
    saved = {Step(row.step): Saved(row.answers, row.version, row.saved_at, row.saved_by_name) for row in rows}
    known = Known(
        title=campaign.title,
        addressee=campaign.addressee,
        exhibits=tuple(_exhibit(one) for one in evidence.exhibits(session, campaign_id)),
        members=_members(session, campaign_id),
        clauses=tuple(one for one in clauses_now(session) if usable(one, act.at.date()) is None),
    )
    parts = {step: one.answers for step, one in saved.items() if one.answers}
    return Guided(saved, known, lacking(parts, known), sum(one.version for one in saved.values()))


def save_step(
    session: Session, act: Actor, *, campaign_id: str, step: Step, answers: Mapping[str, Any], version: int
) -> None:
    """Keep what a step was answered with, complete or not.

    *version* is the one that its page began from, 0 where there was none. Raises `StaleStep` where
    the step was saved in between with other answers, `ValidationError` for more than a brief can hold.
    """
    require_permission(act, Permission.letter_create)
    if len(canonical(answers)) > MAX_BYTES:
        raise ValidationError([FieldError(step.value, msg("This is more than a brief can hold."))])
    campaigns.get(session, act, campaign_id)
    campaigns.lock_campaign(session, campaign_id)
    before = guided(session, act, campaign_id=campaign_id)
    stored = before.saved.get(step)
    if stored is not None:
        answers = with_other_languages(answers, stored.answers, before.languages)
        if stored.answers == answers:
            return
        if stored.version != version:
            raise StaleStep(stored)
    _keep(session, act, campaign_id, step, answers)


def start_again(
    session: Session, act: Actor, *, campaign_id: str, brief: Mapping[str, Any], version: int
) -> None:
    """Answer all steps as *brief* (its JSON) does; an empty one clears them.

    *version* is that of the whole guided brief as it was shown. Raises `StaleDataError` if a step was saved since.
    """
    require_permission(act, Permission.letter_create)
    campaigns.get(session, act, campaign_id)
    campaigns.lock_campaign(session, campaign_id)
    known = _require_seen(session, act, campaign_id, version).known
    parts = parts_of(from_json(brief).as_json(), known) if brief else {}
    for step in Step:
        _keep(session, act, campaign_id, step, parts.get(step, {}))


def preview(session: Session, act: Actor, *, campaign_id: str) -> Composition:
    """The letter that the guided brief makes now. Raises `ValidationError` with all that keeps it from being one."""
    view = guided(session, act, campaign_id=campaign_id)
    names = members.association(session).names
    return compose(_brief(view), names, clauses_now(session), on=act.at.date())


def compose_letter(session: Session, act: Actor, *, campaign_id: str, version: int) -> service.LetterView:
    """A letter composed from the guided brief, which is empty afterwards; the letter keeps its brief.

    Raises `StaleDataError` if a step was saved after the page was loaded that showed *version*, and `ValidationError`.
    """
    require_permission(act, Permission.letter_create)
    campaigns.get(session, act, campaign_id)
    campaigns.lock_campaign(session, campaign_id)
    view = _require_seen(session, act, campaign_id, version)
    letter = service.create_letter(session, act, campaign_id=campaign_id, brief=_brief(view))
    for step in Step:
        _keep(session, act, campaign_id, step, {})
    return letter


def _brief(view: Guided) -> Any:
    """The whole brief; a step that was never opened lacks, although its first answers may do."""
    unopened = [step for step in Step if step not in view.parts and step not in view.lacks]
    if unopened:
        raise ValidationError(
            [FieldError(step.value, msg("This page has not been filled in yet.")) for step in unopened]
        )
    return from_json(assembled(view.parts, view.known))


def _require_seen(session: Session, act: Actor, campaign_id: str, version: int) -> Guided:
    view = guided(session, act, campaign_id=campaign_id)
    if view.version != version:
        raise StaleDataError(msg("The brief was saved again after you opened this page. Look at it again."))
    return view


def _keep(session: Session, act: Actor, campaign_id: str, step: Step, answers: Mapping[str, Any]) -> None:
    """Write a step; who calls holds the campaign, so that two first saves do not meet."""
    row = session.get(BriefPart, (campaign_id, step.value), populate_existing=True)
    if row is None:
        row = BriefPart(campaign_id=campaign_id, step=step.value, version=0)
        session.add(row)
    row.answers, row.version = dict(answers), row.version + 1
    row.saved_at, row.saved_by, row.saved_by_name = act.at, act.person_id, act.person_name
    session.flush()


def _exhibit(one: evidence.ExhibitView) -> dict[str, Any]:
    """An exhibit of the evidence room as a brief has it."""
    given = {
        "number": one.number,
        "title": dict(one.title),
        "captured_at": one.captured_at.isoformat(),
        "url": one.url,
        "prompt": one.prompt,
        "version": one.product,
        "note": dict(one.note) or None,
        "sha256": one.sha256,
    }
    return {key: value for key, value in given.items() if value}


def _members(session: Session, campaign_id: str) -> tuple[Member, ...]:
    joined = [one.member_id for one in campaigns.participants(session, campaign_id) if one.state == "joined"]
    return tuple(
        Member(one.names, one.names.get(one.language) or next(iter(one.names.values())), one.category)
        for one in members.roll_members(session, joined)
    )
