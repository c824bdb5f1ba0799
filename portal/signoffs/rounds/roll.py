"""Build the roll for a new round and collect the facts for its readiness checks. Read-only."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.digest import digest_of
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.readiness import service as readiness
from portal.members import service as members
from portal.signoffs import tally
from portal.signoffs.dto import RollLine
from portal.signoffs.models import Round, RoundState
from portal.signoffs.quorum.evaluation import VoteChoice, bind_members, evaluate, parse_rule
from portal.signoffs.rounds import frame, separation_of_duties
from portal.signoffs.rounds.readiness import Facts, RollFacts, SealFacts
from portal.works import service as works

Rule = str | Mapping[str, Any]


def roll_now(session: Session, letter: drafting.LetterView) -> tuple[RollLine, ...]:
    """Build the roll from the members that have joined, each with its latest works submission.

    A supplement's roll excludes members that signed the original letter (invariant 1).
    """
    campaign_id = letter.campaign_id
    signed = set(letter.supplements.signed if letter.supplements else ())
    joined = sorted(
        participant.member_id
        for participant in campaigns.participants(session, campaign_id)
        if participant.state == "joined" and participant.member_id not in signed
    )
    lines = []
    for member in members.roll_members(session, joined):
        submission = works.latest_submission(session, campaign_id, member.member_id)
        if submission is not None and submission.state == "returned":
            submission = None
        lines.append(
            RollLine(
                member.member_id,
                member.kind,
                dict(member.names),
                member.language,
                member.reading,
                member.category,
                member.country,
                member.weight,
                submission.id if submission else None,
                submission.digest if submission else None,
                submission.count if submission else 0,
            )
        )
    return tuple(lines)


def roll_row(line: RollLine) -> dict[str, Any]:
    """Return a roll line as `RollEntry` column values."""
    return dict(vars(line))


def roll_digest(lines: tuple[RollLine, ...]) -> str:
    """Return the digest of the roll's lines as JSON, sorted by member id."""
    return digest_of([roll_row(line) for line in sorted(lines, key=lambda line: line.member_id)])


def facts_now(
    session: Session,
    act: Actor,
    letter: drafting.LetterView,
    lines: tuple[RollLine, ...],
    rule: Mapping[str, Any],
    deadline: datetime,
    *,
    officers_needed: int,
    seal: SealFacts | None = None,
) -> Facts:
    """Collect the input for `check_round_readiness`."""
    revision = drafting.latest_revision(session, letter.id)
    best = evaluate(rule, tally.voters(lines, {}), {line.member_id: VoteChoice.approve for line in lines})
    bound = frame.coalition_now(session, letter, lines)
    signed_for = members.live_seats_of(session, (line.member_id for line in lines), Role.signatory)
    officers = {seat.person_id for seat in members.live_seats(session, None, Role.officer)}
    return Facts(
        at=act.at,
        deadline=deadline,
        abandoned=letter.abandoned_at is not None,
        revision=revision.number if revision else None,
        text=readiness.looked_at(session, act, letter=letter, document=revision.document, due=deadline.date())
        if revision
        else (),
        open_round=_open_row(session, letter.id) is not None,
        carried_round=tally.carried_round(session, letter.id) is not None,
        roll=tuple(
            _roll_facts(session, letter.campaign_id, line, line.member_id in signed_for) for line in lines
        ),
        reachable=best.reached,
        officers_needed=officers_needed,
        officers=len(officers),
        officers_free=len(
            separation_of_duties.remaining(session, act, officers, revision.id) if revision else officers
        ),
        unsettled=len(works.unsettled(session, letter.campaign_id, _submissions(lines))),
        strangers=bound.unknown if bound else (),
        seal=seal,
    )


def _submissions(lines: tuple[RollLine, ...]) -> dict[str, str]:
    """Return the ids of the submissions that would make up the schedule of works, by member id."""
    return {line.member_id: line.submission_id for line in lines if line.submission_id is not None}


def _roll_facts(session: Session, campaign_id: str, line: RollLine, has_signatory: bool) -> RollFacts:
    submission = works.latest_submission(session, campaign_id, line.member_id)
    return RollFacts(
        names=line.names,
        has_signatory=has_signatory,
        submission=None if submission is None else str(submission.state),
    )


def bound_rule(rule: Rule, lines: tuple[RollLine, ...]) -> dict[str, Any]:
    """Parse a rule. Raises `ValidationError` if it is invalid or names a member not on the roll."""
    ids = {line.member_id: line.member_id for line in lines}
    return bind_members(parse_rule(rule), ids)


def _open_row(session: Session, letter_id: str) -> Round | None:
    return session.scalars(
        sa.select(Round).where(Round.letter_id == letter_id, Round.state == RoundState.open)
    ).one_or_none()
