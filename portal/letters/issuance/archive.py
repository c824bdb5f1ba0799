"""Archival copies of sealed letters: made a day after sealing, and again before a time stamp ends."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.jobs import queue
from portal.letters.installation import Installation
from portal.letters.models import ArchivalCopy, Edition, Issue
from portal.letters.record.schema import commitment
from portal.letters.seal.long_term import Archival, archival_copy
from portal.letters.seal.timestamps import NoTimestamp, those_that_answer
from portal.letters.service import archived_subject, latest_copies
from portal.letters.verification.steps import ARCHIVED

ARCHIVE: Final = "letters.archive"
"""The kind of job that makes the copies of an issue."""
AFTER: Final = timedelta(days=1)
"""By then whoever revokes certificates has said something newer than the seal."""
BEFORE: Final = timedelta(days=90)
"""How long before the end of a copy's last time stamp the next copy is made."""


@dataclass(frozen=True)
class _Begun:
    """What a copy is made from: an edition's original, and the file that the copy begins with."""

    edition: str
    original: str
    size: int
    projection_digest: str
    schedule_digest: str
    latest: str


def plan(session: Session, *, issue_id: str, number: int, at: datetime) -> None:
    """Have the *number*-th copies (from 1) of an issue made at *at*."""
    queue.add(
        session, ARCHIVE, f"{ARCHIVE}:{issue_id}:{number}", {"issue_id": issue_id, "number": number}, at
    )


def archive(act: Actor, *, issue_id: str, number: int, house: Installation) -> None:
    """Make and register the *number*-th copy of each edition; nothing if that is done.

    Runs outside any transaction until the last step, like sealing. Nothing either where no time-stamp
    authority is set (any more). Raises `NoTimestamp` and `portal.letters.seal.long_term.NotValid`: tried again.
    """
    wanted = db.read(_wanted, act, issue_id=issue_id, number=number)
    if not wanted or not house.settings.tsa_urls:
        return
    authority = next(those_that_answer(house.settings.tsa_urls), None)
    if authority is None:
        raise NoTimestamp("no time-stamp authority answers")
    copies: list[tuple[_Begun, Archival, str]] = []
    for one in wanted:
        made = archival_copy(house.files.get(one.latest), authority=authority)
        copies.append((one, made, house.files.put(made.data)))
    db.run(_register, act, issue_id=issue_id, number=number, copies=copies)


def _wanted(session: Session, _act: Actor, *, issue_id: str, number: int) -> list[_Begun]:
    """What the copies of this number are made from; nothing if they are there."""
    latest = latest_copies(session, issue_id)
    if any(copy.number >= number for copy in latest.values()):
        return []
    rows = session.scalars(sa.select(Edition).where(Edition.issue_id == issue_id).order_by(Edition.edition))
    return [
        _Begun(
            row.edition,
            row.file_digest,
            row.size,
            row.projection_digest,
            row.schedule_digest,
            latest[row.edition].file_digest if row.edition in latest else row.file_digest,
        )
        for row in rows
    ]


def _register(
    session: Session, act: Actor, *, issue_id: str, number: int, copies: list[tuple[_Begun, Archival, str]]
) -> None:
    issue = db.lock(session, Issue, issue_id)
    if not _wanted(session, act, issue_id=issue_id, number=number):
        return  # another worker was first; the files stored here are orphans and say nothing
    told: dict[str, Mapping[str, Any]] = {}
    for one, made, digest in copies:
        session.add(
            ArchivalCopy(
                issue_id=issue_id,
                edition=one.edition,
                number=number,
                file_digest=digest,
                size=len(made.data),
                stamped_at=made.stamped_at,
                revocation=made.revocation,
                registered_at=act.at,
            )
        )
        told[one.edition] = {
            "file": digest,
            "original": one.original,
            "size": one.size,
            "projection": one.projection_digest,
            "schedule": one.schedule_digest,
        }
    payload = {
        "reference": issue.reference,
        "rehearsal": issue.record["rehearsal"],
        "revision": issue.record["revision"]["digest"],
        "commitment": commitment(issue.record),
        "editions": told,
    }
    log.append(session, act, ARCHIVED, archived_subject(issue_id, number), payload)
    ends = min(made.stamp_ends for _, made, _ in copies)
    plan(session, issue_id=issue.id, number=number + 1, at=max(ends - BEFORE, act.at + AFTER))
