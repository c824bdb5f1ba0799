"""Export the litigation case file in the background: letters, answers, mandates and the chronology."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache, partial
from typing import Any, Final
from zoneinfo import ZoneInfo

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.sources import list_linked_ids
from portal.core.actor import Actor, require_permission, require_private_access
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg, msg_plural, multilingual_message
from portal.core.permissions import Permission
from portal.correspondence import service
from portal.correspondence.chronology import CaseEvent, Chronology, get_chronology
from portal.correspondence.citations import cite_reference
from portal.correspondence.dto import Attachment, DeliveryView
from portal.correspondence.escalation import case_index, mandates, narrative
from portal.correspondence.escalation.documents import LANGUAGES
from portal.correspondence.labels import DELIVERY_LABELS, UNKNOWN_OUTCOME_LABEL
from portal.drafting.recipient_names import name_recipients
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.letters.bundles import archive
from portal.letters.bundles import tasks as bundle_tasks
from portal.letters.dto import IssueView
from portal.letters.installation import Installation
from portal.members.registry.service import get_association
from portal.members.seats.authority import get_claim
from portal.members.setup.settings import get_time_zone
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.dto import SignoffView
from portal.signoffs.offline.queries import get_offline_answer
from portal.signoffs.receipts.labels import ANSWER_LABELS
from portal.signoffs.receipts.pdf import render_receipt_pdf
from portal.signoffs.rounds.deferral import get_deferrals
from portal.signoffs.rounds.queries import list_letter_rounds
from portal.tasks import service as tasks
from portal.tasks.dto import NextLink, ProgressUnit, TaskFile, TaskStep
from portal.tasks.runner import TaskHandler, TaskProgress, TaskResult

CASE_FILE_TASK: Final = "correspondence.case_file"
_QUOTES_REASONS: Final = re.compile(r"/association/(?:certificate\.pdf|record\.full\.json|receipts/)")
"""The files of a letter's own bundle that quote a member's reason for its answer."""
_HEADING: Final = archive.FOLDERS["association"]


def enqueue_case_file(session: Session, actor: Actor, *, campaign_id: str) -> str:
    """Enqueue a task to export the case file and return its ID. Raise `Conflict` if no letter is sealed."""
    require_permission(actor, Permission.record_read)
    require_private_access(actor)
    if not service.get_correspondence(session, actor, campaign_id=campaign_id).issues:
        raise Conflict(msg("No letter has been sealed yet."))
    return tasks.enqueue_task(
        session,
        actor,
        kind=CASE_FILE_TASK,
        key=f"{CASE_FILE_TASK}:{campaign_id}",
        title=msg("Litigation bundle"),
        steps=(
            TaskStep(msg("Collect files"), 4, ProgressUnit.files),
            TaskStep(msg("Create ZIP file"), 4, ProgressUnit.files),
        ),
        payload={"campaign_id": campaign_id},
        onward=NextLink(f"/campaigns/{campaign_id}/next", msg("Next steps")),
    )


def make_case_file_handler(installation: Installation) -> TaskHandler:
    """Return the read-only task handler that builds the case file with the requester's permissions.

    The ZIP file includes ``SHA256SUMS`` for use with ``sha256sum -c``.
    """

    def export_case_file(actor: Actor, payload: Mapping[str, Any], progress: TaskProgress) -> TaskResult:
        progress.step(0)
        paths = db.read(
            _collect_with_linked_cases, actor, campaign_id=payload["campaign_id"], installation=installation
        )
        sums = []
        for path in sorted(paths):
            sums.append(f"{digest_bytes(paths[path]()).removeprefix('sha256:')}  {path}\n")
            progress(len(sums), len(paths))
        paths["SHA256SUMS"] = "".join(sums).encode
        progress.step(1)
        data = archive.build_zip(paths, actor.at, progress)
        file = TaskFile(installation.passing.put(data), "litigation-file.zip", "application/zip", len(data))
        message = msg_plural(
            "The bundle contains %(n)s file.", "The bundle contains %(n)s files.", len(paths)
        )
        return TaskResult(lambda _session, _actor: message, file)

    return export_case_file


def _collect_with_linked_cases(
    session: Session, actor: Actor, *, campaign_id: str, installation: Installation
) -> dict[str, bundle_tasks.Fetch]:
    """Add a folder for each linked case. What is not for filing stays together in one place."""
    paths: dict[str, bundle_tasks.Fetch] = {}
    for number, case_id in enumerate(list_linked_ids(session, campaign_id), 1):
        folder, notes = f"{case_index.LINKED_FOLDER}/{number}/", f"{case_index.NOTES_FOLDER}/"
        files = _collect_files(session, actor, campaign_id=case_id, installation=installation)
        for path, fetch in files.items():
            paths[notes + folder + path.removeprefix(notes) if path.startswith(notes) else folder + path] = (
                fetch
            )
    return paths | _collect_files(
        session, actor, campaign_id=campaign_id, installation=installation, linked=paths
    )


def _collect_files(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    installation: Installation,
    linked: Iterable[str] = (),
) -> dict[str, bundle_tasks.Fetch]:
    require_permission(actor, Permission.record_read)
    zone = get_time_zone(session, installation.settings)
    chronology = get_chronology(session, actor, campaign_id=campaign_id, zone=zone)
    paths: dict[str, bundle_tasks.Fetch] = {}
    answers = []
    for entry in chronology.view.issues:
        issue, folder = entry.issue, archive.sanitize_file_name(entry.issue.reference)
        paths |= _collect_emails(
            entry.deliveries, f"{folder}/association", chronology.zone, actor, installation
        )
        *_, bundle_paths = bundle_tasks.collect_bundle_files(
            session, actor, issue_id=issue.id, installation=installation
        )
        paths |= {f"{folder}/{path}": fetch for path, fetch in bundle_paths.items()}
        # The letter's own bundle has only the answers that counted when it was sealed.
        receipts: dict[str, Mapping[str, Any]] = {}
        history: list[SignoffView] = []
        last = signoffs.get_round_unchecked(session, issue.round_id)
        rounds = list_letter_rounds(session, last.letter_id)
        for row in reversed([view for view in rounds if view.number <= last.number]):
            receipts |= signoffs.get_round_receipts(
                session, actor, round_id=row.id, vkey=installation.log_key.vkey
            )
            history += tally.list_signoff_history(session, row.id)
        for signoff in history:
            path = f"{_choose_receipt_folder(signoff, folder)}/{signoff.id}.json"
            paths[path] = partial(archive.dump_json, receipts[signoff.id])
            receipt_paths = [path]
            # Unlike the round's receipts, this one says if the answer was voided.
            if proof := signoffs.get_proof_document(
                session, actor, signoff_id=signoff.id, vkey=installation.log_key.vkey
            ):
                title = _name_receipt(signoff, issue, chronology.zone, actor.language)
                path = case_index.choose_path(_choose_receipt_folder(signoff, folder), title, ".pdf", paths)
                paths[path] = cache(partial(render_receipt_pdf, proof, actor.language))
                receipt_paths.insert(0, path)
            answers.append(_describe_answer(session, actor, issue, signoff, receipt_paths))
    answers.sort(key=lambda event: event.at)
    paths = _set_reasons_apart(paths, answers)
    if records := mandates.list_mandate_records(session, actor, campaign_id=campaign_id):
        paths["mandates.json"] = partial(archive.dump_json, records)
    if opinions := mandates.list_opinion_records(session, actor, campaign_id=campaign_id):
        paths["opinions.json"] = partial(archive.dump_json, opinions)
    for exhibit in evidence.list_exhibits(session, actor, campaign_id=campaign_id):
        name = case_index.get_exhibit_path(exhibit)
        if not any(path.endswith(name) for path in paths):  # No letter encloses it.
            paths[name] = partial(installation.files.get, exhibit.sha256)
            paths[f"{name}.json"] = partial(archive.dump_json, vars(exhibit))
    issues = [entry.issue for entry in chronology.view.issues]
    exhibit_list = case_index.write_exhibit_list(session, actor, campaign_id, issues, paths)
    paths["exhibit-list.csv"] = lambda: exhibit_list
    languages = LANGUAGES if get_association(session).uses_japanese else ("en",)
    events = [
        replace(event, details=_describe_letter(event.issue))
        if event.kind == "issued" and event.issue
        else event
        for event in chronology.events
        if event.kind != "note" and not event.void_reason
    ]
    paths |= _collect_notes(chronology, answers, installation, actor.language, languages)
    answers = [replace(event, files=()) if event.staff_note else event for event in answers]
    attachments = _name_attachments("correspondence", (*events, *answers), chronology.zone, actor.language)
    paths |= {path: partial(installation.files.get, digest) for digest, path in attachments.items()}
    status = list(_iter_status(session, actor, chronology))
    for language in languages:
        lines = [
            *_format_events(_HEADING, events, attachments, chronology.zone, language),
            *(line.render(language) for line in status),
            "",
        ]
        paths[f"chronology.{language}.txt"] = "\n".join(lines).encode
        paths[f"answers.{language}.txt"] = "\n".join(
            _format_events(_HEADING, answers, attachments, chronology.zone, language)
        ).encode
    readme = case_index.build_case_readme(issues, [*paths, *linked, "SHA256SUMS"], languages)
    paths[archive.README] = lambda: readme
    return paths


def _set_reasons_apart(
    paths: dict[str, bundle_tasks.Fetch], answers: Iterable[CaseEvent]
) -> dict[str, bundle_tasks.Fetch]:
    """Move the files that quote members' reasons, if there are any. They are evidence, so none is edited."""
    if not any(event.staff_note for event in answers):
        return paths
    return {
        f"{case_index.NOTES_FOLDER}/{path}" if _QUOTES_REASONS.search(path) else path: fetch
        for path, fetch in paths.items()
    }


def _collect_emails(
    deliveries: Iterable[DeliveryView], folder: str, zone: ZoneInfo, actor: Actor, installation: Installation
) -> dict[str, bundle_tasks.Fetch]:
    """Return a letter's cover emails, and those of their attachments that the bundle may otherwise lack."""
    paths: dict[str, bundle_tasks.Fetch] = {}
    for number, email in enumerate((one for one in deliveries if one.cover_note), 1):
        stem = f"{folder}/cover-email-{number}"
        paths[f"{stem}.txt"] = _format_cover_email(email, zone, actor.language).encode
        if email.unsealed_copy:
            paths[f"{stem}.unsealed-copy.pdf"] = partial(installation.files.get, email.unsealed_copy.digest)
        # No letter may print these, and staff may have removed the exhibit since.
        for file in email.exhibit_files if email.is_further else ():
            paths[f"{folder}/further-enclosures/{file.name}"] = partial(installation.files.get, file.digest)
    return paths


def _collect_notes(
    chronology: Chronology,
    answers: Iterable[CaseEvent],
    installation: Installation,
    name_language: str,
    languages: Iterable[str],
) -> dict[str, bundle_tasks.Fetch]:
    """Return staff's notes, members' reasons and the voided entries, in a folder of their own."""
    notes = [
        replace(
            event,
            details=(*event.details, event.staff_note),
            files=event.files if event.kind in {"note", "answer"} or event.void_reason else (),
        )
        for event in sorted((*chronology.events, *answers), key=lambda event: event.at)
        if event.kind == "note" or event.staff_note or event.void_reason
    ]
    files = _name_attachments(case_index.NOTES_FOLDER, notes, chronology.zone, name_language)
    paths: dict[str, bundle_tasks.Fetch] = {
        path: partial(installation.files.get, digest) for digest, path in files.items()
    }
    for language in languages if notes else ():
        lines = _format_events(case_index.NOTES_HEADING, notes, files, chronology.zone, language)
        paths[f"{case_index.NOTES_FOLDER}/notes.{language}.txt"] = "\n".join(lines).encode
    return paths


def _choose_receipt_folder(signoff: SignoffView, letter_folder: str) -> str:
    """Keep a receipt apart if it gives the member's reason, or staff's reason for voiding it."""
    is_private = signoff.voided or signoff.act.get("reason")
    return f"{case_index.NOTES_FOLDER}/answers" if is_private else f"{letter_folder}/association/answers"


def _name_receipt(signoff: SignoffView, issue: IssueView, zone: ZoneInfo, language: str) -> str:
    company = get_localized_text(signoff.act["member"]["names"], language)
    name = f"{signoff.answered_at.astimezone(zone):%Y-%m-%d} {company}"
    is_earlier = signoff.round_id != issue.round_id
    return msg("%(name)s (earlier request)", name=name).render(language) if is_earlier else name


def _format_cover_email(email: DeliveryView, zone: ZoneInfo, language: str) -> str:
    """Return one address's copy of a cover email as text, with the state of its delivery."""
    state = UNKNOWN_OUTCOME_LABEL if email.is_outcome_unknown else DELIVERY_LABELS[email.state]
    files = filter(None, (email.unsealed_copy, *email.exhibit_files))
    enclosures = "".join(f"Enclosure: {file.name}\n" for file in files)
    edition = "unsealed copy" if email.unsealed_copy else "public" if email.is_public_edition else "recipient"
    return (
        f"Date: {email.prepared_at.astimezone(zone):%Y-%m-%d %H:%M %z}\n"
        f"{'Cc' if email.is_copy else 'To'}: {email.to_text}\n"
        f"Subject: {email.subject}\n"
        f"Edition: {edition}\n"
        f"{enclosures}Status: {state.render(language)}\n\n"
        f"{email.cover_note}\n"
    )


def _describe_answer(
    session: Session, actor: Actor, issue: IssueView, signoff: SignoffView, receipt_paths: Iterable[str]
) -> CaseEvent:
    """Describe an answer, dated when the company gave it, with its scans and proof of authority."""
    files, omission = [], None
    if signoff.recorded and actor.may(Permission.offline_answer_read):
        offline = get_offline_answer(session, actor, heard_id=signoff.recorded["id"])
        files += [Attachment(file["name"], file["sha256"]) for file in offline.files]
    elif signoff.recorded:
        omission = msg("Your role cannot export this answer’s evidence. Ask a letter manager or counsel.")
    if (authority := signoff.act["evidence"].get("authority_record")) and authority.get("evidence"):
        claim = get_claim(session, actor, claim_id=authority["id"])
        files += [Attachment(file.name, file.sha256) for file in claim.evidence]
    label = msg("Signature voided by staff") if signoff.voided else ANSWER_LABELS[signoff.decision]
    if signoff.approves and signoff.member_id in get_deferrals(session, signoff.round_id):
        label = msg("Signature deferred to the next supplement")
    details = (
        issue.reference,
        multilingual_message(signoff.act["member"]["names"]),
        msg("This answer concerns an earlier request, not the one that led to the issued letter.")
        if signoff.round_id != issue.round_id
        else None,
        signoff.answered_by,
        *receipt_paths,
        omission,
    )
    return CaseEvent(
        signoff.answered_at, "answer", label, details, tuple(files), staff_note=signoff.act.get("reason")
    )


def _iter_status(session: Session, actor: Actor, chronology: Chronology) -> Iterator[LazyMessage]:
    """Describe the letters and demands as they are at the time of the export."""
    today = actor.at.astimezone(chronology.zone).date()
    yield msg("Status as of %(day)s", day=narrative.format_day(today))
    for issue in (entry.issue for entry in chronology.view.issues):
        addenda = letters.get_addenda(session, actor, issue_id=issue.id, name="addressee")
        for message in addenda.list_messages(withdrawals=True):
            yield msg("Regarding %(reference)s: %(said)s", reference=issue.reference, said=message)
    for issue in (entry.issue for entry in chronology.view.issues):
        if demands := [status for status in chronology.view.demands if status.reference == issue.reference]:
            yield from (multilingual_message({}), *_describe_letter(issue))
        for status in demands:
            yield from narrative.iter_demand_history(status, chronology, today)


def _describe_letter(issue: IssueView) -> tuple[LazyMessage, ...]:
    """Return a line with the letter's subject and number, and one with any recipients."""
    letter = issue.editions[0].projection
    subject = multilingual_message(letter["subject"])
    title = msg("%(subject)s (%(reference)s)", subject=subject, reference=cite_reference(letter))
    names = name_recipients(letter["addressee"], issue.short_names, has_honorifics=False)
    return (title, msg("To: %(name)s", name=multilingual_message(names))) if names else (title,)


def _name_attachments(
    folder: str, events: Iterable[CaseEvent], zone: ZoneInfo, language: str
) -> dict[str, str]:
    """Return each file's path by digest, named after its first event. Voided events come last."""
    paths: dict[str, str] = {}
    for event in sorted(events, key=lambda event: event.void_reason is not None):
        title = event.message.render(language)
        if event.kind == "answer" and isinstance(company := event.details[1], LazyMessage):
            title = f"{title} {company.render(language)}"
        if event.void_reason is not None:
            title = msg("[Voided: %(reason)s] %(event)s", reason="", event=title).render(language)
        title = f"{event.at.astimezone(zone):%Y-%m-%d} {title}"
        for file in filter(None, event.files):
            extension = archive.get_safe_extension(file.name)
            paths.setdefault(file.digest, case_index.choose_path(folder, title, extension, paths.values()))
    return paths


def _format_events(
    heading: LazyMessage,
    events: Iterable[CaseEvent],
    attachments: Mapping[str, str],
    zone: ZoneInfo,
    language: str,
) -> Iterator[str]:
    yield heading.render(language)
    yield msg("All times are in the time zone %(zone)s.", zone=zone.key).render(language) + "\n"
    for event in events:
        title = event.message
        if event.void_reason is not None:
            reason = " ".join(event.void_reason.split())
            title = msg("[Voided: %(reason)s] %(event)s", reason=reason, event=title)
        when = event.at.astimezone(zone).strftime(
            "%Y-%m-%d" if event.kind == "deadline" else "%Y-%m-%d %H:%M"
        )
        yield f"{when:16}  {title.render(language)}"
        for detail in (detail for detail in event.details if detail):
            text = detail if isinstance(detail, str) else detail.render(language)
            yield from (f"    {line}" for line in text.splitlines())
        yield from (f"    {attachments[file.digest]} ({file.name})" for file in event.files if file)
        yield ""
