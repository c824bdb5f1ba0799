"""Works by any part of a title, reading, code or identifier: for a member its own, for staff what stands.

Submissions can hold a million works. What they are found by is written with them: the text of each
work, and for the latest submission of each member an index of pairs of letters (`portal.works.search.bigram_index`;
docs/decisions says why not the databases' own).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.normalization import Words, rank
from portal.core.permissions import Permission
from portal.works.fields.work import WorkRow
from portal.works.models import Gram, Submission, SubmittedText, SubmittedWork, Work, WorksList
from portal.works.repository import row_of
from portal.works.search import bigram_index

MOST: Final = 1_000
"""So many of the works found are looked at and put in order; the others are only counted."""

Place = tuple[str, int]
"""A list or submission, and a number in it."""


@dataclass(frozen=True)
class FoundWork:
    """A work, and whose list of which campaign it stands in. ``number`` is its place there."""

    campaign_id: str
    member_id: str
    number: int
    row: WorkRow


@dataclass(frozen=True)
class FoundWorks:
    """Some of the works found, the nearest first; ``found`` is how many there are, or (``more``) at least."""

    works: tuple[FoundWork, ...]
    found: int
    more: bool


INDEX: Final = "works.index"
"""The kind of job that has the works of a long submission found: it takes seconds; nobody waits for it."""


def index_submission(session: Session, _act: Actor, *, submission_id: str) -> None:
    """Have the works of a new submission found; what its member submitted before is no longer found."""
    of_the_same = sa.select(Submission.id).join(
        one := aliased(Submission),
        sa.and_(Submission.campaign_id == one.campaign_id, Submission.member_id == one.member_id),
    )
    same = session.scalars(of_the_same.where(one.id == submission_id).order_by(Submission.number)).all()
    if not same or same[-1] != submission_id:
        return  # there is a later one
    texts = sa.select(SubmittedText.number, SubmittedText.text)
    mine = session.execute(texts.where(SubmittedText.submission_id == submission_id))
    found = list(bigram_index.index(mine.tuples()))
    session.execute(sa.delete(Gram).where(Gram.submission_id.in_(same)))
    db.bulk_copy(
        session,
        Gram.__table__,
        {
            "gram": [gram for gram, _ in found],
            "submission_id": [submission_id] * len(found),
            "numbers": [numbers for _, numbers in found],
        },
    )


def indexer(act: Actor, payload: Mapping[str, Any]) -> None:
    """The job's handler."""
    db.run(index_submission, act, submission_id=payload["submission_id"])


def find_works(session: Session, act: Actor, *, words: Words, first: int, number: int) -> FoundWorks:
    """*number* works from place *first* (0 …) of those that have *words*.

    For a member its own lists as they stand now, draft or not; for staff the latest submissions.
    """
    require_permission(act, Permission.works_read)
    if act.is_staff:
        return _submitted(session, words, first, number)
    return _own(session, act.member_id or "", words, first, number)


def _own(session: Session, member_id: str, words: Words, first: int, number: int) -> FoundWorks:
    where = (Work.list_id == WorksList.id, WorksList.member_id == member_id, db.holds(Work.search, words))
    query = sa.select(Work.list_id, Work.number, Work.search).where(*where).limit(MOST)
    texts = [((list_id, n), text) for list_id, n, text in session.execute(query)]
    found = len(texts)
    if found == MOST:
        found = session.scalar(sa.select(sa.func.count()).select_from(Work).where(*where)) or 0
    places = _nearest(texts, words, first, number)
    wanted = _places(places)
    rows = session.execute(
        sa.select(WorksList.campaign_id, Work)
        .join(wanted, sa.and_(Work.list_id == wanted.c.owner, Work.number == wanted.c.number))
        .join(WorksList, WorksList.id == Work.list_id)
    )
    works = {
        (work.list_id, work.number): FoundWork(campaign_id, member_id, work.number, row_of(work))
        for campaign_id, work in (rows if places else ())
    }
    return FoundWorks(tuple(works[place] for place in places if place in works), found, more=False)


def _submitted(session: Session, words: Words, first: int, number: int) -> FoundWorks:
    candidates = _candidates(session, words)
    total, exact = sum(bits.bit_count() for bits in candidates.values()), bigram_index.exact(words)
    if total > MOST and not exact:
        # Common pairs, as in codes of many zeros: now reading the texts in a row is quicker than one by one.
        query = sa.select(SubmittedText.submission_id, SubmittedText.number, SubmittedText.text).where(
            SubmittedText.submission_id.in_(candidates), db.holds(SubmittedText.text, words)
        )
        texts = [((owner, n), text) for owner, n, text in session.execute(query.limit(MOST))]
        total = len(texts)
    else:
        looked_at = [
            (submission_id, n)
            for submission_id in sorted(candidates, reverse=True)
            for n in islice(bigram_index.members_of(candidates[submission_id]), MOST)
        ][:MOST]
        texts = bigram_index.really(_texts(session, looked_at), words)
        total = total if exact else len(texts)
    places = _nearest(texts, words, first, number)
    wanted = _places(places)
    rows = session.execute(
        sa.select(Submission.campaign_id, Submission.member_id, SubmittedWork)
        .join(Submission, Submission.id == SubmittedWork.submission_id)
        .join(
            wanted,
            sa.and_(SubmittedWork.submission_id == wanted.c.owner, SubmittedWork.number == wanted.c.number),
        )
    )
    works = {
        (work.submission_id, work.number): FoundWork(campaign_id, member_id, work.number, row_of(work))
        for campaign_id, member_id, work in (rows if places else ())
    }
    return FoundWorks(
        tuple(works[place] for place in places if place in works),
        total,
        more=total == MOST and not exact,
    )


def _candidates(session: Session, words: Words) -> dict[str, int]:
    """By submission, the works that have all the pairs of letters."""
    pairs = {gram for forms in words for form in forms for gram in bigram_index.of_form(form)}
    query = sa.select(Gram.submission_id, Gram.gram, Gram.numbers).where(Gram.gram.in_(pairs))
    bits: dict[str, dict[str, int]] = {}
    for submission_id, gram, packed in session.execute(query):
        bits.setdefault(submission_id, {})[gram] = bigram_index.unpack(packed)
    found = {submission_id: bigram_index.candidates(words, of) for submission_id, of in bits.items()}
    return {submission_id: one for submission_id, one in found.items() if one}


def _texts(session: Session, places: Sequence[Place]) -> Iterable[tuple[Place, str]]:
    for start in range(0, len(places), 1_000):  # parameters: SQLite allows 32,766
        wanted = _places(places[start : start + 1_000])
        query = sa.select(SubmittedText.submission_id, SubmittedText.number, SubmittedText.text).join(
            wanted,
            sa.and_(SubmittedText.submission_id == wanted.c.owner, SubmittedText.number == wanted.c.number),
        )
        for submission_id, number, text in session.execute(query):
            yield (submission_id, number), text


def _nearest(texts: Iterable[tuple[Place, str]], words: Words, first: int, number: int) -> list[Place]:
    in_order = sorted(texts, key=lambda one: (rank(one[1], words), len(one[1]), one[1], one[0]))
    return [place for place, _ in in_order[first : first + number]]


def _places(places: Sequence[Place]) -> Any:
    """Places as a table to join with, which both databases read by key."""
    columns = sa.values(sa.column("owner", sa.String), sa.column("number", sa.Integer), name="wanted")
    return columns.data(list(places) or [("", 0)]).cte("wanted")
