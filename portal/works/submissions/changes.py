"""Diff a draft or a submission against the previous submission.

Members use this before they resubmit, and staff afterwards. Short lists are compared during the request. Long
ones take seconds, so a background task writes their changes to a file.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission
from portal.tasks import service as tasks
from portal.tasks.service import File, Files, NextLink, Progress, Step, TaskResult, Unit, Work
from portal.works.fields.columns import HEADINGS, Column
from portal.works.fields.validation import WorkColumns, with_consent
from portal.works.formats.spreadsheet import SMALL_ROWS, cells_of, csv_file
from portal.works.lists import service as lists
from portal.works.matching.diff import Difference, differences
from portal.works.models import Submission
from portal.works.submissions import service as submissions

CHANGES: Final = "works.changes"


@dataclass(frozen=True)
class Changes:
    """The changes since submission ``since``. ``listed`` is None if the lists need a background task."""

    since: int
    listed: tuple[Difference, ...] | None

    @property
    def added(self) -> int:
        """The number of added works."""
        return sum(change.before is None for change in self.listed or ())

    @property
    def gone(self) -> int:
        """The number of removed works."""
        return sum(change.after is None for change in self.listed or ())

    @property
    def changed(self) -> int:
        """The number of changed works."""
        return len(self.listed or ()) - self.added - self.gone


def changes(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None = None
) -> Changes | None:
    """Compare a submission (or the member's own draft) with the previous one. Return None if none."""
    scope = {"campaign_id": campaign_id, "member_id": member_id}
    earlier, count = _earlier(session, act, **scope, submission_id=submission_id)
    if earlier is None:
        return None
    if max(earlier.count, count) > SMALL_ROWS:
        return Changes(earlier.number, None)
    return Changes(earlier.number, differences(*_both(session, earlier, submission_id)))


def _earlier(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None
) -> tuple[Submission | None, int]:
    """Return the previous submission, and the size of the list to compare with it."""
    scope = {"campaign_id": campaign_id, "member_id": member_id}
    query = sa.select(Submission).filter_by(**scope).order_by(Submission.number.desc()).limit(1)
    if submission_id is None:
        lists.require_own(session, act, Permission.works_read, campaign_id, member_id)
        row = lists.find_list(session, campaign_id, member_id)
        return session.scalars(query).first(), lists.count_rows(session, row.id) if row else 0
    current = submissions.readable(session, act, **scope, submission_id=submission_id)
    return session.scalars(query.where(Submission.number < current.number)).first(), current.count


def _both(
    session: Session, earlier: Submission, submission_id: str | None
) -> tuple[WorkColumns, WorkColumns]:
    """Load both lists, with explicit consents."""
    before = submissions.submission_rows(session, earlier.id)
    if submission_id is not None:
        return before, submissions.submission_rows(session, submission_id)
    row = lists.find_list(session, earlier.campaign_id, earlier.member_id)
    if row is None:
        return before, WorkColumns.of(())
    return before, with_consent(lists.draft(session, row.id)[1], row.consent)


# --- CSV export ---

_WORDS: Final = {"added": msg("New"), "changed": msg("Changed"), "gone": msg("Taken out")}


def written(listed: Sequence[Difference], language: str) -> bytes:
    """Write the changes as CSV, with a line for each changed field and each added or removed work."""
    headers = (msg("What happened"), msg("Title of the work"), msg("Column"), msg("Before"), msg("Now"))
    return csv_file([[header.render(language) for header in headers], *_lines(listed, language)])


def _lines(listed: Sequence[Difference], language: str) -> Iterator[Sequence[str]]:
    for change in listed:
        if change.before is None or change.after is None:
            row, word = (change.after, "added") if change.before is None else (change.before, "gone")
            yield _WORDS[word].render(language), row.title if row else "", "", "", ""
            continue
        before, after = cells_of(change.before), cells_of(change.after)
        for name in change.fields:
            heading, column = HEADINGS[Column(name)][1 if language == "ja" else 0], Column(name)
            yield (
                _WORDS["changed"].render(language),
                change.after.title,
                heading,
                before[column],
                after[column],
            )


def ask(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None = None
) -> str:
    """Enqueue a comparison of two long lists, and return the task ID."""
    scope: dict[str, Any] = {
        "campaign_id": campaign_id,
        "member_id": member_id,
        "submission_id": submission_id,
    }
    earlier, _count = _earlier(session, act, **scope)
    if earlier is None:
        raise NotFound
    version = lists.works_list(session, act, campaign_id=campaign_id, member_id=member_id).version
    onward = f"/campaigns/{campaign_id}/works" + (f"/members/{member_id}" if submission_id else "")
    return tasks.ask(
        session,
        act,
        kind=CHANGES,
        key=f"{CHANGES}:{submission_id or f'{campaign_id}:{member_id}:{version}'}:{act.language}",
        title=msg("What changed since submission %(number)s", number=earlier.number),
        steps=(Step(msg("Fetch the works"), 1), Step(msg("Compare them"), 3, Unit.rows)),
        payload=scope,
        onward=NextLink(onward, msg("Back to the works")),
    )


def writer(files: Files) -> Work:
    """Return the task handler that writes the changes. It checks the user's access again when it runs."""

    def write(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        before, after = db.read(_compared, act, **payload)
        progress.step(1)
        listed = differences(before, after)
        progress(len(after), len(after))
        data = written(listed, act.language)
        message = _how_many(len(listed))
        return TaskResult(
            lambda _session, _act: message, File(files.put(data), "changes.csv", "text/csv", len(data))
        )

    return write


def _compared(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None
) -> tuple[WorkColumns, WorkColumns]:
    scope = {"campaign_id": campaign_id, "member_id": member_id}
    earlier, _count = _earlier(session, act, **scope, submission_id=submission_id)
    if earlier is None:
        raise NotFound
    return _both(session, earlier, submission_id)


def _how_many(count: int) -> LazyMessage:
    return msg_plural("%(n)s work has changed.", "%(n)s works have changed.", count)
