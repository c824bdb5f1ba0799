"""List what staff wrote to members about the drafts of a case. The caller checks access."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.models import Comment, Letter, Proposal, Revision


def list_draft_notes(session: Session, campaign_id: str) -> list[tuple[LazyMessage, list[str | None]]]:
    """Return the texts of each kind, with its label."""
    shared_by_staff = Comment.member_id.is_(None), Comment.sharing == "shared", Comment.withdrawn_at.is_(None)
    return [
        (label, list(session.scalars(query.join(Letter).where(Letter.campaign_id == campaign_id))))
        for label, query in (
            (msg("Changes and reasons"), sa.select(Revision.note)),
            (msg("Comment"), sa.select(Comment.text).where(*shared_by_staff)),
            (msg("Answer"), sa.select(Proposal.answer)),
        )
    ]
