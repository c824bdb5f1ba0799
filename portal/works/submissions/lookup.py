"""Look up the works of a submission by title or number."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.works.dto import NumberedRow
from portal.works.models import SubmittedWork
from portal.works.repository import to_work_row
from portal.works.submissions.service import list_submission_history

_TITLES: Final = ("title", "title_ja", "title_en", "romanised")
_BATCH_SIZE: Final = 500
"""Names per query. Each is bound four times, and SQLite allows 32,766 parameters."""


def find_works_by_name(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    submission_id: str,
    names: Collection[str],
) -> Mapping[str, tuple[NumberedRow, ...]]:
    """Map each of *names* to the works with that title or, failing that, the work with that number.

    Raise `NotFound` unless the actor belongs to the submission's member or is staff.
    """
    if submission_id not in {
        submission.id
        for submission in list_submission_history(session, act, campaign_id=campaign_id, member_id=member_id)
    }:
        raise NotFound
    matches: dict[str, list[NumberedRow]] = {name: [] for name in names}
    unique_names = list(matches)
    for start in range(0, len(unique_names), _BATCH_SIZE):
        batch = unique_names[start : start + _BATCH_SIZE]
        query = sa.select(SubmittedWork).where(
            SubmittedWork.submission_id == submission_id,
            sa.or_(*(getattr(SubmittedWork, title).in_(batch) for title in _TITLES)),
        )
        for work in session.scalars(query.order_by(SubmittedWork.number)):
            for name in {getattr(work, title) for title in _TITLES}.intersection(batch):
                matches[name].append(NumberedRow(work.number, to_work_row(work)))
    for name, works in matches.items():
        if not works and re.fullmatch("[0-9]{1,7}", name):
            numbered = session.get(SubmittedWork, (submission_id, int(name)))
            if numbered is not None:
                works.append(NumberedRow(numbered.number, to_work_row(numbered)))
    return {name: tuple(works) for name, works in matches.items()}
