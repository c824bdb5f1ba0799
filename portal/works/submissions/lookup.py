"""Works of a submission by what people call them. A use case."""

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
from portal.works.repository import row_of
from portal.works.submissions.service import history

_TITLES: Final = ("title", "title_ja", "title_en", "romanised")
_AT_ONCE: Final = 500
"""Names in one query, four times each; SQLite allows 32,766 parameters."""


def called(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    submission_id: str,
    names: Collection[str],
) -> Mapping[str, tuple[NumberedRow, ...]]:
    """For each of *names* the works that have this title, or else the one with this number.

    For the submission's member and for staff; `NotFound` for everybody else.
    """
    if submission_id not in {
        one.id for one in history(session, act, campaign_id=campaign_id, member_id=member_id)
    }:
        raise NotFound
    found: dict[str, list[NumberedRow]] = {name: [] for name in names}
    asked = list(found)
    for start in range(0, len(asked), _AT_ONCE):
        some = asked[start : start + _AT_ONCE]
        query = sa.select(SubmittedWork).where(
            SubmittedWork.submission_id == submission_id,
            sa.or_(*(getattr(SubmittedWork, title).in_(some) for title in _TITLES)),
        )
        for one in session.scalars(query.order_by(SubmittedWork.number)):
            for name in {getattr(one, title) for title in _TITLES}.intersection(some):
                found[name].append(NumberedRow(one.number, row_of(one)))
    for name, works in found.items():
        if not works and re.fullmatch("[0-9]{1,7}", name):
            numbered = session.get(SubmittedWork, (submission_id, int(name)))
            if numbered is not None:
                works.append(NumberedRow(numbered.number, row_of(numbered)))
    return {name: tuple(works) for name, works in found.items()}
