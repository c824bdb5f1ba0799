"""Detect overlaps between members' submissions in a campaign, at the time a list is submitted.

A submission's match keys (`portal.works.matching.keys`) are stored packed, in one row per list. Only keys
that two members share get rows of their own: they are few, and claims need no others. Page load time
therefore does not grow with the registry, and submitting reads each other list once, as plain integers.

Indexing the 300,000 keys of 100,000 works would be the slowest part of submitting them. Their 64-bit hashes
are compared with other members' older submissions too, because rounds keep those.
"""

from collections.abc import Collection, Iterable
from itertools import batched
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.works.fields.validation import WorkColumns
from portal.works.matching.keys import pack_match_keys, unpack_match_keys
from portal.works.models import Submission, SubmittedKeys, WorkKey

_BATCH_SIZE: Final = 20_000
"""Keys per query. SQLite allows 32,766 parameters."""


def store_match_keys(session: Session, submission: Submission, works: WorkColumns) -> int:
    """Store a new submission's match keys, and return how many of them other members share.

    A lock per campaign serializes this, so that one of two concurrent submissions sees the other.
    """
    keys, numbers = pack_match_keys(works)
    db.acquire_advisory_lock(session, f"works:meeting:{submission.campaign_id}")
    own_keys = frozenset(unpack_match_keys(keys))
    shared: set[int] = set()
    rows: list[tuple[int, str, int]] = []
    for other_id, their_keys, their_numbers in session.execute(_select_other_keys(submission)):
        other_keys = unpack_match_keys(their_keys)
        if common := own_keys.intersection(other_keys):
            shared |= common
            new = common - _load_stored_keys(session, other_id, common)
            rows += (
                _build_key_rows(other_id, new, other_keys, unpack_match_keys(their_numbers, "i"))
                if new
                else ()
            )
    if shared:
        rows += _build_key_rows(
            submission.id, shared, unpack_match_keys(keys), unpack_match_keys(numbers, "i")
        )
        rows.sort()  # Insert in primary key order, for locality.
        columns = zip(*rows, strict=True)
        db.bulk_copy(
            session, WorkKey.__table__, dict(zip(("key", "submission_id", "number"), columns, strict=True))
        )
    session.add(SubmittedKeys(submission_id=submission.id, keys=keys, numbers=numbers))
    session.flush()
    return len(shared)


def find_numbers_by_key(session: Session, submission_id: str, hashes: Collection[str]) -> list[int]:
    """Return the sorted numbers of the submission's works that have one of these keys, shared or not.

    *hashes* are as stored in decisions: see `portal.works.submissions.service.key_hash`.
    """
    packed = session.get(SubmittedKeys, submission_id)
    if packed is None or not hashes:
        return []
    search_keys = {key for digest in hashes for key in unpack_match_keys(bytes.fromhex(digest)[:8])}
    keys, numbers = unpack_match_keys(packed.keys), unpack_match_keys(packed.numbers, "i")
    return sorted({number for key, number in zip(keys, numbers, strict=True) if key in search_keys})


def _select_other_keys(submission: Submission) -> sa.Select[str, bytes, bytes]:
    """Select the packed keys of all other members' submissions, streamed in small batches.

    Older submissions are included, because a letter being signed uses the lists from when its round opened.
    """
    return (
        sa.select(SubmittedKeys.submission_id, SubmittedKeys.keys, SubmittedKeys.numbers)
        .join(Submission, Submission.id == SubmittedKeys.submission_id)
        .where(Submission.campaign_id == submission.campaign_id, Submission.member_id != submission.member_id)
        .execution_options(yield_per=4)
    )


def _load_stored_keys(session: Session, submission_id: str, keys: Collection[int]) -> set[int]:
    """Return those of *keys* for which the submission already has `WorkKey` rows."""
    ordered = tuple(sorted(keys))
    return {
        row.key
        for batch in batched(ordered, _BATCH_SIZE, strict=False)
        for row in _stored_keys_query(session, submission_id, batch)
    }


@db.prepared_query
def _stored_keys_query(submission_id: str, keys: tuple[int, ...]) -> sa.Executable:
    return sa.select(WorkKey.key).where(WorkKey.submission_id == submission_id, WorkKey.key.in_(keys))


def _build_key_rows(
    submission_id: str, shared_keys: Iterable[int], keys: Iterable[int], numbers: Iterable[int]
) -> list[tuple[int, str, int]]:
    """Build `WorkKey` rows for the submission's works that have one of the given keys."""
    return [
        (key, submission_id, number) for key, number in zip(keys, numbers, strict=True) if key in shared_keys
    ]
