"""Find the companies that declined or are not signing, and what the case keeps from them. No access check.

A company has declined if that was its last answer in the case, under any of its merged IDs. Withdrawals are
ignored. It can read what it was asked about, but nothing that came later, which may describe the replies.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.signing_rounds import LETTERS, ROUNDS, SIGNOFFS
from portal.db import Id
from portal.members.member_merge import map_merged_ids

# These tables belong to higher layers, whose models cannot be imported here. They are only read.
_ROLL: Final = sa.table("roll_entry", sa.column("round_id", Id), sa.column("member_id", Id))
_REQUESTS: Final = sa.table("signature_request", sa.column("letter_id", Id), sa.column("member_id", Id))
_CASE_ROUNDS: Final = ROUNDS.join(LETTERS, LETTERS.c.id == ROUNDS.c.letter_id)
_IS_ROLL_OF_ROUND: Final = _ROLL.c.round_id == ROUNDS.c.id


def has_declined(session: Session, campaign_id: str, member_ids: Collection[str]) -> bool:
    """Return True if the company with these IDs has declined."""
    return _find_decline_time(session, campaign_id, tuple(member_ids)) is not None


def was_dropped(session: Session, campaign_id: str, member_id: str) -> bool:
    """Return True if staff unticked the company, and it has no other part in the case's letters."""
    return _find_drop_time(session, campaign_id, (member_id,)) is not None


def is_hidden_from(
    session: Session, campaign_id: str, member_ids: Collection[str], *, changed_at: datetime, is_public: bool
) -> bool:
    """Return True if a company that is not signing may not see something that the case's members share.

    One that has declined sees what has not changed since then, or since it was last asked to sign. What the
    public edition would omit is, after a decline or the first issue, only for the companies whose last
    answer is a signature and those that are now being asked to sign it. Being dropped counts as a
    decline here.
    """
    ids = tuple(member_ids)
    declined_at = _find_decline_time(session, campaign_id, ids) or _find_drop_time(session, campaign_id, ids)
    if is_public and declined_at is None:
        return False
    rounds = _list_rounds(session, campaign_id, ids)
    asked = [row for row in rounds if row.is_on_roll]
    if declined_at and changed_at > max([declined_at, *(row.opened_at for row in asked)]):
        return True
    if is_public or not (declined_at or any(row.frozen_at for row in rounds)):
        return False
    has_signed = any(
        row.decision.startswith("approve") for row in _list_answers(session, campaign_id, ids)[:1]
    )
    return not has_signed and not any(row.state == "open" and changed_at <= row.opened_at for row in asked)


@db.cached_query
def list_excluded_members(session: Session, campaign_id: str, letter_number: int) -> frozenset[str]:
    """Return the current IDs of the companies that have declined and were not asked about this follow-up.

    A follow-up is any letter after an issued one. A supplement counts as the letter that it repeats.
    """
    if letter_number == 1:
        return frozenset()
    in_case = LETTERS.c.campaign_id == campaign_id
    letters = {row.number: row for row in session.execute(sa.select(LETTERS).where(in_case))}
    letter = original = letters[letter_number]
    query = sa.select(ROUNDS.c.id, ROUNDS.c.frozen_at, LETTERS.c.number).select_from(_CASE_ROUNDS)
    rounds = {row.id: row for row in session.execute(query.where(in_case))}
    if letter.supplements:
        original = letters[rounds[letter.supplements["round_id"]].number]
    if not any(row.frozen_at and row.number < original.number for row in rounds.values()):
        return frozenset()
    merged = map_merged_ids(session)
    asked = {merged.get(key, key) for key in session.scalars(_select_asked({letter.id, original.id}))}
    return list_declined_members(session, campaign_id) - asked


def list_declined_members(session: Session, campaign_id: str) -> frozenset[str]:
    """Return the current IDs of the companies that have declined."""
    merged = map_merged_ids(session)
    answers = reversed(
        session.execute(
            _select_answers().where(LETTERS.c.campaign_id == campaign_id, SIGNOFFS.c.decision != "withdraw")
        ).all()
    )
    decisions = {merged.get(answer.member_id, answer.member_id): answer.decision for answer in answers}
    return frozenset(key for key, decision in decisions.items() if decision == "decline")


def _find_decline_time(session: Session, campaign_id: str, member_ids: tuple[str, ...]) -> datetime | None:
    answers = (row for row in _list_answers(session, campaign_id, member_ids) if row.decision != "withdraw")
    last = next(answers, None)
    return last.at if last and last.decision == "decline" else None


def _find_drop_time(session: Session, campaign_id: str, member_ids: tuple[str, ...]) -> datetime | None:
    """Return when the company was dropped, unless it was asked since or is on an issued letter's roll."""
    times = [
        datetime.fromisoformat(row.dropped[member_id])
        for row in _list_drops(session, campaign_id)
        for member_id in member_ids
        if member_id in (row.dropped or ())
    ]
    if not times:
        return None
    asked = (row for row in _list_rounds(session, campaign_id, member_ids) if row.is_on_roll)
    return None if any(row.frozen_at or row.opened_at > max(times) for row in asked) else max(times)


@db.batched_query("campaign_id")
def _list_drops() -> sa.Select[Any]:
    return sa.select(LETTERS.c.campaign_id, LETTERS.c.dropped)


@db.batched_query("campaign_id")
def _list_answers(member_ids: tuple[str, ...]) -> sa.Select[Any]:
    return _select_answers().where(SIGNOFFS.c.member_id.in_(member_ids))


@db.cached_query
def _list_rounds(session: Session, campaign_id: str, member_ids: tuple[str, ...]) -> Sequence[Any]:
    is_on_roll = sa.exists().where(_IS_ROLL_OF_ROUND, _ROLL.c.member_id.in_(member_ids)).label("is_on_roll")
    query = sa.select(ROUNDS.c.opened_at, ROUNDS.c.frozen_at, ROUNDS.c.state, is_on_roll)
    return session.execute(query.select_from(_CASE_ROUNDS).where(LETTERS.c.campaign_id == campaign_id)).all()


def _select_answers() -> sa.Select[Any]:
    """Select answers and withdrawals with their cases, newest first."""
    return (
        sa.select(SIGNOFFS.c.member_id, SIGNOFFS.c.decision, SIGNOFFS.c.at, LETTERS.c.campaign_id)
        .select_from(_CASE_ROUNDS.join(SIGNOFFS, SIGNOFFS.c.round_id == ROUNDS.c.id))
        .order_by(SIGNOFFS.c.at.desc(), SIGNOFFS.c.id.desc())
    )


def _select_asked(letter_ids: Collection[str]) -> sa.CompoundSelect[Any]:
    """Select the members that were asked to sign these letters, or by personal link to comment on them."""
    return sa.union(
        sa.select(_ROLL.c.member_id).where(_IS_ROLL_OF_ROUND, ROUNDS.c.letter_id.in_(letter_ids)),
        sa.select(_REQUESTS.c.member_id).where(_REQUESTS.c.letter_id.in_(letter_ids)),
    )
