"""Export a campaign's tables as CSV: the board directly, or all tables as a ZIP in a background task."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from functools import partial
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import msg, msg_plural
from portal.core.permissions import Permission
from portal.dashboard import progress
from portal.dashboard.last_contact import Contact, contacts
from portal.dashboard.progress import MemberLine
from portal.evidence import service as evidence
from portal.letters.bundles import archive
from portal.members import service as members
from portal.tasks import service as tasks
from portal.tasks.service import File, Files, NextLink, Progress, Step, TaskResult, Unit, Work
from portal.works import service as works
from portal.works.formats import spreadsheet as works_tables

TABLES: Final = "desk.tables"
BOARD: Final = (
    "name_en",
    "name_ja",
    "category",
    "progress",
    "works",
    "read_at",
    "answered_at",
    "last_contact_at",
    "last_contact",
    "mail_came_back",
    "reminders",
    "reminded_at",
)
EXHIBITS: Final = (
    "number",
    "title_en",
    "title_ja",
    "captured_at",
    "url",
    "product",
    "prompt",
    "file_name",
    "size",
    "sha256",
)


def board_csv(lines: Iterable[MemberLine], heard: Mapping[str, Contact]) -> bytes:
    """Return the board's *lines* as CSV, with each member's progress and last contact."""
    rows: list[list[str | int]] = []
    for line in lines:
        contact = heard[line.member_id]
        names = [line.names.get(code, "") for code in ("en", "ja")]
        reminded = contact.reminders[-1].at if contact.reminders else None
        rows.append(
            [
                *names,
                line.category,
                line.progress.value,
                line.works,
                _time(line.read_at),
                _time(line.answered_at),
                _time(contact.at),
                contact.code,
                " ".join(contact.lost),
                len(contact.reminders),
                _time(reminded),
            ]
        )
    return works_tables.csv_file([BOARD, *rows])


def _time(at: datetime | None) -> str:
    return at.isoformat(timespec="seconds") if at else ""


def exhibits_csv(found: Iterable[evidence.ExhibitView]) -> bytes:
    """Return the exhibits' details as CSV, without their files."""
    lines: list[list[str | int]] = [
        [
            exhibit.number,
            exhibit.title.get("en", ""),
            exhibit.title.get("ja", ""),
            exhibit.captured_at.isoformat(timespec="seconds"),
            exhibit.url or "",
            exhibit.product or "",
            exhibit.prompt or "",
            exhibit.file_name,
            exhibit.size,
            exhibit.sha256,
        ]
        for exhibit in found
    ]
    return works_tables.csv_file([EXHIBITS, *lines])


# --- ZIP export ---


def ask(session: Session, act: Actor, *, campaign_id: str) -> str:
    """Enqueue a background task that exports all of a campaign's tables as a ZIP. Return the task's id."""
    require_permission(act, Permission.board_read)
    board = progress.board(session, act, campaign_id)
    title = board.campaign.title
    name = title.get(act.language) or next((text for text in title.values() if text), "")
    return tasks.ask(
        session,
        act,
        kind=TABLES,
        key=f"{TABLES}:{campaign_id}:{act.language}",
        title=msg("All tables of “%(name)s” (.zip)", name=name),
        steps=(Step(msg("Collect the tables"), 1), Step(msg("Write the files"), 6, Unit.files)),
        payload={"campaign_id": campaign_id},
        onward=NextLink(f"/campaigns/{campaign_id}/board", msg("Back to the board")),
    )


def tabler(files: Files) -> Work:
    """Return the export task's handler. It uses the requester's rights and loads one works list at a time."""

    def make(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        paths = db.read(_collect, act, campaign_id=payload["campaign_id"])
        progress.step(1)
        data = archive.zipped(paths, act.at, progress)
        progress(len(paths), len(paths))
        file = File(files.put(data), "campaign-tables.zip", "application/zip", len(data))
        summary = msg_plural("The bundle has %(n)s file.", "The bundle has %(n)s files.", len(paths))
        return TaskResult(lambda _session, _act: summary, file)

    return make


def _collect(session: Session, act: Actor, *, campaign_id: str) -> dict[str, Callable[[], bytes]]:
    board = progress.board(session, act, campaign_id)
    paths: dict[str, Callable[[], bytes]] = {
        "members.csv": partial(board_csv, board.lines, contacts(session, act, board)),
        "exhibits.csv": partial(exhibits_csv, evidence.list_exhibits(session, act, campaign_id=campaign_id)),
    }
    submissions = works.submissions(session, campaign_id)
    names = members.member_names(session, list(submissions))
    for number, (member_id, submission) in enumerate(sorted(submissions.items()), start=1):
        name = archive.safe_name(f"{number:03d}-{names.get(member_id, {}).get('en', '')}")
        paths[f"works/{name}.csv"] = partial(
            _works, act, campaign_id=campaign_id, member_id=member_id, submission_id=submission.id
        )
    return paths


def _works(act: Actor, *, campaign_id: str, member_id: str, submission_id: str) -> bytes:
    rows = db.read(
        works.submitted_rows, act, campaign_id=campaign_id, member_id=member_id, submission_id=submission_id
    )
    return works_tables.write_csv(rows, act.language)
