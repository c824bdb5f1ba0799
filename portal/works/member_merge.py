"""When two entries of one member become one: its works lists go over, as drafts.

What was submitted stays under the entry that submitted it, as a submission is an act of that entry; so the
list has to be submitted once more.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import chain
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.member_merge import named
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.members.merge_plan import MergePlan
from portal.works.fields.validation import WorkColumns, with_consent
from portal.works.formats.spreadsheet import MAX_ROWS
from portal.works.lists import undo
from portal.works.lists.service import count_rows, count_to_mend, draft, find_list, last_number
from portal.works.matching.diff import differ
from portal.works.matching.keys import OFTEN, keys_each
from portal.works.models import (
    Doubles,
    InvalidRow,
    ListState,
    StagedWork,
    Submission,
    Upload,
    Work,
    WorksList,
)
from portal.works.repository import put


def moving(session: Session, act: Actor, *, twin_id: str, kept_id: str) -> MergePlan:
    """What becomes of the entry's works lists."""
    refusals: list[LazyMessage] = []
    moves: list[LazyMessage] = []
    for row in _lists(session, twin_id):
        title = named(campaigns.get(session, act, row.campaign_id).title)
        own = find_list(session, row.campaign_id, kept_id)
        new = count_rows(session, row.id) if own is None else len(_new_rows(session, row, own))
        if own is not None and count_rows(session, own.id) + new > MAX_ROWS:
            refusals.append(msg("A list can have %(most)s rows at most.", most=MAX_ROWS))
        if new:
            moves.append(
                msg_plural(
                    "%(n)s work for the campaign “%(title)s”; the list has to be submitted once more",
                    "%(n)s works for the campaign “%(title)s”; the list has to be submitted once more",
                    new,
                    title=title,
                )
            )
        if waiting := count_to_mend(session, row.id):
            moves.append(
                msg_plural(
                    "%(n)s row to mend for the campaign “%(title)s”; the list has to be submitted once more",
                    "%(n)s rows to mend for the campaign “%(title)s”; the list has to be submitted once more",
                    waiting,
                    title=title,
                )
            )
    count = session.scalar(
        sa.select(sa.func.count()).select_from(Submission).where(Submission.member_id == twin_id)
    )
    stays = (
        (msg_plural("%(n)s works list as submitted", "%(n)s works lists as submitted", count),)
        if count
        else ()
    )
    return MergePlan(tuple(refusals), tuple(moves), stays)


def move_member(session: Session, act: Actor, *, twin_id: str, kept_id: str) -> None:
    """Hand the lists over, or what the other entry's list lacks (for `portal.dashboard.member_merge`)."""
    for found in _lists(session, twin_id):
        row, own = db.lock(session, WorksList, found.id), find_list(session, found.campaign_id, kept_id)
        undo.forget(session, row)
        if own is None:
            row.member_id = kept_id
            _reopen(session, act, row, count_rows(session, row.id))
            continue
        own = db.lock(session, WorksList, own.id)
        new = _new_rows(session, row, own)
        if new or count_to_mend(session, row.id):
            undo.forget(session, own)
            first = last_number(session, own.id) + 1
            put(session, Work.__table__, {"list_id": own.id}, new, first=first)
            _keep_to_mend(session, row, own)
            _reopen(session, act, own, len(new))
        _remove(session, row)
    session.flush()


def _keep_to_mend(session: Session, row: WorksList, own: WorksList) -> None:
    """What waits to be mended in one list waits in the other from now on."""
    last = session.scalar(sa.select(sa.func.max(InvalidRow.number)).where(InvalidRow.list_id == own.id)) or 0
    session.execute(
        sa.update(InvalidRow)
        .where(InvalidRow.list_id == row.id)
        .values(list_id=own.id, number=InvalidRow.number + last)
    )


def _new_rows(session: Session, row: WorksList, own: WorksList) -> WorkColumns:
    """The works of a list that the other does not have.

    Their consent is spelled out where the two lists differ in what they say for all their rows.
    """
    works = draft(session, row.id)[1]
    new = works.only(_lacking(draft(session, own.id)[1], works))
    return new if row.consent is own.consent else with_consent(new, row.consent)


def _lacking(own: WorkColumns, given: WorkColumns) -> list[bool]:
    """Which works of *given* are not among *own*, each of which is one of them at most.

    In doubt a work is new: one that stands twice is found and taken out, one that is lost is not missed.
    """
    same: dict[Any, list[int]] = {}
    for place, said in enumerate(_spelled(own)):
        same.setdefault(said, []).append(place)
    found = [same[said].pop() if same.get(said) else None for said in _spelled(given)]
    taken = set(found)
    places: dict[str, list[int]] = {}
    for place, keys in enumerate(_naming(own)):
        for key in keys if place not in taken else ():
            places.setdefault(key, []).append(place)
    rows = list(own)
    for at, (row, keys) in enumerate(zip(given, _naming(given), strict=True)):
        if found[at] is None:
            met = dict.fromkeys(place for key in keys for place in places.get(key, ()) if place not in taken)
            found[at] = next((place for place in met if not differ(rows[place], row)), None)
            taken.add(found[at])
    return [place is None for place in found]


def _spelled(works: WorkColumns) -> Iterator[tuple[Any, ...]]:
    """All that each work says."""
    return zip(*works.fields.values(), strict=True)


def _naming(works: WorkColumns) -> list[list[str]]:
    """The keys by which each work can be met; not those that stand at too many of the list to name one."""
    each = keys_each(works)
    count = Counter(chain.from_iterable(each))
    return [
        [key for key in some if count[key] <= (OFTEN if key.startswith("title:") else 1)] for some in each
    ]


def _reopen(session: Session, act: Actor, row: WorksList, rows: int) -> None:
    row.state, row.reason = ListState.draft, None
    row.version += 1
    row.changed_at = act.at
    log.append(session, act, "works:list:moved", row.id, {"rows": rows, "version": row.version})


def _remove(session: Session, row: WorksList) -> None:
    upload = session.get(Upload, row.id)
    if upload is not None:
        session.execute(sa.delete(StagedWork).where(StagedWork.upload_id == upload.upload_id))
        session.delete(upload)
    session.execute(sa.delete(Work).where(Work.list_id == row.id))
    session.execute(sa.delete(Doubles).where(Doubles.list_id == row.id))
    session.delete(row)
    session.flush()


def _lists(session: Session, member_id: str) -> list[WorksList]:
    query = sa.select(WorksList).where(WorksList.member_id == member_id)
    return list(session.scalars(query.order_by(WorksList.campaign_id)))
