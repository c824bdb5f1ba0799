"""Run the readiness checks on a letter, and submit its flagged passages to counsel."""

from __future__ import annotations

from datetime import date

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.antitrust import holds
from portal.drafting.composition import brief as briefs
from portal.drafting.composition.library import clauses_now
from portal.drafting.readiness import checks
from portal.drafting.readiness.consistency_checks import country_of
from portal.drafting.readiness.context import CheckResult, Given
from portal.drafting.service import LetterView
from portal.drafting.text.document import Document
from portal.evidence import service as evidence
from portal.members import service as members


def looked_at(
    session: Session, act: Actor, *, letter: LetterView, document: Document, due: date | None = None
) -> tuple[CheckResult, ...]:
    """Run all readiness checks on *document*, a version of *letter*. The caller checks access.

    *due* is the last day of the planned vote. Supplements are not checked: their text is already issued and
    cannot be fixed, and its deadlines may have passed.
    """
    if letter.supplements:
        return ()
    campaign = campaigns.get(session, act, letter.campaign_id)
    joined = [
        participant.member_id
        for participant in campaigns.participants(session, campaign.id)
        if participant.state == "joined"
    ]
    brief = briefs.from_json(letter.brief)
    decided = holds.decisions(session, holds.LETTER, letter.id)
    return checks.check(
        Given(
            document=document,
            brief=brief,
            association=members.association(session).names,
            origins=letter.origins,
            clauses={clause.id: clause for clause in clauses_now(session)},
            exhibits=frozenset(exhibit.number for exhibit in evidence.exhibits(session, campaign.id)),
            members=tuple(member.names for member in members.roll_members(session, joined)),
            country=country_of(campaign.addressee.get("address") or brief.addressee.address),
            today=act.at.date(),
            due=due,
            cleared=frozenset(text for text, hold in decided.items() if hold.is_clear),
            asked=frozenset(text for text, hold in decided.items() if hold.decision is None),
            refused={text: hold.reason or "" for text, hold in decided.items() if hold.decision == "refused"},
        )
    )


def draft_items(session: Session, act: Actor, *, letter_id: str) -> tuple[CheckResult, ...]:
    """Run the readiness checks on the working copy. Raises `ValidationError` if it is invalid."""
    document = service.draft(session, act, letter_id=letter_id)
    return looked_at(session, act, letter=service.letter_of(session, letter_id), document=document)


def ask_counsel(session: Session, act: Actor, *, letter_id: str) -> int:
    """Hold the working copy's flagged passages for counsel, and return how many are not cleared."""
    require_permission(act, Permission.text_edit)
    document = service.draft(session, act, letter_id=letter_id)
    campaign_id = service.letter_of(session, letter_id).campaign_id
    held = [
        holds.hold(
            session,
            act,
            kind=holds.LETTER,
            thing_id=letter_id,
            campaign_id=campaign_id,
            text=text,
            language=language,
        )
        for language, text in holds.texts_of(document)
    ]
    return sum(hold is not None for hold in held)
