"""Search works by any part of a title, reading, code or identifier.

Members search their own lists, and staff the latest submissions, which can hold a million works. Submitting
stores each work's search text and builds a bigram index of the member's latest submission
(`portal.works.search.bigram_index`).

The databases' own indexes (FTS5 ``trigram`` and ``pg_trgm``) scan everything for a typical query of two kanji
or kana, and would need two implementations and an extension. Smaller tables are searched with ``LIKE``.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import batched, islice
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.normalization import SearchTerms, rank_search_match
from portal.core.permissions import Permission
from portal.works.fields.work import WorkRow
from portal.works.models import DraftWork, Submission, SubmittedText, SubmittedWork, WorkBigram, WorksList
from portal.works.repository import to_work_row
from portal.works.search import bigram_index

MAX_RANKED_WORKS: Final = 1_000
"""Maximum number of matches that are inspected and ranked. The rest are at most counted."""

WorkRowKey = tuple[str, int]
"""A list or submission ID, and a row number."""


@dataclass(frozen=True)
class WorkSearchHit:
    """A matching work, with the campaign, member and row ``number`` of its list entry."""

    campaign_id: str
    member_id: str
    number: int
    row: WorkRow


@dataclass(frozen=True)
class WorkSearchResults:
    """A page of matches, best first. ``found`` is the total, or a lower bound if ``more`` is set."""

    works: tuple[WorkSearchHit, ...]
    found: int
    more: bool


INDEX_SUBMISSION_JOB: Final = "works.index"
"""Job kind that indexes a long submission. Indexing takes seconds, so it runs in the background."""


def index_submission(session: Session, _actor: Actor, *, submission_id: str) -> None:
    """Index a new submission for search, replacing the index of the member's earlier ones."""
    submission_ids = [row.id for row in _sibling_submissions_query(session, submission_id)]
    if not submission_ids or submission_ids[-1] != submission_id:
        return  # A later submission supersedes this one.
    texts = sa.select(SubmittedText.number, SubmittedText.text)
    text_rows = session.execute(texts.where(SubmittedText.submission_id == submission_id))
    entries = list(bigram_index.build_bigram_index(text_rows))
    session.execute(sa.delete(WorkBigram).where(WorkBigram.submission_id.in_(submission_ids)))
    db.bulk_copy(
        session,
        WorkBigram.__table__,
        {
            "gram": [gram for gram, _ in entries],
            "submission_id": [submission_id] * len(entries),
            "numbers": [numbers for _, numbers in entries],
        },
    )


@db.prepared_query
def _sibling_submissions_query(submission_id: str) -> sa.Executable:
    """Select the IDs of a submission and of the member's others in its campaign, oldest first."""
    same_member = sa.select(Submission.id).join(
        target := aliased(Submission),
        sa.and_(Submission.campaign_id == target.campaign_id, Submission.member_id == target.member_id),
    )
    return same_member.where(target.id == submission_id).order_by(Submission.number)


def handle_index_submission(actor: Actor, payload: Mapping[str, Any]) -> None:
    """Handle an `INDEX_SUBMISSION_JOB` job."""
    db.run(index_submission, actor, submission_id=payload["submission_id"])


def find_works(
    session: Session, actor: Actor, *, terms: SearchTerms, first: int, number: int
) -> WorkSearchResults:
    """Return up to *number* works that match *terms*, starting at offset *first*.

    A member searches its own current lists, submitted or not. Staff search the latest submissions.
    """
    require_permission(actor, Permission.works_read)
    if actor.is_staff:
        return _search_submissions(session, actor, terms, first, number)
    return _search_own_lists(session, actor.member_id or "", terms, first, number)


def _search_own_lists(
    session: Session, member_id: str, terms: SearchTerms, offset: int, limit: int
) -> WorkSearchResults:
    where = (
        DraftWork.list_id == WorksList.id,
        WorksList.member_id == member_id,
        db.search_condition(DraftWork.search, terms),
    )
    query = (
        sa.select(DraftWork.list_id, DraftWork.number, DraftWork.search).where(*where).limit(MAX_RANKED_WORKS)
    )
    texts = [((list_id, n), text) for list_id, n, text in session.execute(query)]
    total = len(texts)
    if total == MAX_RANKED_WORKS:
        total = session.scalar(sa.select(sa.func.count()).select_from(DraftWork).where(*where)) or 0
    row_keys = _rank_and_slice(texts, terms, offset, limit)
    page_keys = _keys_as_table(row_keys)
    rows = session.execute(
        sa.select(WorksList.campaign_id, DraftWork)
        .join(
            page_keys, sa.and_(DraftWork.list_id == page_keys.c.owner, DraftWork.number == page_keys.c.number)
        )
        .join(WorksList, WorksList.id == DraftWork.list_id)
    )
    works = {
        (work.list_id, work.number): WorkSearchHit(campaign_id, member_id, work.number, to_work_row(work))
        for campaign_id, work in (rows if row_keys else ())
    }
    return WorkSearchResults(tuple(works[key] for key in row_keys if key in works), total, more=False)


def _search_submissions(
    session: Session, actor: Actor, terms: SearchTerms, offset: int, limit: int
) -> WorkSearchResults:
    candidates = _find_candidates(session, terms)
    if not actor.may_read_private():
        own = sa.select(Submission.id).where(Submission.member_id.in_(actor.own_member_ids))
        candidates = {key: candidates[key] for key in session.scalars(own) if key in candidates}
    total, exact = sum(bits.bit_count() for bits in candidates.values()), bigram_index.is_exact_query(terms)
    if total > MAX_RANKED_WORKS and not exact:
        # The bigrams are common, as in codes with many zeros, so a sequential scan is faster than lookups.
        query = sa.select(SubmittedText.submission_id, SubmittedText.number, SubmittedText.text).where(
            SubmittedText.submission_id.in_(candidates), db.search_condition(SubmittedText.text, terms)
        )
        texts = [((owner, n), text) for owner, n, text in session.execute(query.limit(MAX_RANKED_WORKS))]
        total = len(texts)
    else:
        inspected = [
            (submission_id, n)
            for submission_id in sorted(candidates, reverse=True)
            for n in islice(bigram_index.iter_set_bits(candidates[submission_id]), MAX_RANKED_WORKS)
        ][:MAX_RANKED_WORKS]
        texts = bigram_index.filter_true_matches(_load_texts(session, inspected), terms)
        total = total if exact else len(texts)
    row_keys = _rank_and_slice(texts, terms, offset, limit)
    page_keys = _keys_as_table(row_keys)
    rows = session.execute(
        sa.select(Submission.campaign_id, Submission.member_id, SubmittedWork)
        .join(Submission, Submission.id == SubmittedWork.submission_id)
        .join(
            page_keys,
            sa.and_(
                SubmittedWork.submission_id == page_keys.c.owner, SubmittedWork.number == page_keys.c.number
            ),
        )
    )
    works = {
        (work.submission_id, work.number): WorkSearchHit(
            campaign_id, member_id, work.number, to_work_row(work)
        )
        for campaign_id, member_id, work in (rows if row_keys else ())
    }
    return WorkSearchResults(
        tuple(works[key] for key in row_keys if key in works),
        total,
        more=total == MAX_RANKED_WORKS and not exact,
    )


def _find_candidates(session: Session, terms: SearchTerms) -> dict[str, int]:
    """Return, by submission, the bitmap of works that have all the query's bigrams."""
    grams = {gram for forms in terms for form in forms for gram in bigram_index.query_bigrams(form)}
    query = sa.select(WorkBigram.submission_id, WorkBigram.gram, WorkBigram.numbers).where(
        WorkBigram.gram.in_(grams)
    )
    bits: dict[str, dict[str, int]] = {}
    for submission_id, gram, packed in session.execute(query):
        bits.setdefault(submission_id, {})[gram] = bigram_index.unpack_bitmap(packed)
    bitmaps = {
        submission_id: bigram_index.find_candidate_bitmap(terms, by_gram)
        for submission_id, by_gram in bits.items()
    }
    return {submission_id: bitmap for submission_id, bitmap in bitmaps.items() if bitmap}


def _load_texts(session: Session, row_keys: Sequence[WorkRowKey]) -> Iterable[tuple[WorkRowKey, str]]:
    for batch in batched(row_keys, 1_000, strict=False):  # SQLite allows 32,766 bound parameters.
        batch_keys = _keys_as_table(batch)
        query = sa.select(SubmittedText.submission_id, SubmittedText.number, SubmittedText.text).join(
            batch_keys,
            sa.and_(
                SubmittedText.submission_id == batch_keys.c.owner, SubmittedText.number == batch_keys.c.number
            ),
        )
        for submission_id, number, text in session.execute(query):
            yield (submission_id, number), text


def _rank_and_slice(
    texts: Iterable[tuple[WorkRowKey, str]], terms: SearchTerms, offset: int, limit: int
) -> list[WorkRowKey]:
    in_order = sorted(
        texts, key=lambda match: (rank_search_match(match[1], terms), len(match[1]), match[1], match[0])
    )
    return [key for key, _ in in_order[offset : offset + limit]]


def _keys_as_table(row_keys: Sequence[WorkRowKey]) -> Any:
    """Return the row keys as a VALUES table, which both databases join by primary key."""
    columns = sa.values(sa.column("owner", sa.String), sa.column("number", sa.Integer), name="wanted")
    return columns.data(list(row_keys) or [("", 0)]).cte("wanted")
