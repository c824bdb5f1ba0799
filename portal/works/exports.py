"""Works lists to take along: which files there are, what is in them, and who may have them.

A small one is written at once, a large one by the worker as an errand. The rows are a member's own draft,
or a submission of it, which staff may have too; no file has works of two members.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission
from portal.members import service as members
from portal.members.dto import original_language
from portal.tasks import service as tasks
from portal.tasks.service import File, Files, NextLink, Progress, Step, TaskResult, Unit, Work
from portal.works import models
from portal.works.fields.validation import WorkColumns
from portal.works.formats import spreadsheet, tdmrep
from portal.works.lists import service as lists
from portal.works.repository import columns_of, json_rows
from portal.works.submissions import service as submissions

EXPORT: Final = "works.export"


@dataclass(frozen=True)
class Format:
    """A kind of file: its name for people, what it is for, and how it is sent."""

    name: str
    use: LazyMessage
    ending: str
    mimetype: str


FORMATS: Final[Mapping[str, Format]] = {
    "xlsx": Format(
        "XLSX",
        msg("For Excel and other spreadsheets. You can change it there and upload it again."),
        ".xlsx",
        "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
    ),
    "csv": Format(
        "CSV",
        msg("For spreadsheets and other programs. You can change it there and upload it again."),
        ".csv",
        "text/csv",
    ),
    "json": Format(
        "JSON",
        msg("For your own programs, with all fields and a digest of the works."),
        ".json",
        "application/json",
    ),
    "tdmrep": Format(
        "TDMRep",
        msg(
            "For your web servers: it tells programs that text and data mining is reserved, and whom to ask."
        ),
        "-tdmrep.zip",
        "application/zip",
    ),
}


@dataclass(frozen=True)
class Offered:
    """What there is to take along: works, those with a reservation, and of these those with an address."""

    count: int
    reserved: int
    addressed: int

    @property
    def is_large(self) -> bool:
        """Whether a file of it is made by the worker."""
        return self.count > spreadsheet.SMALL_ROWS


@dataclass(frozen=True)
class Content:
    """What a file is written from: the works, and who lists them."""

    rows: WorkColumns
    holder: tdmrep.Holder


# --- what there is --------------------------------------------------------------------------------


def offered(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None
) -> Offered:
    """How many works the files would have. Raises `NotFound` for another's list."""
    here: dict[str, Any] = {"campaign_id": campaign_id, "member_id": member_id}
    table: type[models.Work | models.SubmittedWork]
    if submission_id is None:
        lists.require_own(session, act, Permission.works_read, campaign_id, member_id)
        found = lists.find_list(session, campaign_id, member_id)
        list_id = found.id if found else ""
        table, owner, count = models.Work, models.Work.list_id == list_id, lists.count_rows(session, list_id)
    else:
        counts = {one.id: one.count for one in submissions.history(session, act, **here)}
        if submission_id not in counts:
            raise NotFound
        table, owner = models.SubmittedWork, models.SubmittedWork.submission_id == submission_id
        count = counts[submission_id]
    # Canonical JSON says it in one way, and a text inside it has its quotation marks escaped.
    reserved = sa.type_coerce(table.details, sa.Text).contains('"reserved":true', autoescape=True)
    query = sa.select(sa.func.count(), sa.func.count(sa.func.nullif(table.url, ""))).where(owner, reserved)
    return Offered(count, *session.execute(query).one())


def content(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None, kind: str
) -> Content:
    """What a file of this kind is written from, read with the rights of *act*."""
    require_format(kind)
    here: dict[str, Any] = {"campaign_id": campaign_id, "member_id": member_id}
    if submission_id is None:
        rows = lists.all_rows(session, act, **here)
    else:
        rows = submissions.submitted_rows(session, act, **here, submission_id=submission_id)
    member = members.members(session, [member_id])[member_id]
    name = member.names[original_language(member.names, member.country)]
    return Content(rows, tdmrep.Holder(name, member.contact_email))


def require_format(kind: str) -> None:
    """Raise `NotFound` for a kind of file there is not."""
    if kind not in FORMATS:
        raise NotFound


# --- writing --------------------------------------------------------------------------------------


def written(given: Content, kind: str, language: str, told: spreadsheet.Told = spreadsheet.silent) -> bytes:
    """A file of this kind (a key of `FORMATS`). Raises `Conflict` where nothing would be in it."""
    if kind == "json":
        return write_json(given.rows)
    if kind == "tdmrep":
        return _write_reservations(given, language)
    write = spreadsheet.write_xlsx if kind == "xlsx" else spreadsheet.write_csv
    return write(given.rows, language, told)


def write_json(rows: WorkColumns) -> bytes:
    """The works as JSON, UTF-8: ``{"format": "rensho/works/1", "count": …, "digest": …, "rows": […]}``.

    Each row is `WorkRow.as_json`. The digest is ``sha256:`` and the SHA-256 of the RFC 8785 form of an
    object with nothing but this ``format`` and these ``rows``; for a submission it is the one that its page,
    the sign-off and the log name. That of a draft is another as long as works do not say where they may be
    listed: submitting spells it out.
    """
    head = f'{{"format":"{submissions.FORMAT}","count":{len(rows)},"digest":"{submissions.rows_digest(rows)}"'
    lines = ",\n".join(json_rows(columns_of(rows)))
    return f'{head},"rows":[\n{lines}\n]}}\n'.encode()


def _write_reservations(given: Content, language: str) -> bytes:
    fields = given.rows.fields
    addresses = [url for url, is_so in zip(fields["url"], fields["reserved"], strict=True) if is_so and url]
    if not tdmrep.sites(addresses):
        raise Conflict(
            msg("No work of this list has both a web address and a reservation of text and data mining.")
        )
    return tdmrep.archive(addresses, given.holder, language)


def file_name(submission_id: str | None, kind: str) -> str:
    """The file's name: nothing in it was typed by anybody."""
    of = "" if submission_id is None else f"-{submission_id[-6:]}"
    return f"works{of}{FORMATS[kind].ending}"


# --- by the worker --------------------------------------------------------------------------------


def ask_export(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str | None, kind: str
) -> str:
    """Have the member's draft, or a submission of it, written as a file of this kind; the errand's id."""
    require_format(kind)
    here: dict[str, Any] = {
        "campaign_id": campaign_id,
        "member_id": member_id,
        "submission_id": submission_id,
    }
    offered(session, act, **here)  # raises where it is not theirs to have
    back = f"/campaigns/{campaign_id}/works"
    if submission_id is not None:
        back += f"/members/{member_id}?submission={submission_id}"
    return tasks.ask(
        session,
        act,
        kind=EXPORT,
        key=f"{EXPORT}:{submission_id or f'{campaign_id}:{member_id}'}:{kind}:{act.language}",
        title=msg("Works list as a file (%(kind)s)", kind=FORMATS[kind].name),
        steps=(Step(msg("Fetch the works"), 1), Step(msg("Write the file"), 3, Unit.rows)),
        payload={**here, "kind": kind},
        onward=NextLink(back, msg("Back to the works")),
    )


def exporter(files: Files) -> Work:
    """Writes the file as whoever asked may have it at that time."""

    def export(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        given = db.read(content, act, **payload)
        progress.step(1)
        kind, count = payload["kind"], len(given.rows)
        data = written(given, kind, act.language, progress)
        progress(count, count)
        name = file_name(payload["submission_id"], kind)
        file = File(files.put(data), name, FORMATS[kind].mimetype, len(data))
        said = msg_plural("The file has %(n)s work.", "The file has %(n)s works.", count)
        return TaskResult(lambda _session, _act: said, file)

    return export
