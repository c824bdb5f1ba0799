"""Check whether duplicate members can be merged. Sign-offs never move, so their votes must be over."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.i18n.messages import msg, msg_plural, text_in
from portal.drafting import service as drafting
from portal.members.merge_plan import MergePlan
from portal.signoffs.models import RollEntry, Round, RoundState, Signoff


def moving(session: Session, *, twin_id: str) -> MergePlan:
    """Return the unfinished votes that block the merge, and the sign-offs that stay with the duplicate.

    A carried vote is unfinished until its letter is issued or abandoned. Until then an approval can be
    withdrawn, but only by users of the member that gave it.
    """
    running = [row for row in _on_roll(session, twin_id) if _runs(session, row)]
    refusals = tuple(
        msg(
            "It is on the roll of the vote on revision %(number)s of “%(subject)s”, which is not over. Merge "
            "the entries when the letter has gone out, or close the vote or give the letter up first.",
            number=drafting.revision_of(session, row.revision_id).number,
            subject=text_in(drafting.letter_of(session, row.letter_id).title, "ja"),
        )
        for row in running
    )
    signed = session.scalar(
        sa.select(sa.func.count()).select_from(Signoff).where(Signoff.member_id == twin_id)
    )
    summary = msg_plural(
        "%(n)s sign-off, in its name of then", "%(n)s sign-offs, in its name of then", signed or 0
    )
    return MergePlan(refusals, (), (summary,) if signed else ())


def _on_roll(session: Session, member_id: str) -> list[Round]:
    query = sa.select(Round).join(RollEntry, RollEntry.round_id == Round.id)
    states = (RoundState.open, RoundState.carried)
    query = query.where(RollEntry.member_id == member_id, Round.state.in_(states), Round.frozen_at.is_(None))
    return list(session.scalars(query.order_by(Round.id)))


def _runs(session: Session, row: Round) -> bool:
    return drafting.letter_of(session, row.letter_id).abandoned_at is None
