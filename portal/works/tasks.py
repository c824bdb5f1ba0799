"""Background tasks that import, deduplicate and submit long works lists.

Export tasks are in `portal.works.exports`. A request is checked when its task is enqueued, and again by the
service function that makes the change.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import PortalError
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.tasks import service as tasks
from portal.tasks.service import File, Files, NextLink, Progress, Step, TaskResult, Unit, Work
from portal.works.dto import SubmissionView
from portal.works.formats import error_report, spreadsheet
from portal.works.formats.spreadsheet import Wanted
from portal.works.lists import duplicates, uploads
from portal.works.lists import service as lists
from portal.works.submissions import service as submissions

READ: Final = "works.read"
CONFIRM: Final = "works.confirm"
LOOK: Final = "works.look"
REMARKS: Final = "works.remarks"
SUBMIT: Final = "works.submit"

_READING: Final = (
    Step(msg("Read the file"), 3),
    Step(msg("Check every row"), 8, Unit.rows),
    Step(msg("Compare them with your list and each other"), 3, Unit.rows),
    Step(msg("Keep the rows for the preview"), 5, Unit.rows),
)


# --- Reading a file ---


def ask_read(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    file_name: str,
    given: str,
    wanted: Wanted | None = None,
) -> str:
    """Enqueue reading the temporary file with digest *given*, and return the task ID.

    *wanted* holds the import options. The finished task links to the preview.
    """
    require_permission(act, Permission.works_upload, member_id=member_id)
    campaigns.require_joined(session, campaign_id, member_id)
    options = (wanted or Wanted()).as_json()
    return tasks.ask(
        session,
        act,
        kind=READ,
        key=f"{READ}:{campaign_id}:{member_id}:{given}:{digest_of(options)}",
        title=msg("Read “%(name)s”", name=file_name),
        steps=_READING,
        payload={
            "campaign_id": campaign_id,
            "member_id": member_id,
            "file_name": file_name,
            "file": given,
            "wanted": options,
        },
        onward=NextLink(f"/campaigns/{campaign_id}/works/preview", msg("Look at the preview")),
        given=given,
    )


def reader(files: Files) -> Work:
    """Return the task handler that parses a file, stages its rows in batches and saves the preview."""

    def read(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        # Use a new ID for each attempt: a worker presumed dead may still be staging rows. Leftovers are
        # cleaned up later.
        upload_id = new_id()
        scope = {"campaign_id": payload["campaign_id"], "member_id": payload["member_id"]}
        data = files.get(payload["file"])
        saved_columns = db.read(uploads.remembered, act, member_id=scope["member_id"])
        try:
            options = spreadsheet.wanted_from(payload["wanted"], saved_columns)
            result, compared = _read(act, scope, data, options, upload_id, progress)
        except (PortalError, tasks.Stopped):
            db.run(uploads.unstage, act, upload_id=upload_id)
            raise

        def last(session: Session, act: Actor) -> LazyMessage:
            upload = uploads.keep_upload(
                session,
                act,
                **scope,
                file_name=payload["file_name"],
                data=data,
                result=result,
                compared=compared,
                staged=upload_id,
            )
            return _what_was_read(upload.rows, upload.left_out)

        return TaskResult(last)

    return read


def _read(
    act: Actor, scope: Mapping[str, str], data: bytes, wanted: Wanted, upload_id: str, progress: Progress
) -> tuple[spreadsheet.ReadResult, uploads.Compared]:
    def checked(done: int, total: int) -> None:
        if done == 0:
            progress.step(1)
        progress(done, total)

    progress.step(0)
    try:
        result = spreadsheet.read(data, checked, wanted)
    except spreadsheet.ReadError as error:
        raise _with_place(error) from error
    progress.step(2)
    compared = db.read(uploads.compare, act, **scope, result=result, told=progress)
    progress.step(3)
    count = len(result.rows)
    for first in range(0, count, uploads.BATCH):
        progress(first, count)
        db.run(
            uploads.stage,
            act,
            upload_id=upload_id,
            pairs=compared.pairs,
            first=first,
            last=min(first + uploads.BATCH, count),
        )
    progress(count, count)
    return result, compared


def _with_place(error: spreadsheet.ReadError) -> PortalError:
    """Add the line number to the error's message, as a task has no form to display it in."""
    if not error.line:
        return error
    message = msg("%(what)s (line %(line)s)", what=error.sentence, line=error.line)
    return spreadsheet.ReadError(message, line=error.line, column=error.column)


def _what_was_read(rows: int, left_out: int) -> LazyMessage:
    read = msg_plural(
        "%(n)s work was read. Look at the preview, and confirm it.",
        "%(n)s works were read. Look at the preview, and confirm it.",
        rows,
    )
    if not left_out:
        return read
    left = msg_plural("%(n)s row is not understood.", "%(n)s rows are not understood.", left_out)
    return msg("%(first)s %(second)s", first=read, second=left)


# --- Error report ---


def ask_remarks(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> str:
    """Enqueue writing the pending upload with an extra column of errors, and return the task ID."""
    upload = uploads.preview(session, act, campaign_id=campaign_id, member_id=member_id, most=0).upload
    return tasks.ask(
        session,
        act,
        kind=REMARKS,
        key=f"{REMARKS}:{upload.id}:{act.language}",
        title=msg("“%(name)s” with a column that says what is wrong", name=upload.file_name),
        steps=(Step(msg("Write the file")),),
        payload={"campaign_id": campaign_id, "member_id": member_id},
        onward=NextLink(f"/campaigns/{campaign_id}/works/preview", msg("Look at the preview")),
    )


def remarker(files: Files) -> Work:
    """Return the task handler that writes the error report for the currently pending upload."""

    def remark(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        preview = db.read(uploads.preview, act, **payload)
        _upload, data = db.read(uploads.file_of, act, **payload)
        if data is None:
            data = files.get(preview.upload.file_digest)
        report = error_report.write(data, preview.how, preview.mapping.row, preview.problems, act.language)
        file = File(
            files.put(report.data), report.named(preview.upload.file_name), report.mimetype, len(report.data)
        )
        message = msg_plural(
            "The file has %(n)s remark.", "The file has %(n)s remarks.", preview.problem_count
        )
        return TaskResult(lambda _session, _act: message, file)

    return remark


# --- Confirming an upload ---


def ask_confirm(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, shown: str, add: bool
) -> str | None:
    """Enqueue confirming a large upload and return the task ID. For a small one, just return None.

    *shown* and *add* are as in `uploads.confirm_upload`, which repeats the checks.
    """
    require_permission(act, Permission.works_upload, member_id=member_id)
    upload = uploads.preview(session, act, campaign_id=campaign_id, member_id=member_id).upload
    if upload.rows <= spreadsheet.SMALL_ROWS:
        return None
    return tasks.ask(
        session,
        act,
        kind=CONFIRM,
        key=f"{CONFIRM}:{campaign_id}:{member_id}:{shown}:{add}",
        title=msg("Put the works of “%(name)s” into your list", name=upload.file_name),
        steps=(Step(msg("Put the works into your list")),),
        payload={"campaign_id": campaign_id, "member_id": member_id, "shown": shown, "add": add},
        onward=NextLink(f"/campaigns/{campaign_id}/works", msg("To your works")),
    )


def confirm(_act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
    """Confirm an upload entirely in the final transaction, as its rows are already staged."""
    progress.step(0)

    def last(session: Session, act: Actor) -> LazyMessage:
        number = uploads.confirm_upload(
            session,
            act,
            campaign_id=payload["campaign_id"],
            member_id=payload["member_id"],
            shown=payload["shown"],
            add=payload["add"],
        )
        if payload["add"]:
            return msg_plural(
                "%(n)s work is new or says something else now.",
                "%(n)s works are new or say something else now.",
                number,
            )
        return msg_plural("%(n)s work is in your list now.", "%(n)s works are in your list now.", number)

    return TaskResult(last)


# --- Duplicate detection ---


def ask_look(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> str:
    """Enqueue a scan of the member's long list for duplicates, and return the task ID."""
    require_permission(act, Permission.works_edit, member_id=member_id)
    campaigns.require_joined(session, campaign_id, member_id)
    return tasks.ask(
        session,
        act,
        kind=LOOK,
        key=f"{LOOK}:{campaign_id}:{member_id}",
        title=msg("Look for works that may stand twice"),
        steps=(Step(msg("Compare the works with each other")),),
        payload={"campaign_id": campaign_id, "member_id": member_id},
        onward=NextLink(f"/campaigns/{campaign_id}/works/doubles", msg("See what was found")),
    )


def look(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
    """Scan a list for duplicates. The final transaction saves the results."""
    progress.step(0)
    scan = db.read(duplicates.look_through, act, **payload)

    def last(session: Session, _act: Actor) -> LazyMessage:
        duplicates.keep_found(session, scan)
        return msg_plural("%(n)s pair was found.", "%(n)s pairs were found.", len(scan.pairs))

    return TaskResult(last)


# --- Submitting ---


def ask_submit(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, consent: str, shown: int
) -> str | None:
    """Enqueue submitting a long list and return the task ID. For a short one, just return None.

    The parameters are as in `submissions.submit_list`, which repeats the checks.
    """
    require_permission(act, Permission.works_submit, member_id=member_id)
    if (
        lists.works_list(session, act, campaign_id=campaign_id, member_id=member_id).count
        <= spreadsheet.SMALL_ROWS
    ):
        return None
    return tasks.ask(
        session,
        act,
        kind=SUBMIT,
        key=f"{SUBMIT}:{campaign_id}:{member_id}:{shown}:{consent}",
        title=msg("Submit your works list"),
        steps=(Step(msg("Fix the list and compare it with the others")),),
        payload={"campaign_id": campaign_id, "member_id": member_id, "consent": consent, "shown": shown},
        onward=NextLink(f"/campaigns/{campaign_id}/works", msg("To your works")),
    )


def submit(_act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
    """Submit a list entirely in the final transaction, so that the submission is atomic."""
    progress.step(0)
    return TaskResult(lambda session, act: submitted(submissions.submit(session, act, **payload)))


def submitted(found: SubmissionView) -> LazyMessage:
    """Return the confirmation message for a new submission."""
    return msg_plural(
        "%(n)s work is submitted, as submission %(number)s.",
        "%(n)s works are submitted, as submission %(number)s.",
        found.count,
        number=found.number,
    )
