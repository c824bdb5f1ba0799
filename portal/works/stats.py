"""How many works, by kind and year and by territory. Counted by the database; access as each says."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.works.claims.service import standing
from portal.works.fields.territories import WORLD
from portal.works.fields.work import Kind
from portal.works.models import SubmittedWork, Work, WorksList


@dataclass(frozen=True)
class WorksFigures:
    """Works by kind and year of first publication (None: not known), and by territory.

    A work counts in each territory it names; ``worldwide`` name the whole world, ``silent`` none at
    all. A work that two members list counts for each of them.
    """

    kinds: Mapping[Kind, Mapping[int | None, int]]
    territories: Mapping[str, int]
    worldwide: int
    silent: int

    @property
    def total(self) -> int:
        return sum(sum(years.values()) for years in self.kinds.values())


@db.cached_query
def of_campaign(session: Session, campaign_id: str) -> WorksFigures:
    """The works of the latest submissions of those who take part. Access is the caller's."""
    return of_submissions(session, list(standing(session, campaign_id).values()))


def of_submissions(session: Session, ids: Sequence[str]) -> WorksFigures:
    """The works of these submissions. Access is the caller's."""
    return _counted(_rows(session, SubmittedWork, SubmittedWork.submission_id.in_(ids)) if ids else ())


def of_member(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> WorksFigures:
    """The works of the member's own draft. Raises `NotFound` for everybody else, staff too."""
    require_permission(act, Permission.works_read, member_id=member_id)
    if act.member_id is None and act.person_id is not None:
        raise NotFound
    campaigns.participation(session, campaign_id, member_id)
    return _of_draft(session, campaign_id, member_id)


@db.cached_query
def _of_draft(session: Session, campaign_id: str, member_id: str) -> WorksFigures:
    own = sa.select(WorksList.id).where(
        WorksList.campaign_id == campaign_id, WorksList.member_id == member_id
    )
    return _counted(_rows(session, Work, Work.list_id.in_(own)))


def _rows(
    session: Session, table: type[Work | SubmittedWork], where: sa.ColumnElement[bool]
) -> Iterable[tuple[str, int | None, str, int]]:
    """Kind, year, territories as stored, how many: one statement, however many works there are."""
    columns = (table.kind, table.year, table.territories)
    query = sa.select(*columns, sa.func.count()).where(where).group_by(*columns)
    return session.execute(query).tuples()


def _counted(rows: Iterable[tuple[str, int | None, str, int]]) -> WorksFigures:
    kinds: dict[Kind, Counter[int | None]] = defaultdict(Counter)
    territories: Counter[str] = Counter()
    silent = 0
    for kind, year, codes, number in rows:
        kinds[Kind(kind)][year] += number
        territories.update(dict.fromkeys(codes.split(), number))
        silent += 0 if codes else number
    worldwide = territories.pop(WORLD, 0)
    # Kinds in their own order, so that the same kind stands at the same place in every picture.
    return WorksFigures({kind: kinds[kind] for kind in Kind if kind in kinds}, territories, worldwide, silent)
