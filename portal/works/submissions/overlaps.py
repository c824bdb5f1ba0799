"""Which works of a campaign's submissions meet those of other members: found when a list is submitted.

The keys of a submission (`portal.works.matching.keys`) are kept packed, one row for a whole list. Only those that
submissions of two members have are rows of a table: they are few, and all that claims ask for. So the time
of a page does not grow with the registry, and a submission reads each other list once, as bare numbers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.works.fields.validation import WorkColumns
from portal.works.matching.keys import packed_keys, unpacked_keys
from portal.works.models import Submission, SubmittedKeys, WorkKey


def keep_keys(session: Session, submission: Submission, works: WorkColumns) -> int:
    """Keep what the works of a new submission can be met by; how many of its keys others have too.

    One after the other in a campaign: of two lists submitted at the same moment, one has to see the other.
    """
    keys, numbers = packed_keys(works)
    db.in_turn(session, f"works:meeting:{submission.campaign_id}")
    mine = frozenset(unpacked_keys(keys))
    known = _known(session, submission, mine)
    met: set[int] = set()
    rows: list[tuple[int, str, int]] = []
    for owner, their_keys, their_numbers in session.execute(_others(submission)):
        theirs = unpacked_keys(their_keys)
        if common := mine.intersection(theirs):
            met |= common
            new = {key for key in common if (owner, key) not in known}
            rows += _places(owner, new, theirs, unpacked_keys(their_numbers, "i")) if new else ()
    if met:
        rows += _places(submission.id, met, unpacked_keys(keys), unpacked_keys(numbers, "i"))
        rows.sort()  # as the table's key is: rows that stand together are written together
        columns = zip(*rows, strict=True)
        db.bulk_copy(
            session, WorkKey.__table__, dict(zip(("key", "submission_id", "number"), columns, strict=True))
        )
    session.add(SubmittedKeys(submission_id=submission.id, keys=keys, numbers=numbers))
    session.flush()
    return len(met)


def known_to(session: Session, submission_id: str | None, hashes: Collection[str]) -> frozenset[str]:
    """Those of *hashes* (as for `numbers_of`) that some work of the submission has."""
    kept = session.get(SubmittedKeys, submission_id) if submission_id else None
    if kept is None:
        return frozenset()
    there = frozenset(unpacked_keys(kept.keys))
    return frozenset(one for one in hashes if unpacked_keys(bytes.fromhex(one)[:8])[0] in there)


def numbers_of(session: Session, submission_id: str, hashes: Collection[str]) -> list[int]:
    """The works of a submission that have one of these keys, whoever else has it; by number.

    Keys are given as decisions name them: `portal.works.submissions.service.key_hash`.
    """
    kept = session.get(SubmittedKeys, submission_id)
    if kept is None or not hashes:
        return []
    wanted = {key for one in hashes for key in unpacked_keys(bytes.fromhex(one)[:8])}
    keys, numbers = unpacked_keys(kept.keys), unpacked_keys(kept.numbers, "i")
    return sorted({number for key, number in zip(keys, numbers, strict=True) if key in wanted})


def _others(submission: Submission) -> sa.Select[str, bytes, bytes]:
    """The packed keys of every submission of other members, a few at a time.

    Older ones too: a letter that is being signed keeps to the lists as they were when it was opened.
    """
    return (
        sa.select(SubmittedKeys.submission_id, SubmittedKeys.keys, SubmittedKeys.numbers)
        .join(Submission, Submission.id == SubmittedKeys.submission_id)
        .where(Submission.campaign_id == submission.campaign_id, Submission.member_id != submission.member_id)
        .execution_options(yield_per=4)
    )


def _known(session: Session, submission: Submission, mine: frozenset[int]) -> set[tuple[str, int]]:
    """Which of these keys stand in the table already, and for which submissions."""
    there = (
        sa.select(WorkKey.submission_id, WorkKey.key)
        .join(Submission, Submission.id == WorkKey.submission_id)
        .where(Submission.campaign_id == submission.campaign_id)
        .execution_options(yield_per=10_000)
    )
    return {(owner, key) for owner, key in session.execute(there) if key in mine}


def _places(
    owner: str, wanted: Iterable[int], keys: Iterable[int], numbers: Iterable[int]
) -> list[tuple[int, str, int]]:
    """The rows of the table for the works of a submission that have one of the keys."""
    return [(key, owner, number) for key, number in zip(keys, numbers, strict=True) if key in wanted]
