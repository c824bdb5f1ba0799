"""Query the members' latest submissions. The caller checks access."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.works.dto import SubmissionView
from portal.works.models import (
    ListState,
    Submission,
    WorksList,
)


def get_latest_submission(session: Session, campaign_id: str, member_id: str) -> SubmissionView | None:
    """Return the member's latest submission, or None.

    A returned submission keeps that state until the next one is made.
    """
    row = db.first_or_none(_latest_submission_query(session, campaign_id, member_id))
    return None if row is None else to_submission_view(row, row.state or ListState.submitted)


def list_members_with_other_lists(session: Session, campaign_id: str) -> frozenset[str]:
    """Return the ids of the members that have submitted works in another campaign."""
    query = sa.select(Submission.member_id).where(Submission.campaign_id != campaign_id, Submission.count > 0)
    return frozenset(session.scalars(query.distinct()))


def select_latest_submission(campaign_id: str, member_id: sa.ColumnElement[str]) -> sa.Select[int, datetime]:
    """Select the size and time of the latest submission by the member in column *member_id*, as a subquery.

    An entry that was merged into another still has submissions, but no list, and yields no row.
    """
    has_list = sa.exists().where(
        WorksList.campaign_id == campaign_id, WorksList.member_id == Submission.member_id
    )
    return (
        sa.select(Submission.count, Submission.submitted_at)
        .where(Submission.campaign_id == campaign_id, Submission.member_id == member_id, has_list)
        .order_by(Submission.number.desc())
        .limit(1)
    )


def may_have_changed(campaign_id: str, member_id: Any, submission_id: Any) -> sa.ColumnElement[bool]:
    """Return an SQL condition that a member's list is open again, or was submitted after *submission_id*.

    The last two arguments are columns. With a null *submission_id*, any submission meets the condition.
    """
    latest = sa.select(Submission.id).filter_by(campaign_id=campaign_id, member_id=member_id)
    latest = latest.order_by(Submission.number.desc()).limit(1)
    is_open = sa.exists().where(
        WorksList.campaign_id == campaign_id,
        WorksList.member_id == member_id,
        (WorksList.state == ListState.draft) | (WorksList.state == ListState.returned),
    )
    return latest.scalar_subquery().is_distinct_from(submission_id) | is_open


def select_submissions_with_state(campaign_id: str) -> sa.Select[Submission, ListState]:
    """Select the campaign's submissions, each with its list's state (None if the list is gone)."""
    return _select_with_state().where(Submission.campaign_id == campaign_id)


def _select_with_state() -> sa.Select[Submission, ListState]:
    same_list = (WorksList.campaign_id == Submission.campaign_id) & (
        WorksList.member_id == Submission.member_id
    )
    return sa.select(Submission, WorksList.state).outerjoin(WorksList, same_list)


@db.batched_query("campaign_id")
def _latest_submission_query(member_id: str) -> sa.Select[Submission, ListState]:
    query = _select_with_state().where(Submission.member_id == member_id)
    return query.order_by(Submission.number.desc()).limit(1)


def to_submission_view(row: Submission, state: ListState) -> SubmissionView:
    """Build the view of a list's latest submission, given the list's *state*."""
    submission_state = ListState.returned if state is ListState.draft else state
    return SubmissionView(
        id=row.id,
        campaign_id=row.campaign_id,
        member_id=row.member_id,
        number=row.number,
        digest=row.digest,
        count=row.count,
        state=submission_state,
        submitted_at=row.submitted_at,
        by_staff=bool(row.by_staff),
    )


@db.cached_query
def get_latest_submissions(session: Session, campaign_id: str) -> Mapping[str, SubmissionView]:
    """Return each member's latest submission in the campaign, by member ID. The caller checks access."""
    return _latest_by_member(_campaign_submissions_query(session, campaign_id))


def map_submission_histories(session: Session, campaign_id: str) -> Mapping[str, Sequence[Any]]:
    """Return the rows of all the campaign's submissions, oldest first, by member ID."""
    histories = defaultdict(list)
    for row in _campaign_submissions_query(session, campaign_id):
        histories[row.member_id].append(row)
    return histories


def get_latest_submissions_for(
    session: Session, campaign_id: str, member_ids: Iterable[str]
) -> Mapping[str, SubmissionView]:
    """Return `get_latest_submissions` for these members only."""
    return _latest_by_member(_member_submissions_query(session, campaign_id, tuple(member_ids)))


@db.cached_query
def list_returned_submission_ids(session: Session, submission_ids: tuple[str, ...]) -> frozenset[str]:
    """Return those of the submissions whose list staff have returned, and that has not been submitted since.

    A list that its member reopened has no reason, not even an empty one.
    """
    if not submission_ids:
        return frozenset()
    query = _select_with_state().where(Submission.id.in_(submission_ids), WorksList.reason.is_not(None))
    return frozenset(session.scalars(query.with_only_columns(Submission.id)))


def mark_reopened(session: Session, latest: Mapping[str, SubmissionView]) -> dict[str, SubmissionView]:
    """Return *latest* with the state ``draft``, not ``returned``, for the lists that members reopened."""
    ids = {view.id for view in latest.values() if view.state is ListState.returned}
    reopened = ids - list_returned_submission_ids(session, tuple(sorted(ids)))
    return {
        member_id: replace(view, state=ListState.draft) if view.id in reopened else view
        for member_id, view in latest.items()
    }


def _latest_by_member(rows: Iterable[Any]) -> Mapping[str, SubmissionView]:
    # An entry that was merged into another still has submissions, but no list.
    return {row.member_id: to_submission_view(row, row.state) for row in rows if row.state is not None}


@db.prepared_query
def _campaign_submissions_query(campaign_id: str) -> sa.Executable:
    return select_submissions_with_state(campaign_id).order_by(Submission.number)


@db.batched_query("campaign_id")
def _member_submissions_query(member_ids: tuple[str, ...]) -> sa.Select[Submission, ListState]:
    return _select_with_state().where(Submission.member_id.in_(member_ids)).order_by(Submission.number)
