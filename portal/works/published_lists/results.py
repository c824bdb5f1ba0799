"""The result of a check for each work that is currently submitted."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.gc_pause import pause_gc
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.works.fields.work import WorkRow
from portal.works.published_lists.models import ListMatch, MatchAnswer
from portal.works.published_lists.service import ANSWER_OF_MATCH, Check, get_fingerprint
from portal.works.submissions.service import get_latest_submissions, load_rows_by_submission


class Outcome(Enum):
    """A work's result, with its label and the tone of its tag. Results are listed in this order."""

    possible = msg("Possible match"), "wait"
    confirmed = msg("Confirmed match"), "good"
    identifier = msg("Identifier match"), "good"
    rejected = msg("Rejected match"), "plain"
    not_checked = msg("Not yet checked"), "info"
    not_found = msg("Not found"), "plain"

    def __init__(self, label: LazyMessage, tone: str) -> None:
        self.label, self.tone = label, tone


_OUTCOME_OF_ANSWER: Final = {None: Outcome.possible, True: Outcome.confirmed, False: Outcome.rejected}


@dataclass(frozen=True, slots=True)
class Result:
    """A work's outcome. ``match`` has the columns of `ListMatch` if a row of the published list matched."""

    member_id: str
    work: WorkRow
    outcome: Outcome
    match: sa.Row[Any] | None = None


@pause_gc()
def list_results(session: Session, act: Actor, *, check: Check) -> list[Result]:
    """Return the results for the acting member's latest submission or, for staff, for every member's."""
    require_permission(act, Permission.works_read)
    latest = {
        member_id: submission.id
        for member_id, submission in get_latest_submissions(session, check.campaign_id).items()
        if act.is_staff or member_id == act.member_id
    }
    checked = {
        member_id: check.submission_ids[member_id] for member_id in latest.keys() & check.submission_ids
    }
    works = load_rows_by_submission(session, {*latest.values(), *checked.values()})
    matches = _load_matches(session, check, act.member_id)
    results = []
    for member_id, submission_id in latest.items():
        own = [
            _build_result(member_id, work, matches.get((member_id, number)))
            for number, work in enumerate(works[checked[member_id]] if member_id in checked else (), 1)
        ]
        is_unchanged = submission_id == checked.get(member_id)
        results += own if is_unchanged else _carry_over(member_id, own, list(works[submission_id]))
    order = {outcome: position for position, outcome in enumerate(Outcome)}
    return sorted(results, key=lambda result: order[result.outcome])


def _load_matches(
    session: Session, check: Check, member_id: str | None
) -> Mapping[tuple[str, int], sa.Row[Any]]:
    query = sa.select(ListMatch.__table__, MatchAnswer.is_confirmed).outerjoin(MatchAnswer, ANSWER_OF_MATCH)
    whose = sa.true() if member_id is None else ListMatch.member_id == member_id
    rows = session.execute(query.where(ListMatch.check_id == check.id, whose))
    return {(row.member_id, row.number): row for row in rows}


def _build_result(member_id: str, work: WorkRow, match: sa.Row[Any] | None) -> Result:
    if match is None:
        return Result(member_id, work, Outcome.not_found)
    outcome = _OUTCOME_OF_ANSWER[match.is_confirmed] if match.key else Outcome.identifier
    return Result(member_id, work, outcome, match)


def _carry_over(member_id: str, checked: list[Result], works: list[WorkRow]) -> list[Result]:
    """Return the results for *works*, submitted after the check. An unchanged work keeps its result."""
    earlier = {get_fingerprint(result.work): result for result in checked}
    return [
        earlier.get(get_fingerprint(work)) or Result(member_id, work, Outcome.not_checked) for work in works
    ]
