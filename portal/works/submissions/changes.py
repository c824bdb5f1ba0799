"""What has changed since a list was last submitted: for its member before the next time, for staff after it.

Two short lists are compared at once. For long ones that takes seconds, so the worker writes a file.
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
    """What is else than in submission ``since``; ``listed`` is None where that takes too long for a page."""

    since: int
    listed: tuple[Difference, ...] | None

    @property
    def added(self) -> int:
        """How many works are new."""
        return sum(one.before is None for one in self.listed or ())

    @property
    def gone(self) -> int:
        """How many works are not there any more."""
        return sum(one.after is None for one in self.listed or ())

    @property
    def changed(self) -> int:
        """How many works say something else."""
        return len(self.listed or ()) - self.added - self.gone


def changes(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None = None
) -> Changes | None:
    """What is else in a submission (None: in the member's own draft) than in the one before, if one was."""
    here = {"campaign_id": campaign_id, "member_id": member_id}
    earlier, count = _earlier(session, act, **here, submission_id=submission_id)
    if earlier is None:
        return None
    if max(earlier.count, count) > SMALL_ROWS:
        return Changes(earlier.number, None)
    return Changes(earlier.number, differences(*_both(session, earlier, submission_id)))


def _earlier(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None
) -> tuple[Submission | None, int]:
    """The submission to compare with, and how many works are compared with it."""
    here = {"campaign_id": campaign_id, "member_id": member_id}
    query = sa.select(Submission).filter_by(**here).order_by(Submission.number.desc()).limit(1)
    if submission_id is None:
        lists.require_own(session, act, Permission.works_read, campaign_id, member_id)
        row = lists.find_list(session, campaign_id, member_id)
        return session.scalars(query).first(), lists.count_rows(session, row.id) if row else 0
    now = submissions.readable(session, act, **here, submission_id=submission_id)
    return session.scalars(query.where(Submission.number < now.number)).first(), now.count


def _both(
    session: Session, earlier: Submission, submission_id: str | None
) -> tuple[WorkColumns, WorkColumns]:
    """The two lists, consents spelled out."""
    before = submissions.submission_rows(session, earlier.id)
    if submission_id is not None:
        return before, submissions.submission_rows(session, submission_id)
    row = lists.find_list(session, earlier.campaign_id, earlier.member_id)
    if row is None:
        return before, WorkColumns.of(())
    return before, with_consent(lists.draft(session, row.id)[1], row.consent)


# --- as a file ------------------------------------------------------------------------------------

_WORDS: Final = {"added": msg("New"), "changed": msg("Changed"), "gone": msg("Taken out")}


def written(listed: Sequence[Difference], language: str) -> bytes:
    """The changes as CSV: a line for each changed field, and for each work that came or went."""
    heads = (msg("What happened"), msg("Title of the work"), msg("Column"), msg("Before"), msg("Now"))
    return csv_file([[one.render(language) for one in heads], *_lines(listed, language)])


def _lines(listed: Sequence[Difference], language: str) -> Iterator[Sequence[str]]:
    for one in listed:
        if one.before is None or one.after is None:
            row, word = (one.after, "added") if one.before is None else (one.before, "gone")
            yield _WORDS[word].render(language), row.title if row else "", "", "", ""
            continue
        before, after = cells_of(one.before), cells_of(one.after)
        for name in one.fields:
            heading, column = HEADINGS[Column(name)][1 if language == "ja" else 0], Column(name)
            yield _WORDS["changed"].render(language), one.after.title, heading, before[column], after[column]


def ask(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None = None
) -> str:
    """Have the worker compare two long lists; the errand's id."""
    here: dict[str, Any] = {
        "campaign_id": campaign_id,
        "member_id": member_id,
        "submission_id": submission_id,
    }
    earlier, _count = _earlier(session, act, **here)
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
        payload=here,
        onward=NextLink(onward, msg("Back to the works")),
    )


def writer(files: Files) -> Work:
    """Writes the file of changes as whoever asked may have it at that time."""

    def write(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        before, after = db.read(_compared, act, **payload)
        progress.step(1)
        listed = differences(before, after)
        progress(len(after), len(after))
        data = written(listed, act.language)
        said = _how_many(len(listed))
        return TaskResult(
            lambda _session, _act: said, File(files.put(data), "changes.csv", "text/csv", len(data))
        )

    return write


def _compared(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None
) -> tuple[WorkColumns, WorkColumns]:
    here = {"campaign_id": campaign_id, "member_id": member_id}
    earlier, _count = _earlier(session, act, **here, submission_id=submission_id)
    if earlier is None:
        raise NotFound
    return _both(session, earlier, submission_id)


def _how_many(count: int) -> LazyMessage:
    return msg_plural("%(n)s work has changed.", "%(n)s works have changed.", count)
