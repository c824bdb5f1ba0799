"""Works that may stand twice in a member's own list: found, made one, or said to be two. Use cases."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage
from portal.core.permissions import Permission
from portal.works.dto import NumberedRow
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkRow
from portal.works.lists import undo
from portal.works.lists.service import count_rows, draft, find_list, open_list, require_own, touch
from portal.works.matching import fuzzy
from portal.works.matching.merge import united
from portal.works.models import Doubles, TwoWorks, Work, WorksList
from portal.works.repository import put, row_of

SMALL: Final = 5_000
"""Works of a list that is looked through while somebody waits for the page: a quarter of a second."""
SHOWN: Final = 20
KEPT: Final = 200
"""Pairs of a long list that are kept. They are looked at again for each page."""


@dataclass(frozen=True)
class Double:
    """Two rows of the list that may be one work: how alike in percent (100: surely), and by what."""

    first: NumberedRow
    second: NumberedRow
    score: int
    why: LazyMessage


@dataclass(frozen=True)
class DoublesView:
    """The first pairs, and how many there are in all.

    ``looked``: whether the list was looked through; a long one is, when the member asks for it. ``current``:
    whether it is still as it was then.
    """

    pairs: tuple[Double, ...]
    found: int
    looked: bool
    current: bool


@dataclass(frozen=True)
class Found:
    """Pairs of numbers of rows of a list as it was at a version."""

    list_id: str
    version: int
    pairs: list[list[int]]


def doubles(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> DoublesView:
    """The works of the member's own draft that may stand there twice, but for those it said are two."""
    require_own(session, act, Permission.works_read, campaign_id, member_id)
    row = find_list(session, campaign_id, member_id)
    if row is None:
        return DoublesView((), 0, looked=True, current=True)
    current = True
    if is_long(session, row):
        kept = session.get(Doubles, row.id)
        if kept is None:
            return DoublesView((), 0, looked=False, current=False)
        found, current = list(_still(session, row, kept.found)), kept.version == row.version
    else:
        found = list(_looked_through(*draft(session, row.id)))
    two = _two(session, member_id)
    left = [one for one in found if pair_digest(one.first.row, one.second.row) not in two]
    return DoublesView(tuple(left[:SHOWN]), len(left), looked=True, current=current)


def is_long(session: Session, row: WorksList) -> bool:
    """Whether the list is looked through by the worker."""
    return count_rows(session, row.id) > SMALL


def _looked_through(numbers: Sequence[int], works: WorkColumns) -> Iterator[Double]:
    for first, second, score, why in fuzzy.doubles(works):
        yield Double(
            NumberedRow(numbers[first], works[first]), NumberedRow(numbers[second], works[second]), score, why
        )


def _still(session: Session, row: WorksList, pairs: Sequence[Sequence[int]]) -> Iterator[Double]:
    """Of the pairs that were found, those whose works are there and alike as they stand now."""
    wanted = sorted({number for pair in pairs for number in pair})
    works = {
        one.number: row_of(one)
        for one in session.scalars(sa.select(Work).where(Work.list_id == row.id, Work.number.in_(wanted)))
    }
    for first, second in pairs:
        if first in works and second in works and (said := fuzzy.alike(works[first], works[second])):
            yield Double(NumberedRow(first, works[first]), NumberedRow(second, works[second]), *said)


def pair_digest(one: WorkRow, other: WorkRow) -> str:
    """What the word that two works are two is kept under: forgotten once either has another name or year."""
    named = (
        [row.title, row.title_ja, row.title_en, row.kind.value, row.year, row.code] for row in (one, other)
    )
    return digest_of(sorted(named, key=repr))


def look_through(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> Found:
    """What `doubles` is to show of a long list, for `keep_found`. It can take many seconds."""
    require_own(session, act, Permission.works_edit, campaign_id, member_id)
    row = find_list(session, campaign_id, member_id)
    if row is None:
        raise NotFound
    two = _two(session, member_id)
    pairs = [
        [one.first.number, one.second.number]
        for one in _looked_through(*draft(session, row.id))
        if pair_digest(one.first.row, one.second.row) not in two
    ]
    return Found(row.id, row.version, pairs)


def keep_found(session: Session, found: Found) -> None:
    """Keep what was found in a long list, in place of what was found before."""
    if session.get(WorksList, found.list_id) is not None:  # it may have gone to another entry meanwhile
        session.merge(Doubles(list_id=found.list_id, version=found.version, found=found.pairs[:KEPT]))
        session.flush()


def _two(session: Session, member_id: str) -> frozenset[str]:
    return frozenset(session.scalars(sa.select(TwoWorks.pair).where(TwoWorks.member_id == member_id)))


def merge_rows(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, first: int, second: int, shown: int
) -> None:
    """Two rows of the list are one work: the first stays, with what only the second said; the second goes.

    *shown* as in `portal.works.lists.service.save_row`. Raises `NotFound` where either row is not there.
    """
    require_permission(act, Permission.works_edit, member_id=member_id)
    row = open_list(session, act, campaign_id, member_id, shown=shown)
    one, other = _both(session, row, first, second)
    here = Work.number.in_([first, second])
    undo.remember(session, act, row, taken=here, added_from=None)
    session.execute(sa.delete(Work).where(Work.list_id == row.id, here))
    put(session, Work.__table__, {"list_id": row.id}, WorkColumns.of((united(one, other),)), first=first)
    touch(row, act)
    log.append(
        session, act, "works:row:merged", row.id, {"row": first, "gone": second, "version": row.version}
    )


def keep_apart(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    first: int,
    second: int,
    shown: int,
    apart: bool = True,
) -> None:
    """Two rows of the list are two works: the pair is not shown again, or (*apart* false) is after all.

    The list stays as it is. Other parameters and errors as for `merge_rows`.
    """
    require_permission(act, Permission.works_edit, member_id=member_id)
    row = open_list(session, act, campaign_id, member_id, shown=shown)
    pair = pair_digest(*_both(session, row, first, second))
    if apart:
        session.merge(TwoWorks(member_id=member_id, pair=pair))
    else:
        session.execute(sa.delete(TwoWorks).where(TwoWorks.member_id == member_id, TwoWorks.pair == pair))
    session.flush()
    log.append(session, act, "works:row:kept_apart", row.id, {"rows": [first, second], "apart": apart})


def _both(session: Session, row: WorksList, first: int, second: int) -> tuple[WorkRow, WorkRow]:
    works = [session.get(Work, (row.id, number)) for number in (first, second)]
    if first == second or None in works:
        raise NotFound
    return row_of(works[0]), row_of(works[1])
