"""Submit a works list, and query submissions. Staff review is in `review`."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from hashlib import sha256
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core import normalization
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.ids import new_id
from portal.core.normalization import Words
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.jobs import queue
from portal.works import remarks
from portal.works.dto import NumberedRow, RowsPage, SubmissionView
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import Listing, WorkRow
from portal.works.formats.spreadsheet import SMALL_ROWS
from portal.works.lists.service import (
    count_to_mend,
    in_order,
    in_their_order,
    locked_list,
    submission_view,
    with_states,
    work_order,
)
from portal.works.models import (
    LIST_MOVES,
    ListState,
    Submission,
    SubmittedText,
    SubmittedWork,
    Work,
    WorksList,
)
from portal.works.repository import COLUMNS, columns_of, json_rows, raw, works_of
from portal.works.search.service import INDEX, index_submission
from portal.works.submissions.overlaps import keep_keys

FORMAT: Final = "rensho/works/1"
TELL: Final = "works.tell_of_claims"
"""Job kind that notifies members of works that others also list (`portal.works.claims.emails`)."""
PAGE: Final = 50


def rows_digest(rows: Iterable[WorkRow]) -> str:
    """Return the digest of the RFC 8785 JSON ``{"format": "rensho/works/1", "rows": […]}``."""
    return _digest(columns_of(WorkColumns.of(rows)))


def _digest(columns: Mapping[str, Sequence[Any]]) -> str:
    """Compute the digest incrementally from stored columns, without building one large string."""
    digest = sha256(f'{{"format":"{FORMAT}","rows":['.encode())
    separator = ""
    for row in json_rows(columns):
        digest.update((separator + row).encode())
        separator = ","
    digest.update(b"]}")
    return f"sha256:{digest.hexdigest()}"


def key_hash(key: str) -> str:
    """Hash a match key (`portal.works.matching.keys`) into the form that claim decisions store."""
    return sha256(key.encode()).hexdigest()


def what_would_be_submitted(
    session: Session, act: Actor, *, campaign_id: str, member_id: str
) -> tuple[Mapping[Listing, str], int]:
    """Return the digest that submitting would produce for each default consent, and the row count."""
    require_permission(act, Permission.works_submit, member_id=member_id)
    campaigns.participation(session, campaign_id, member_id)
    row = _list(session, campaign_id, member_id)
    columns = _columns(session, row) if row is not None else columns_of(WorkColumns.of(()))
    return {consent: _digest(_consenting(columns, consent)) for consent in Listing}, len(columns["title"])


def _columns(session: Session, row: WorksList) -> dict[str, Sequence[Any]]:
    """Load the draft's raw stored values, by column."""
    rows = session.execute(sa.select(*raw(Work)).where(Work.list_id == row.id).order_by(Work.number)).all()
    return dict(zip(COLUMNS, zip(*rows, strict=True) if rows else [()] * len(COLUMNS), strict=True))


def _consenting(columns: Mapping[str, Sequence[Any]], consent: Listing) -> dict[str, Sequence[Any]]:
    return {**columns, "consent": [row_consent or consent.value for row_consent in columns["consent"]]}


def submit(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    consent: Listing | str,
    shown: int | None = None,
) -> SubmissionView:
    """Submit the list. *consent* is the default for works that specify none.

    *shown* is the list version that the user saw. Raise `StaleDataError` if the list has changed, and
    `ValidationError` if it is empty or still has invalid rows.
    """
    require_permission(act, Permission.works_submit, member_id=member_id)
    campaigns.require_joined(session, campaign_id, member_id)
    if consent not in set(Listing):
        raise ValidationError([FieldError("consent", msg("Choose where your works may be listed."))])
    row = locked_list(session, campaign_id, member_id)
    if shown is not None and row.version != shown:
        raise StaleDataError(msg("The list was changed meanwhile. Look at it again before you submit it."))
    row.state = _from_returned(row.state)
    row.state = transition(LIST_MOVES, row.state, ListState.submitted, msg("The works list"))
    row.consent, row.reason, row.changed_at = Listing(consent), None, act.at
    if waiting := count_to_mend(session, row.id):
        raise ValidationError([FieldError("list", _to_mend(waiting))])
    columns = _consenting(_columns(session, row), row.consent)
    if not columns["title"]:
        raise ValidationError(
            [FieldError("list", msg("The list is empty. Upload a table or add works first."))]
        )
    submission = _write(session, act, row, columns)
    remarks.carry(session, row, submission)
    log.append(
        session,
        act,
        "works:list:submitted",
        submission.id,
        {
            "campaign": campaign_id,
            "member": member_id,
            "number": submission.number,
            "digest": submission.digest,
            "works": submission.count,
        },
    )
    queue.add(session, TELL, f"{TELL}:{submission.id}", {"submission_id": submission.id}, act.at)
    return submission_view(submission, row.state)


def _from_returned(state: ListState) -> ListState:
    """Move a returned list to draft, so that it can be resubmitted even if it needed no change."""
    return (
        transition(LIST_MOVES, state, ListState.draft, msg("The works list"))
        if state is ListState.returned
        else state
    )


def _to_mend(waiting: int) -> LazyMessage:
    return msg_plural(
        "%(n)s row still waits to be mended. Mend it, or take it out, before you submit the list.",
        "%(n)s rows still wait to be mended. Mend them, or take them out, before you submit the list.",
        waiting,
    )


def _write(session: Session, act: Actor, row: WorksList, columns: Mapping[str, Sequence[Any]]) -> Submission:
    last = session.scalar(
        sa.select(sa.func.max(Submission.number)).where(
            Submission.campaign_id == row.campaign_id, Submission.member_id == row.member_id
        )
    )
    count = len(columns["title"])
    submission = Submission(
        id=new_id(),
        campaign_id=row.campaign_id,
        member_id=row.member_id,
        number=(last or 0) + 1,
        digest=_digest(columns),
        count=count,
        submitted_at=act.at,
        submitted_by=act.person_id,
    )
    session.add(submission)
    session.flush()
    _copy(session, submission, row)
    keep_keys(session, submission, works_of(zip(*columns.values(), strict=True)))
    if count <= SMALL_ROWS:
        index_submission(session, act, submission_id=submission.id)
    else:
        queue.add(session, INDEX, f"{INDEX}:{submission.id}", {"submission_id": submission.id}, act.at)
    return submission


def _copy(session: Session, submission: Submission, row: WorksList) -> None:
    """Copy the draft's rows, renumbered, and their search texts into the submission, within the database."""
    number = sa.func.row_number().over(order_by=Work.number)
    owner_id = sa.literal(submission.id, type_=SubmittedWork.__table__.columns["submission_id"].type)
    consent = sa.func.coalesce(Work.consent, row.consent.value)
    values = [consent if name == "consent" else getattr(Work, name) for name in COLUMNS]
    in_list = Work.list_id == row.id
    session.execute(
        sa.insert(SubmittedWork).from_select(
            ["submission_id", "number", *COLUMNS], sa.select(owner_id, number, *values).where(in_list)
        )
    )
    session.execute(
        sa.insert(SubmittedText).from_select(
            ["submission_id", "number", "text", "sorted_by"],
            sa.select(owner_id, number, Work.search, Work.sorted_by).where(in_list),
        )
    )


# --- Queries ---


@db.cached_query
def submissions(session: Session, campaign_id: str) -> Mapping[str, SubmissionView]:
    """Return each member's latest submission in the campaign, by member ID. The caller checks access."""
    return _latest(_of_campaign(session, campaign_id))


def submissions_of(
    session: Session, campaign_id: str, member_ids: Iterable[str]
) -> Mapping[str, SubmissionView]:
    """Return `get_latest_submissions` for these members only."""
    return _latest(_of_members(session, campaign_id, tuple(member_ids)))


@db.cached_query
def count_unreviewed(session: Session, campaign_id: str) -> int:
    """Count the submitted lists that are not yet accepted or returned. The caller checks access."""
    waiting = WorksList.campaign_id == campaign_id, WorksList.state == ListState.submitted
    return session.scalar(sa.select(sa.func.count()).where(*waiting)) or 0


def _latest(rows: Iterable[Any]) -> Mapping[str, SubmissionView]:
    # An entry that was merged into another still has submissions, but no list.
    return {row.member_id: submission_view(row, row.state) for row in rows if row.state is not None}


@db.prepared
def _of_campaign(campaign_id: str) -> sa.Executable:
    return with_states(campaign_id).order_by(Submission.number)


@db.prepared
def _of_members(campaign_id: str, member_ids: tuple[str, ...]) -> sa.Executable:
    return with_states(campaign_id).where(Submission.member_id.in_(member_ids)).order_by(Submission.number)


def history(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> tuple[SubmissionView, ...]:
    """Return a member's submissions, newest first. ``state`` is meaningful only for the first."""
    require_permission(act, Permission.works_read, member_id=member_id)
    campaigns.participation(session, campaign_id, member_id)
    row = _list(session, campaign_id, member_id)
    rows = session.scalars(
        sa.select(Submission)
        .where(Submission.campaign_id == campaign_id, Submission.member_id == member_id)
        .order_by(Submission.number.desc())
    )
    return tuple(
        submission_view(submission, row.state if row else ListState.submitted) for submission in rows
    )


def submission_rows(session: Session, submission_id: str) -> WorkColumns:
    """Return a submission's rows in order, with explicit consents. The caller checks access."""
    query = sa.select(*raw(SubmittedWork)).where(SubmittedWork.submission_id == submission_id)
    return works_of(session.execute(query.order_by(SubmittedWork.number)).all())


@db.cached_query
def listed_where(session: Session, submission_id: str) -> Mapping[Listing, int]:
    """Count a submission's works by consent, widest first. The caller checks access."""
    where = SubmittedWork.submission_id == submission_id
    query = sa.select(SubmittedWork.consent, sa.func.count()).where(where).group_by(SubmittedWork.consent)
    counts = {row[0]: row[1] for row in session.execute(query)}
    return {consent: counts[consent] for consent in Listing if consent in counts}


def submitted_page(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    submission_id: str,
    search: str = "",
    kind: str = "",
    sort: str = "number",
    descending: bool = False,
    page: int = 1,
    only: Collection[int] | None = None,
) -> RowsPage:
    """Return a page of 50 rows of a submission.

    *search*, *kind*, *sort* and *only* are as for `portal.works.lists.service.get_draft_page`. Raise
    `NotFound` unless the actor belongs to the member or is staff.
    """
    readable(session, act, campaign_id=campaign_id, member_id=member_id, submission_id=submission_id)
    words = normalization.asked(search) or ((),) if search.strip() else ()
    matching = _numbers(submission_id, words, kind, only)
    total = session.scalar(sa.select(sa.func.count()).select_from(matching.subquery())) or 0
    pages = max(1, -(-total // PAGE))
    page = min(max(1, page), pages)
    order = work_order(SubmittedWork, SubmittedText.sorted_by, sort, descending=descending)
    query = _numbers(submission_id, words, kind, only, texts=sort == "title").order_by(*order)
    numbers = session.scalars(query.limit(PAGE).offset((page - 1) * PAGE)).all()
    chosen = session.scalars(
        sa.select(SubmittedWork).where(
            SubmittedWork.submission_id == submission_id, SubmittedWork.number.in_(numbers)
        )
    )
    return RowsPage(in_order(numbers, chosen), page, pages, total)


def _numbers(
    submission_id: str, words: Words, kind: str, only: Collection[int] | None, *, texts: bool = False
) -> sa.Select[Any]:
    """Select the numbers of the matching works. Join the search texts only if needed."""
    query = sa.select(SubmittedWork.number).where(SubmittedWork.submission_id == submission_id)
    if kind:
        query = query.where(SubmittedWork.kind == kind)
    if only is not None:
        query = query.where(SubmittedWork.number.in_(only))
    if words or texts:
        query = query.where(
            SubmittedText.submission_id == submission_id, SubmittedText.number == SubmittedWork.number
        )
    if words:
        query = query.where(db.holds(SubmittedText.text, words))
    return query if texts or not words else query.where(in_their_order(SubmittedText))


def submitted_rows(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str
) -> WorkColumns:
    """Return all rows of a submission for export, to its member or to staff."""
    readable(session, act, campaign_id=campaign_id, member_id=member_id, submission_id=submission_id)
    return submission_rows(session, submission_id)


def place_of(session: Session, act: Actor, submission_id: str) -> dict[str, str]:
    """Return a submission's campaign, member and own ID, as keyword arguments for service functions.

    Raise `NotFound` for another member's submission.
    """
    row = session.get(Submission, submission_id)
    if row is None:
        raise NotFound
    require_permission(act, Permission.works_read, member_id=row.member_id)
    return {"campaign_id": row.campaign_id, "member_id": row.member_id, "submission_id": row.id}


def submitted_from(
    session: Session, act: Actor, *, submission_id: str, first: int, limit: int
) -> tuple[NumberedRow, ...]:
    """Return up to *limit* works of a submission, starting at number *first*, to its member or to staff."""
    place_of(session, act, submission_id)
    query = sa.select(SubmittedWork).where(
        SubmittedWork.submission_id == submission_id, SubmittedWork.number >= first
    )
    works = session.scalars(query.order_by(SubmittedWork.number).limit(limit)).all()
    return in_order([work.number for work in works], works)


def readable(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str
) -> Submission:
    """Return a submission's row. Raise `NotFound` unless the actor belongs to the member or is staff.

    For this package only.
    """
    require_permission(act, Permission.works_read, member_id=member_id)
    row = session.get(Submission, submission_id)
    if row is None or (row.campaign_id, row.member_id) != (campaign_id, member_id):
        raise NotFound
    return row


def _list(session: Session, campaign_id: str, member_id: str) -> WorksList | None:
    return session.scalars(
        sa.select(WorksList).where(WorksList.campaign_id == campaign_id, WorksList.member_id == member_id)
    ).one_or_none()
