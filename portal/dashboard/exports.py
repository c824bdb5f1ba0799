"""The tables of a campaign, as CSV files for spreadsheets: the board at once, all of them by the worker."""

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
    """These lines of the board's table: how far each member is, and the last contact with it."""
    rows: list[list[str | int]] = []
    for line in lines:
        one = heard[line.member_id]
        names = [line.names.get(code, "") for code in ("en", "ja")]
        reminded = one.reminders[-1].at if one.reminders else None
        rows.append(
            [
                *names,
                line.category,
                line.progress.value,
                line.works,
                _time(line.read_at),
                _time(line.answered_at),
                _time(one.at),
                one.code,
                " ".join(one.lost),
                len(one.reminders),
                _time(reminded),
            ]
        )
    return works_tables.csv_file([BOARD, *rows])


def _time(at: datetime | None) -> str:
    return at.isoformat(timespec="seconds") if at else ""


def exhibits_csv(found: Iterable[evidence.ExhibitView]) -> bytes:
    """The campaign's exhibits, without their files."""
    lines: list[list[str | int]] = [
        [
            one.number,
            one.title.get("en", ""),
            one.title.get("ja", ""),
            one.captured_at.isoformat(timespec="seconds"),
            one.url or "",
            one.product or "",
            one.prompt or "",
            one.file_name,
            one.size,
            one.sha256,
        ]
        for one in found
    ]
    return works_tables.csv_file([EXHIBITS, *lines])


# --- all of them ----------------------------------------------------------------------------------


def ask(session: Session, act: Actor, *, campaign_id: str) -> str:
    """Have all tables of a campaign written into one ZIP file, for staff; the errand's id."""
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
    """Writes them with the rights of whoever asked; a works list is read when its turn comes."""

    def make(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        paths = db.read(_collect, act, campaign_id=payload["campaign_id"])
        progress.step(1)
        data = archive.zipped(paths, act.at, progress)
        progress(len(paths), len(paths))
        file = File(files.put(data), "campaign-tables.zip", "application/zip", len(data))
        said = msg_plural("The bundle has %(n)s file.", "The bundle has %(n)s files.", len(paths))
        return TaskResult(lambda _session, _act: said, file)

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
