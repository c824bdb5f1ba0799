"""Officers and those who run a campaign are other people, where the association says so.

With its setting ``officers_apart``, whoever published or corrected the text, opened, extended or closed
the vote, or answered or recorded something in it has done the secretariat's part, and does not countersign
the same letter.
"""

from __future__ import annotations

from collections.abc import Collection

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting import service as drafting
from portal.members import service as members
from portal.signoffs.models import (
    Amendment,
    DeadlineChange,
    HeardOutcome,
    OfflineAnswer,
    Reservation,
    Round,
    Signoff,
)


def objection(session: Session, act: Actor, row: Round) -> LazyMessage | None:
    """Why this person may not countersign the round's letter; None where nothing is against it."""
    if not _wanted(session, act):
        return None
    part = _part_in(session, act.person_id, row)
    if part is None:
        return None
    return msg(
        "%(part)s The association wants officers who had no part in running the campaign: have another "
        "officer countersign.",
        part=part,
    )


def remaining(session: Session, act: Actor, officers: Collection[str], revision_id: str) -> frozenset[str]:
    """Which of these people may countersign if *act* opens a vote on the revision now."""
    if not _wanted(session, act):
        return frozenset(officers)
    return frozenset(officers) - {drafting.published_by(session, revision_id), act.person_id}


def _wanted(session: Session, act: Actor) -> bool:
    association = members.find_association(session, act)
    return association is not None and bool(association.settings.get("officers_apart"))


def _part_in(session: Session, person_id: str | None, row: Round) -> LazyMessage | None:
    if person_id is None:
        return None
    if drafting.published_by(session, row.revision_id) == person_id:
        return msg("You published this text.")
    if row.opened_by == person_id:
        return msg("You opened this vote.")
    if row.closed_by == person_id:
        return msg("You closed this vote.")
    for deed, said in _deeds(row.id, person_id):
        if session.scalar(sa.select(deed.exists())):
            return said
    return None


def _deeds(round_id: str, person_id: str) -> tuple[tuple[sa.Select[str], LazyMessage], ...]:
    """What somebody can have done in a running vote, each as a query for it and in words."""
    return (
        (
            sa.select(Amendment.round_id).where(
                Amendment.round_id == round_id,
                sa.or_(Amendment.proposed_by == person_id, Amendment.confirmed_by == person_id),
            ),
            msg("You corrected this text."),
        ),
        (
            sa.select(DeadlineChange.round_id).where(
                DeadlineChange.round_id == round_id, DeadlineChange.person_id == person_id
            ),
            msg("You moved the deadline of this vote."),
        ),
        (
            sa.select(OfflineAnswer.round_id)
            .outerjoin(HeardOutcome, HeardOutcome.heard_id == OfflineAnswer.id)
            .where(
                OfflineAnswer.round_id == round_id,
                sa.or_(OfflineAnswer.person_id == person_id, HeardOutcome.person_id == person_id),
            ),
            msg("You recorded a member’s answer in this vote."),
        ),
        (
            sa.select(Signoff.round_id)
            .join(Reservation, Reservation.signoff_id == Signoff.id)
            .where(Signoff.round_id == round_id, Reservation.answered_by == person_id),
            msg("You answered a member’s reservation in this vote."),
        ),
    )
