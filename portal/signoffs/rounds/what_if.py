"""A running vote counted as if some more members had approved. None of this is kept."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.signoffs import tally
from portal.signoffs.dto import RollLine
from portal.signoffs.models import Round
from portal.signoffs.quorum.evaluation import Verdict, VoteChoice, evaluate
from portal.signoffs.quorum.shortfall import Fewest, fewest_more


@dataclass(frozen=True)
class Supposed:
    """How a vote would stand. ``open``: who could still approve, each with what it said."""

    verdict: Verdict
    fewest: Fewest | None
    open: tuple[tuple[RollLine, VoteChoice | None], ...]
    approving: frozenset[str]


def suppose(session: Session, act: Actor, *, round_id: str, approving: Collection[str]) -> Supposed:
    """The vote as if the members *approving* (ids) had approved too. Changes nothing.

    Ids of members that have approved already, or that are not on the roll, play no part. For staff alone.
    """
    require_permission(act, Permission.countersignature_read)
    row = session.get(Round, round_id)
    if row is None:
        raise NotFound
    stand, lines = tally.current_signoffs(session, round_id, act.at), tally.roll(session, round_id)
    votes: Mapping[str, VoteChoice] = {
        member: one.voice for member, one in stand.items() if one.voice is not None
    }
    done = (
        {VoteChoice.approve}
        if row.rule["reservations"] == "hold"
        else {VoteChoice.approve, VoteChoice.reserve}
    )
    waiting = tally.waiting(session, round_id, act.at)
    said = {**{member: one.voice for member, one in waiting.items()}, **votes}
    missing = tuple(
        (line, said.get(line.member_id)) for line in lines if votes.get(line.member_id) not in done
    )
    chosen = frozenset(approving) & {line.member_id for line, _voice in missing}
    supposed = {**votes, **dict.fromkeys(chosen, VoteChoice.approve)}
    voters = tally.voters(lines, stand)
    return Supposed(
        evaluate(row.rule, voters, supposed), fewest_more(row.rule, voters, supposed), missing, chosen
    )
