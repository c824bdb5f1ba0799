"""The file for litigation: each letter's bundle, all that was sent and received, and when. By the worker."""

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
from portal.letters.installation import Installation
from portal.members import service as members
from portal.tasks import service as tasks
from portal.tasks.service import File, NextLink, Progress, Step, TaskResult, Unit, Work

CASE_FILE: Final = "correspondence.case_file"


@dataclass(frozen=True)
class _Event:
    """A line of the chronology; without a time it has not happened. ``details`` are words as typed."""

    at: datetime | None
    said: LazyMessage
    details: tuple[str | None, ...] = ()
    files: tuple[Attachment | None, ...] = ()


def ask(session: Session, act: Actor, *, campaign_id: str) -> str:
    """Have the file put together; the errand's id. Raises `Conflict` before a letter is sealed."""
    require_permission(act, Permission.record_read)
    if not service.correspondence(session, act, campaign_id=campaign_id, today=act.at.date()).issues:
        raise Conflict(msg("No letter of this campaign has been sealed yet."))
    return tasks.ask(
        session,
        act,
        kind=CASE_FILE,
        key=f"{CASE_FILE}:{campaign_id}",
        title=msg("File for litigation"),
        steps=(Step(msg("Collect the files"), 1), Step(msg("Put them together"), 4, Unit.files)),
        payload={"campaign_id": campaign_id},
        onward=NextLink(f"/campaigns/{campaign_id}/next", msg("What can be done next")),
    )


def filer(house: Installation) -> Work:
    """Collects with the rights of whoever asked; changes nothing. ``SHA256SUMS`` is for ``sha256sum -c``."""

    def make(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        paths = db.read(_collect, act, campaign_id=payload["campaign_id"], house=house)
        sums = [f"{digest_bytes(paths[path]()).removeprefix('sha256:')}  {path}\n" for path in sorted(paths)]
        paths["SHA256SUMS"] = "".join(sums).encode
        progress.step(1)
        data = archive.zipped(paths, act.at, progress)
        file = File(house.passing.put(data), "litigation-file.zip", "application/zip", len(data))
        said = msg_plural("The bundle has %(n)s file.", "The bundle has %(n)s files.", len(paths))
        return TaskResult(lambda _session, _act: said, file)

    return make


def _collect(
    session: Session, act: Actor, *, campaign_id: str, house: Installation
) -> dict[str, bundle_tasks.Fetch]:
    require_permission(act, Permission.record_read)
    view = service.correspondence(session, act, campaign_id=campaign_id, today=act.at.date())
    paths: dict[str, bundle_tasks.Fetch] = {}
    events = [event for one in view.inquiries for event in _of_inquiry(session, act, one)]
    for one in view.issues:
        *_, own = bundle_tasks.collect(session, act, issue_id=one.issue.id, house=house)
        paths |= {f"{archive.safe_name(one.issue.reference)}/{path}": fetch for path, fetch in own.items()}
        events += [*_of_letter(session, act, one.issue), *_of_correspondence(one)]
    for event in events:
        paths |= {_path(file): partial(house.files.get, file.digest) for file in event.files if file}
    return paths | {f"chronology.{one}.txt": "\n".join(_lines(events, one)).encode for one in LANGUAGES}


def _of_letter(session: Session, act: Actor, issue: letters.IssueView) -> Iterator[_Event]:
    reference = issue.reference
    yield _Event(issue.sealed_at, msg("%(reference)s issued", reference=reference))
    yield _Event(issue.published_at, msg("%(reference)s published", reference=reference))
    # How it stands when the file is made.
    sequel = letters.sequel(session, act, issue_id=issue.id, name="addressee")
    yield from (_Event(act.at, said, (reference,)) for said in sequel.sentences(withdrawals=True))
    if not issue.stands:
        yield _Event(act.at, msg("This letter no longer stands."), (reference, issue.end_reason))


def _of_correspondence(one: IssueCorrespondence) -> Iterator[_Event]:
    letter = {"reference": one.issue.reference}
    for sent in one.deliveries:
        how = (sent.channel.value, sent.to_text, sent.tracking)
        yield _Event(sent.dispatched_at, msg("%(reference)s sent", **letter), how, (sent.slip,))
        yield _Event(sent.confirmed_at, msg("%(reference)s delivered", **letter), how, (sent.proof,))
        yield _Event(sent.failed_at, msg("%(reference)s did not arrive", **letter), (*how, sent.note))
    for answer in one.responses:
        details = (answer.from_text, answer.summary)
        yield _Event(answer.received_at, msg("%(reference)s answered", **letter), details, (answer.file,))


def _of_inquiry(session: Session, act: Actor, one: InquiryView) -> Iterator[_Event]:
    who = " / ".join(members.get_member(session, act, member_id=one.member_id).names.values())
    files = tuple(service.inquiry_exhibits(session, act, inquiry_id=one.id).values())
    yield _Event(one.raised_at, msg("Inquiry raised"), (who, one.text, one.url), files)
    yield _Event(one.forwarded_at, msg("Inquiry forwarded"), (who,))
    yield _Event(one.answered_at, msg("Inquiry answered"), (who, one.answer))


def _path(file: Attachment) -> str:
    """By its digest: a name that somebody else chose is no path."""
    return f"correspondence/{file.digest.removeprefix('sha256:')[:32]}{archive.extension(file.name)}"


def _lines(events: list[_Event], language: str) -> Iterator[str]:
    yield archive.FOLDERS["association"].render(language) + "\n"
    for at, event in sorted(((one.at, one) for one in events if one.at), key=lambda pair: pair[0]):
        yield f"{at:%Y-%m-%d %H:%M} UTC  {event.said.render(language)}"
        yield from (f"    {line}" for words in event.details if words for line in words.splitlines())
        yield from (f"    {_path(file)} ({file.name})" for file in event.files if file)
        yield ""
