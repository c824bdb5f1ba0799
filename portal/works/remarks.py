"""Remarks at single works of a submission, and what became of those works; for this room.

A remark is answered once its work says something else, or is not in the list any more. That is derived; only
where the work stands is kept, for rows of a draft are numbered anew with the next submission.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkRow
from portal.works.matching.diff import changed_fields, paired
from portal.works.models import Submission, SubmittedWork, Work, WorkRemark, WorksList
from portal.works.repository import row_of


@dataclass(frozen=True)
class Remark:
    """What staff say to work *number* of a submission; ``sent``: its member reads it.

    ``place`` is where the work stands since, in the draft or the next submission (None: nowhere), and
    ``changed`` the fields that say something else there.
    """

    number: int
    title: str
    text: str
    sent: bool
    place: int | None = None
    changed: tuple[str, ...] = ()

    @property
    def answered(self) -> bool:
        """Whether the member has done something about it."""
        return self.place is None or bool(self.changed)


def at_works(session: Session, submission_id: str, *, unsent: bool) -> Mapping[int, Remark]:
    """The remarks at the works of a submission, by number; those not sent yet are for staff (*unsent*)."""
    return {
        one.number: Remark(one.number, row.title, one.text, one.sent_at is not None, one.number)
        for one, row in _remarks(session, submission_id)
        if unsent or one.sent_at is not None
    }


def in_draft(session: Session, row: WorksList) -> tuple[Remark, ...]:
    """What was sent with the last submission of a list that is open again, and how far it is answered."""
    last = _submission(session, row.campaign_id, row.member_id)
    given = [one for one in _remarks(session, last.id) if one[0].sent_at is not None] if last else []
    now = _found(session, row, given)
    return tuple(_followed(one, was, now.get(one.number)) for one, was in given)


def before(session: Session, submission: Submission) -> tuple[Remark, ...]:
    """What was said to the submission before this one, and how this one answers it."""
    last = _submission(session, submission.campaign_id, submission.member_id, submission.number - 1)
    given = [one for one in _remarks(session, last.id) if one[0].sent_at is not None] if last else []
    later = [one.later for one, _row in given if one.later is not None]
    query = sa.select(SubmittedWork).where(
        SubmittedWork.submission_id == submission.id, SubmittedWork.number.in_(later)
    )
    now = {one.number: (one.number, row_of(one)) for one in session.scalars(query)}
    return tuple(_followed(one, was, now.get(one.later or 0)) for one, was in given)


def _followed(one: WorkRemark, was: WorkRow, now: tuple[int, WorkRow] | None) -> Remark:
    place, changed = (None, ()) if now is None else (now[0], changed_fields(was, now[1]))
    return Remark(one.number, was.title, one.text, True, place, changed)


# --- kept with the list ---------------------------------------------------------------------------


def send(session: Session, act: Actor, row: WorksList, submission: Submission) -> int:
    """The list goes back to its member, with all remarks at its works; how many they are.

    From the submission to this moment the draft cannot change: its rows are the submission's, in order.
    """
    given = [one for one, _row in _remarks(session, submission.id)]
    order = _order(row)
    query = sa.select(order.c.place, order.c.number).where(order.c.place.in_([one.number for one in given]))
    numbers = {row.place: row.number for row in session.execute(query)}
    for one in given:
        one.sent_at, one.place = act.at, numbers[one.number]
    return len(given)


def renumbered(session: Session, row: WorksList) -> None:
    """All rows of the draft were replaced: works with remarks are found by what they say from now on."""
    last = _submission(session, row.campaign_id, row.member_id)
    if last is not None:
        session.execute(sa.update(WorkRemark).where(WorkRemark.submission_id == last.id).values(place=None))


def last_place(session: Session, list_id: str) -> int:
    """The highest number of a row of the draft that a remark was sent for; 0 where there is none.

    The row may be gone. Its number is not given again, or the remark would stand at another work.
    """
    row = session.get_one(WorksList, list_id)
    last = _submission(session, row.campaign_id, row.member_id)
    if last is None:
        return 0
    query = sa.select(sa.func.max(WorkRemark.place)).where(WorkRemark.submission_id == last.id)
    return session.scalar(query) or 0


def carry(session: Session, row: WorksList, submission: Submission) -> None:
    """The draft has become *submission*: keep where in it the works with remarks are."""
    last = _submission(session, row.campaign_id, row.member_id, submission.number - 1)
    given = _remarks(session, last.id) if last is not None else []
    found = _found(session, row, given)
    order = _order(row)
    query = sa.select(order.c.number, order.c.place).where(
        order.c.number.in_([number for number, _now in found.values()])
    )
    places = {row.number: row.place for row in session.execute(query)}
    for one, _was in given:
        one.later = places[found[one.number][0]] if one.number in found else None


# --- where works are ------------------------------------------------------------------------------


def _order(row: WorksList) -> sa.Subquery:
    """The numbers of a draft's rows, and their places from 1, without gaps."""
    place = sa.func.row_number().over(order_by=Work.number).label("place")
    return sa.select(Work.number, place).where(Work.list_id == row.id).subquery()


def _found(
    session: Session, row: WorksList, given: Sequence[tuple[WorkRemark, WorkRow]]
) -> Mapping[int, tuple[int, WorkRow]]:
    """By number of the remark, where its work stands in the draft, and what it says; consents spelled out."""
    known = {one.place: one.number for one, _was in given if one.place is not None}
    found = {known[number]: (number, now) for number, now in _draft(session, row, Work.number.in_(known))}
    lost = [(one.number, was) for one, was in given if one.place is None]
    if lost:
        titles, codes = {was.title for _n, was in lost}, {was.code for _n, was in lost if was.code}
        there = _draft(session, row, Work.title.in_(titles) | Work.code.in_(codes))
        numbers, works = [number for number, _now in there], WorkColumns.of(now for _number, now in there)
        targets = paired(works, numbers, WorkColumns.of(was for _n, was in lost)).targets
        now = dict(there)
        found |= {
            number: (target, now[target])
            for (number, _was), target in zip(lost, targets, strict=True)
            if target is not None
        }
    return found


def _draft(
    session: Session, row: WorksList, which: sa.ColumnElement[bool]
) -> Collection[tuple[int, WorkRow]]:
    query = sa.select(Work).where(Work.list_id == row.id, which).order_by(Work.number)
    return [(one.number, row_of(one).with_consent(row.consent)) for one in session.scalars(query)]


def _submission(
    session: Session, campaign_id: str, member_id: str, number: int | None = None
) -> Submission | None:
    """A submission by its number; None for the last one."""
    query = sa.select(Submission).where(
        Submission.campaign_id == campaign_id, Submission.member_id == member_id
    )
    if number is not None:
        query = query.where(Submission.number == number)
    return session.scalars(query.order_by(Submission.number.desc()).limit(1)).first()


def _remarks(session: Session, submission_id: str) -> Sequence[tuple[WorkRemark, WorkRow]]:
    """The remarks at the works of a submission, and those works."""
    work = sa.and_(
        SubmittedWork.submission_id == WorkRemark.submission_id, SubmittedWork.number == WorkRemark.number
    )
    query = sa.select(WorkRemark, SubmittedWork).join(SubmittedWork, work)
    found = session.execute(
        query.where(WorkRemark.submission_id == submission_id).order_by(WorkRemark.number)
    )
    return [(one, row_of(was)) for one, was in found]
