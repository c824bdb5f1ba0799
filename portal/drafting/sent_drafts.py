"""Record which drafts each company was sent, so that it can be shown what has changed since."""

from __future__ import annotations

from collections.abc import Collection, Iterable

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.drafting.models import Revision, SentDraft


def record_sent_drafts(session: Session, sent: Iterable[tuple[str, str]]) -> None:
    """Record pairs of a revision's id and a member's id. Idempotent. The caller checks access."""
    if rows := [{"revision_id": revision, "member_id": member} for revision, member in sorted(set(sent))]:
        session.execute(db.dialect_insert(session, SentDraft).on_conflict_do_nothing(), rows)


def select_sent_drafts(revision_ids: Collection[str], member_ids: Collection[str]) -> sa.Select[str]:
    """Select those of *revision_ids* that were sent to any of the members."""
    return sa.select(SentDraft.revision_id).where(
        SentDraft.revision_id.in_(revision_ids), SentDraft.member_id.in_(member_ids)
    )


def map_last_drafts(session: Session, letter_id: str, *, after: int = 0) -> dict[str, str]:
    """Map each member to the newest revision that it was sent, among those numbered above *after*."""
    query = sa.select(SentDraft.member_id, Revision.id).join_from(SentDraft, Revision)
    query = query.where(Revision.letter_id == letter_id, Revision.number > after)
    return dict(session.execute(query.order_by(Revision.number)).all())
