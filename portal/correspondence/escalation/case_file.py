"""Export the litigation case file in the background: letter bundles, correspondence and chronology."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission
from portal.correspondence import service
from portal.correspondence.dto import Attachment, InquiryView, IssueCorrespondence
from portal.correspondence.escalation.documents import LANGUAGES
from portal.letters import service as letters
from portal.letters.bundles import archive
from portal.letters.bundles import tasks as bundle_tasks
from portal.letters.dto import IssueView
from portal.letters.installation import Installation
from portal.members import service as members
from portal.tasks import service as tasks
from portal.tasks.service import (
    NextLink,
    ProgressUnit,
    TaskFile,
    TaskHandler,
    TaskProgress,
    TaskResult,
    TaskStep,
)

CASE_FILE_TASK: Final = "correspondence.case_file"


@dataclass(frozen=True)
class _ChronologyEntry:
    """An entry in the chronology. ``at`` is None if it has not happened. ``details`` is verbatim input."""

    at: datetime | None
    message: LazyMessage
    details: tuple[str | None, ...] = ()
    files: tuple[Attachment | None, ...] = ()


def enqueue_case_file(session: Session, act: Actor, *, campaign_id: str) -> str:
    """Enqueue a task to export the case file and return its ID. Raise `Conflict` if no letter is sealed."""
    require_permission(act, Permission.record_read)
    if not service.get_correspondence(session, act, campaign_id=campaign_id).issues:
        raise Conflict(msg("No letter has been sealed yet."))
    return tasks.enqueue_task(
        session,
        act,
        kind=CASE_FILE_TASK,
        key=f"{CASE_FILE_TASK}:{campaign_id}",
        title=msg("Litigation bundle"),
        steps=(
            TaskStep(msg("Collect files"), 1),
            TaskStep(msg("Create ZIP file"), 4, ProgressUnit.files),
        ),
        payload={"campaign_id": campaign_id},
        onward=NextLink(f"/campaigns/{campaign_id}/next", msg("Next steps")),
    )


def make_case_file_handler(house: Installation) -> TaskHandler:
    """Return the read-only task handler that builds the case file with the requester's permissions.

    The ZIP file includes ``SHA256SUMS`` for use with ``sha256sum -c``.
    """

    def export_case_file(act: Actor, payload: Mapping[str, Any], progress: TaskProgress) -> TaskResult:
        progress.step(0)
        paths = db.read(_collect_files, act, campaign_id=payload["campaign_id"], house=house)
        sums = [f"{digest_bytes(paths[path]()).removeprefix('sha256:')}  {path}\n" for path in sorted(paths)]
        paths["SHA256SUMS"] = "".join(sums).encode
        progress.step(1)
        data = archive.build_zip(paths, act.at, progress)
        file = TaskFile(house.passing.put(data), "litigation-file.zip", "application/zip", len(data))
        message = msg_plural(
            "The bundle contains %(n)s file.", "The bundle contains %(n)s files.", len(paths)
        )
        return TaskResult(lambda _session, _act: message, file)

    return export_case_file


def _collect_files(
    session: Session, act: Actor, *, campaign_id: str, house: Installation
) -> dict[str, bundle_tasks.Fetch]:
    require_permission(act, Permission.record_read)
    view = service.get_correspondence(session, act, campaign_id=campaign_id)
    paths: dict[str, bundle_tasks.Fetch] = {}
    events = [event for inquiry in view.inquiries for event in _iter_inquiry_events(session, act, inquiry)]
    for entry in view.issues:
        *_, bundle_paths = bundle_tasks.collect_bundle_files(
            session, act, issue_id=entry.issue.id, house=house
        )
        paths |= {
            f"{archive.sanitize_file_name(entry.issue.reference)}/{path}": fetch
            for path, fetch in bundle_paths.items()
        }
        events += [*_iter_letter_events(session, act, entry.issue), *_iter_correspondence_events(entry)]
    for event in events:
        paths |= {
            _get_attachment_path(file): partial(house.files.get, file.digest) for file in event.files if file
        }
    return paths | {
        f"chronology.{language}.txt": "\n".join(_format_chronology(events, language)).encode
        for language in LANGUAGES
    }


def _iter_letter_events(session: Session, act: Actor, issue: IssueView) -> Iterator[_ChronologyEntry]:
    reference = issue.reference
    yield _ChronologyEntry(issue.sealed_at, msg("%(reference)s issued", reference=reference))
    yield _ChronologyEntry(issue.published_at, msg("%(reference)s published", reference=reference))
    # Record the letter's status at the time of the export.
    addenda = letters.get_addenda(session, act, issue_id=issue.id, name="addressee")
    yield from (
        _ChronologyEntry(act.at, message, (reference,)) for message in addenda.list_messages(withdrawals=True)
    )
    if not issue.is_in_force:
        yield _ChronologyEntry(
            act.at, msg("This letter is no longer in effect."), (reference, issue.end_reason)
        )


def _iter_correspondence_events(entry: IssueCorrespondence) -> Iterator[_ChronologyEntry]:
    params = {"reference": entry.issue.reference}
    for delivery in entry.deliveries:
        route = (delivery.channel.value, delivery.to_text, delivery.tracking)
        yield _ChronologyEntry(
            delivery.dispatched_at, msg("%(reference)s sent", **params), route, (delivery.slip,)
        )
        yield _ChronologyEntry(
            delivery.confirmed_at, msg("%(reference)s delivered", **params), route, (delivery.proof,)
        )
        yield _ChronologyEntry(
            delivery.failed_at, msg("Delivery of %(reference)s failed", **params), (*route, delivery.note)
        )
    for response in entry.responses:
        details = (response.from_text, response.summary)
        yield _ChronologyEntry(
            response.received_at,
            msg("Response to %(reference)s received", **params),
            details,
            (response.file,),
        )


def _iter_inquiry_events(session: Session, act: Actor, inquiry: InquiryView) -> Iterator[_ChronologyEntry]:
    member_names = " / ".join(members.get_member(session, act, member_id=inquiry.member_id).names.values())
    files = tuple(service.get_inquiry_exhibits(session, act, inquiry_id=inquiry.id).values())
    yield _ChronologyEntry(
        inquiry.raised_at, msg("Enquiry submitted"), (member_names, inquiry.text, inquiry.url), files
    )
    yield _ChronologyEntry(inquiry.forwarded_at, msg("Enquiry forwarded"), (member_names,))
    yield _ChronologyEntry(inquiry.answered_at, msg("Enquiry answered"), (member_names, inquiry.answer))


def _get_attachment_path(file: Attachment) -> str:
    """Return a file's path in the ZIP, based on its digest because the original name is untrusted."""
    return f"correspondence/{file.digest.removeprefix('sha256:')[:32]}{archive.get_safe_extension(file.name)}"


def _format_chronology(events: list[_ChronologyEntry], language: str) -> Iterator[str]:
    yield archive.FOLDERS["association"].render(language) + "\n"
    for at, event in sorted(
        ((candidate.at, candidate) for candidate in events if candidate.at), key=lambda pair: pair[0]
    ):
        yield f"{at:%Y-%m-%d %H:%M} UTC  {event.message.render(language)}"
        yield from (f"    {line}" for detail in event.details if detail for line in detail.splitlines())
        yield from (f"    {_get_attachment_path(file)} ({file.name})" for file in event.files if file)
        yield ""
