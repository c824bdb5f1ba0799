"""Find the companies whose signature a revision has left behind."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.signoffs.dto import RollLine, RoundView
from portal.signoffs.models import APPROVALS, Round, Signoff
from portal.signoffs.rounds.signed_names import get_signed_roll


def list_earlier_signers(session: Session, act: Actor, *, view: RoundView) -> list[RollLine]:
    """Return, for staff, the members on the roll whose last answer was to sign an earlier revision."""
    if not act.is_staff or view.number == 1:
        return []
    is_outdated = find_earlier_signatures(session, view)
    return [line for line in get_signed_roll(session, view.id) if is_outdated.get(line.member_id)]


def find_earlier_signatures(session: Session, view: RoundView) -> dict[str, bool]:
    """Map each member whose last answer was to sign in an earlier round to whether the text has changed.

    The caller checks access.
    """
    rows = _query_decisions(session, view.letter_id, view.number) if view.number > 1 else ()
    latest = {row.member_id: row for row in rows}
    return {
        member_id: row.revision_id != view.revision_id
        for member_id, row in latest.items()
        if row.decision in APPROVALS and row.number < view.number
    }


@db.prepared_query
def _query_decisions(letter_id: str, number: int) -> sa.Executable:
    """Select the decisions in the letter's rounds up to *number*, each member's oldest first."""
    return (
        sa.select(Signoff.member_id, Signoff.decision, Round.revision_id, Round.number)
        .join(Round, Round.id == Signoff.round_id)
        .where(Round.letter_id == letter_id, Round.number <= number)
        .order_by(Round.number, Signoff.sequence)
    )
