"""Letters that come of an issued one: a supplement with its very text, a follow-up with a prepared one."""

from __future__ import annotations

from dataclasses import replace

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.composition import brief as briefs
from portal.drafting.models import Letter, RevisionKind
from portal.drafting.service import LetterView, Supplemented
from portal.drafting.text.document import Document


def supplement(
    session: Session, act: Actor, *, letter_id: str, text: Document, of: Supplemented
) -> LetterView:
    """A letter whose only revision is *text*, as the letter *letter_id* went out with it: the same digest."""
    require_permission(act, Permission.letter_create)
    first = service.letter_of(session, letter_id)
    brief = replace(briefs.from_json(first.brief), coalition=briefs.Coalition())
    made = service.add_letter(session, act, first.campaign_id, brief, text, origins={}, supplements=of)
    note = msg("Supplement to %(reference)s", reference=of.reference)
    notes = " / ".join(note.render(language) for language in text.languages)
    service.add_revision(session, act, made, text, note=notes, kind=RevisionKind.material)
    return service.letter_of(session, made.id)


def supplements_of(session: Session, campaign_id: str, reference: str) -> list[str]:
    """The ids of the supplements to a letter that were not given up, oldest first (no access check)."""
    rows = session.execute(
        sa.select(Letter.id, Letter.supplements)
        .where(Letter.campaign_id == campaign_id, Letter.abandoned_at.is_(None))
        .order_by(Letter.number)
    )
    return [letter_id for letter_id, of in rows if of and of["reference"] == reference]


def follow_up(session: Session, act: Actor, *, letter_id: str, text: Document) -> LetterView:
    """A new letter with the brief of *letter_id*, and *text* as its working copy."""
    require_permission(act, Permission.letter_create)
    first = service.letter_of(session, letter_id)
    campaigns.lock_campaign(session, first.campaign_id)
    brief = replace(briefs.from_json(first.brief), title=text.subject)
    return service.add_letter(session, act, first.campaign_id, brief, text, origins={})
