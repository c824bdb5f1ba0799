"""Use cases of the readiness check: what a letter's text is looked at with, and what counsel is asked."""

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
    """Everything that was looked at in *document*, a text of *letter*; for other rooms (no access check).

    *due* is the last day of the vote that is planned. A supplement's text is out already: it cannot be
    mended, and its deadlines may have passed.
    """
    if letter.supplements:
        return ()
    campaign = campaigns.get(session, act, letter.campaign_id)
    joined = [one.member_id for one in campaigns.participants(session, campaign.id) if one.state == "joined"]
    brief = briefs.from_json(letter.brief)
    decided = holds.decisions(session, holds.LETTER, letter.id)
    return checks.check(
        Given(
            document=document,
            brief=brief,
            association=members.association(session).names,
            origins=letter.origins,
            clauses={one.id: one for one in clauses_now(session)},
            exhibits=frozenset(one.number for one in evidence.exhibits(session, campaign.id)),
            members=tuple(one.names for one in members.roll_members(session, joined)),
            country=country_of(campaign.addressee.get("address") or brief.addressee.address),
            today=act.at.date(),
            due=due,
            cleared=frozenset(text for text, one in decided.items() if one.is_clear),
            asked=frozenset(text for text, one in decided.items() if one.decision is None),
            refused={text: one.reason or "" for text, one in decided.items() if one.decision == "refused"},
        )
    )


def draft_items(session: Session, act: Actor, *, letter_id: str) -> tuple[CheckResult, ...]:
    """The check of the working copy. Raises `Invalid` where that is no document yet."""
    document = service.draft(session, act, letter_id=letter_id)
    return looked_at(session, act, letter=service.letter_of(session, letter_id), document=document)


def ask_counsel(session: Session, act: Actor, *, letter_id: str) -> int:
    """Have counsel look at the working copy's words that could touch competition law; how many texts wait."""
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
    return sum(one is not None for one in held)
