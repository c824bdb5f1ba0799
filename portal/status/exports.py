"""Export a campaign's tables as CSV: the board directly, or all tables as a ZIP in a background task.

`write_board_csv` has its own columns, not those of `portal.status.company_table`.
"""

from collections.abc import Callable, Collection, Iterable, Mapping
from datetime import datetime
from functools import partial
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.choices import load_choices
from portal.core.actor import Actor, require_permission, require_private_access
from portal.core.errors import NotFound
from portal.core.i18n.dates import DateStyle, to_local_time
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg, msg_plural
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.evidence import service as evidence
from portal.letters.bundles import archive
from portal.members.names import get_order_rule_for_language, sort_members
from portal.members.registry.service import member_names
from portal.sending.sign_on.queue import find_queue
from portal.signoffs import tally
from portal.signoffs.answers.narrowing import narrow_naming, narrow_signatures
from portal.signoffs.dto import RoundView, SignoffView
from portal.signoffs.rounds.deferral import get_deferrals
from portal.signoffs.rounds.queries import get_round_row
from portal.signoffs.rounds.signed_names import apply_current_names
from portal.status import progress
from portal.status.answer_labels import get_answer
from portal.status.answers import LastAnswer, list_last_answers
from portal.status.company_table import list_late_rounds, load_all_companies
from portal.status.last_contact import LastContact
from portal.status.listings import apply_listings, map_listings
from portal.status.progress import BoardRow
from portal.tasks import service as tasks
from portal.tasks.dto import NextLink, ProgressUnit, TaskFile, TaskStep
from portal.tasks.runner import TaskHandler, TaskProgress, TaskResult, TempFileStore
from portal.works.fields.work import WorkListing
from portal.works.formats import spreadsheet_export
from portal.works.submissions.latest import get_latest_submissions
from portal.works.submissions.service import get_submitted_rows

CAMPAIGN_EXPORT_TASK: Final = "desk.tables"
BOARD_COLUMNS: Final = (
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
    "signer_name",
    "signer_email",
    "email_state",
    "link_locked",
    "answer",
    "naming",
)
_NAMING_LABELS: Final = {
    "public": msg("Named publicly"),
    "addressee": msg("Named to the recipient only"),
    "unnamed": msg("Counted but not named"),
}
_WHO_SIGNED_HEADINGS: Final = (
    msg("Company"),
    msg("Answer"),
    msg("Answered by"),
    msg("Date"),
    msg("Naming"),
    msg("Added after issue"),
)
EXHIBIT_COLUMNS: Final = (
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
    "work",
)


def describe_namings(session: Session, actor: Actor, status: progress.CampaignStatus) -> dict[str, str]:
    """Return each signatory's naming in words. A more private choice counts, even if made after issue."""
    require_permission(actor, Permission.board_read)
    choices = load_choices(session, status.campaign.id)
    labels: dict[str, str] = {}
    for view in filter(None, (status.round, *list_late_rounds(session, status))):
        labels |= _label_namings(session, actor, view, tally.get_latest_answers(session, view.id), choices)
    return labels


def _label_namings(
    session: Session,
    actor: Actor,
    view: RoundView,
    answers: Mapping[str, SignoffView],
    choices: Mapping[str, Mapping[str, Any]],
) -> dict[str, str]:
    return {
        key: _NAMING_LABELS[narrow_naming(view, answer.consents.naming, choices.get(key))].render(
            actor.language
        )
        for key, answer in narrow_signatures(session, view, answers).items()
        if answer.consents
    }


def write_who_signed_csv(
    session: Session, actor: Actor, *, campaign_id: str, letter_id: str | None, style: DateStyle
) -> bytes:
    """Return the answers to a letter and its supplements as CSV, in words: members first, then supporters.

    The default letter is the one that Status shows, and a supplement stands for its letter. Dates are in the
    zone of *style*. Nothing that a company wrote for staff alone is included. An issued letter's
    signatories have the names that it prints. Raises `NotFound`.
    """
    require_permission(actor, Permission.board_read)
    status = _get_original_status(session, actor, campaign_id, letter_id)
    answers = {answer.line.member_id: answer for answer in list_last_answers(session, actor, status)}
    signatures = _describe_signatures(session, actor, campaign_id, answers)
    printed = {key: one.line for key, one in answers.items() if key in signatures and one.round.frozen_at}
    lines = apply_current_names(session, [one.line for key, one in answers.items() if key not in printed])
    lines = sort_members([*lines, *printed.values()], get_order_rule_for_language(actor.language))
    rows = [[heading.render(actor.language) for heading in _WHO_SIGNED_HEADINGS]]
    for line in sorted(lines, key=lambda line: line.is_supporter):
        label, signoff = answers[line.member_id].label, answers[line.member_id].signoff
        if line.is_supporter:
            label = msg("%(answer)s (supporter)", answer=label)
        rows.append(
            [
                get_localized_text(line.names, actor.language),
                label.render(actor.language),
                signoff.answered_by if signoff else "",
                to_local_time(signoff.answered_at, style).date().isoformat() if signoff else "",
                *signatures.get(line.member_id, ("", "")),
            ]
        )
    return spreadsheet_export.write_safe_csv(rows)


def _get_original_status(
    session: Session, actor: Actor, campaign_id: str, letter_id: str | None
) -> progress.CampaignStatus:
    if not letter_id:
        return progress.get_campaign_status(session, actor, campaign_id, with_asked=False)
    letter = drafting.get_letter(session, actor, letter_id=letter_id)
    if letter.campaign_id != campaign_id:
        raise NotFound
    if letter.supplements:
        letter = drafting.load_letter(session, get_round_row(session, letter.supplements.round_id).letter_id)
    return progress.get_letter_status(
        session, actor, campaigns.get_campaign(session, actor, campaign_id), letter
    )


def _describe_signatures(
    session: Session, actor: Actor, campaign_id: str, answers: Mapping[str, LastAnswer]
) -> dict[str, tuple[str, str]]:
    """Return the cells Naming and Added after issue for each signature that counts."""
    signed = {key: one.signoff for key, one in answers.items() if one.signoff and one.group == "approved"}
    choices, cells = load_choices(session, campaign_id, signed), {}
    for view in {answers[key].round.id: answers[key].round for key in signed}.values():
        own = {key: signoff for key, signoff in signed.items() if signoff.round_id == view.id}
        deferrals = get_deferrals(session, view.id)
        for key, naming in _label_namings(session, actor, view, own, choices).items():
            added = msg("Yes") if view.frozen_at and key not in deferrals else msg("Not added yet")
            cells[key] = naming, added.render(actor.language) if answers[key].is_late else ""
    return cells


def write_board_csv(
    lines: Iterable[BoardRow],
    last_contacts: Mapping[str, LastContact],
    *,
    with_works: bool = True,
    namings: Mapping[str, str] | None = None,
) -> bytes:
    """Return the board's *lines* as CSV, with each member's progress, last contact, signers and answer.

    *last_contacts* maps each member id to its last contact. *namings* comes from `describe_namings`.
    """
    rows: list[list[str | int]] = []
    for line in lines:
        contact = last_contacts[line.member_id]
        names = [line.names.get(code, "") for code in ("en", "ja")]
        reminded_at = contact.reminders[-1].at if contact.reminders else None
        rows.append(
            [
                *names,
                line.category,
                line.progress.value,
                *([line.works] if with_works else []),
                _format_time(line.read_at),
                _format_time(line.answered_at),
                _format_time(contact.at),
                contact.code,
                " ".join(contact.lost),
                len(contact.reminders),
                _format_time(reminded_at),
                "; ".join(signer.name for signer in contact.signers),
                "; ".join(signer.email for signer in contact.signers),
                "; ".join(signer.email_state or "" for signer in contact.signers),
                "yes" if any(signer.is_locked for signer in contact.signers) else "",
                get_answer(line, contact),
                (namings or {}).get(line.member_id, ""),
            ]
        )
    header = [column for column in BOARD_COLUMNS if with_works or column != "works"]
    return spreadsheet_export.write_safe_csv([header, *rows])


def write_supporters_csv(session: Session, actor: Actor, *, campaign_id: str, letter_id: str = "") -> bytes:
    """Return the supporters of a campaign, or of one of its letters, as CSV. Empty if there are none."""
    queues = (
        find_queue(session, actor, letter_id=letter.id)
        for letter in drafting.list_letters(session, actor, campaign_id=campaign_id)
        if not letter.supplements and letter_id in {"", letter.id}
    )
    rows = [row.as_json() for queue in queues if queue for row in queue.rows]
    return (
        spreadsheet_export.write_safe_csv([list(rows[0]), *(list(row.values()) for row in rows)])
        if rows
        else b""
    )


def _format_time(at: datetime | None) -> str:
    return at.isoformat(timespec="seconds") if at else ""


def write_exhibits_csv(found: Iterable[evidence.ExhibitView]) -> bytes:
    """Return the details of the exhibits in *found* as CSV, without their files."""
    lines: list[list[str | int]] = [
        [
            exhibit.number,
            exhibit.title.get("en", ""),
            exhibit.title.get("ja", ""),
            exhibit.captured_at.isoformat(timespec="seconds") if exhibit.has_capture_time else "",
            exhibit.url or "",
            exhibit.product or "",
            exhibit.prompt or "",
            exhibit.file_name,
            exhibit.size,
            exhibit.sha256,
            exhibit.work or "",
        ]
        for exhibit in found
    ]
    return spreadsheet_export.write_safe_csv([EXHIBIT_COLUMNS, *lines])


# --- ZIP export ---


def request_campaign_export(
    session: Session, actor: Actor, *, campaign_id: str, zone: str = DateStyle().zone
) -> str:
    """Enqueue a background task that exports all of a campaign's tables as a ZIP. Return the task's id.

    The Who signed sheets give their dates in *zone*.
    """
    require_permission(actor, Permission.board_read)
    campaign = campaigns.get_campaign(session, actor, campaign_id)
    if campaign.collects_works:
        require_private_access(actor)
    name = get_localized_text(campaign.title, actor.language)
    return tasks.enqueue_task(
        session,
        actor,
        kind=CAMPAIGN_EXPORT_TASK,
        key=f"{CAMPAIGN_EXPORT_TASK}:{campaign_id}:{actor.language}",
        title=msg("Export all tables for “%(name)s” (.zip)", name=name),
        steps=(
            TaskStep(msg("Collect data"), 1),
            TaskStep(msg("Create files"), 6, ProgressUnit.files),
        ),
        payload={"campaign_id": campaign_id, "zone": zone},
        onward=NextLink(f"/campaigns/{campaign_id}/status", msg("View status")),
    )


def make_campaign_export_handler(files: TempFileStore) -> TaskHandler:
    """Return the export task's handler. It uses the requester's rights."""

    def export_tables(actor: Actor, payload: Mapping[str, Any], progress: TaskProgress) -> TaskResult:
        progress.step(0)
        style = DateStyle(actor.language, payload.get("zone", DateStyle().zone))
        paths = db.read(_collect_files, actor, campaign_id=payload["campaign_id"], style=style)
        progress.step(1)
        data = archive.build_zip(paths, actor.at, progress)
        progress(len(paths), len(paths))
        file = TaskFile(files.put(data), "campaign-tables.zip", "application/zip", len(data))
        summary = msg_plural(
            "The bundle contains %(n)s file.", "The bundle contains %(n)s files.", len(paths)
        )
        return TaskResult(lambda _session, _actor: summary, file)

    return export_tables


def _collect_files(
    session: Session, actor: Actor, *, campaign_id: str, style: DateStyle
) -> dict[str, Callable[[], bytes]]:
    board, contacts = load_all_companies(
        session, actor, progress.get_campaign_status(session, actor, campaign_id)
    )
    paths: dict[str, Callable[[], bytes]] = {
        "members.csv": partial(
            write_board_csv,
            board.lines,
            contacts,
            with_works=board.campaign.collects_works,
            namings=describe_namings(session, actor, board),
        ),
        "exhibits.csv": partial(
            write_exhibits_csv, evidence.list_exhibits(session, actor, campaign_id=campaign_id)
        ),
    }
    if supporters := write_supporters_csv(session, actor, campaign_id=campaign_id):
        paths["supporters.csv"] = lambda: supporters
    sheets, answers = {}, []
    for letter in drafting.list_letters(session, actor, campaign_id=campaign_id):
        if not letter.supplements:
            status = progress.get_letter_status(session, actor, board.campaign, letter)
            if status.round:
                answers += list_last_answers(session, actor, status)
                name = (
                    archive.sanitize_file_name(status.issue.reference)
                    if status.issue
                    else f"letter-{letter.number}"
                )
                sheets[f"who-signed/{name}.csv"] = _describe_round(status, status.round, actor.language)
                paths[f"who-signed/{name}.csv"] = partial(
                    db.read,
                    write_who_signed_csv,
                    actor,
                    campaign_id=campaign_id,
                    letter_id=letter.id,
                    style=style,
                )
    submissions = get_latest_submissions(session, campaign_id)
    names = member_names(session, list(submissions))
    listings = map_listings(session, answers) if submissions else {}
    for number, (member_id, submission) in enumerate(sorted(submissions.items()), start=1):
        name = archive.sanitize_file_name(f"{number:03d}-{names.get(member_id, {}).get('en', '')}")
        paths[f"works/{name}.csv"] = partial(
            _write_works_csv,
            actor,
            listings,
            campaign_id=campaign_id,
            member_id=member_id,
            submission_id=submission.id,
        )
    paths[archive.README] = _build_readme(board, sheets, paths, actor.language).encode
    return paths


def _describe_round(status: progress.CampaignStatus, view: RoundView, language: str) -> LazyMessage:
    subject = get_localized_text(view.subject, language)
    letter = f"{status.issue.reference} {subject}" if status.issue else subject
    return msg("%(letter)s (signing round %(n)s)", letter=letter, n=view.number)


def _build_readme(
    board: progress.CampaignStatus, sheets: Mapping[str, LazyMessage], paths: Collection[str], language: str
) -> str:
    """Explain the files among *paths*. *sheets* describes the letter of each Who signed sheet, by path."""
    scope = msg("Each company’s progress. The current letter has not been sent for signature.")
    if board.round:
        scope = msg(
            "Each company’s progress on this letter and round only: %(round)s",
            round=_describe_round(board, board.round, language),
        )
    contents = {
        "who-signed/": msg(
            "Who signed each letter, including its supplements, and how each company is named."
        ),
        **dict(sorted(sheets.items())),
        "members.csv": msg(
            "%(scope)s This file has coded values for programs. To read the answers, open who-signed/.",
            scope=scope,
        ),
        "supporters.csv": msg("Supporters of all the campaign’s letters."),
        "exhibits.csv": msg("Details of the exhibits, without their files."),
        "works/": msg(
            "Each company’s latest works list, with the listing that its owners’ signatures now allow. A "
            "work that no signature covers is withheld."
        ),
    }
    lines = [
        get_localized_text(board.campaign.title, language),
        msg(
            "Confidential: these files identify unnamed signatories. They are only for the association and "
            "its lawyers."
        ).render(language),
    ]
    for name, description in contents.items():
        if any(path.startswith(name) for path in paths):
            lines.append(f"{name}\n  {description.render(language)}")
    return "\n\n".join(lines) + "\n"


def _write_works_csv(
    actor: Actor,
    listings: Mapping[tuple[str, str], WorkListing],
    *,
    campaign_id: str,
    member_id: str,
    submission_id: str,
) -> bytes:
    rows = db.read(
        get_submitted_rows,
        actor,
        campaign_id=campaign_id,
        member_id=member_id,
        submission_id=submission_id,
    )
    return spreadsheet_export.write_csv(apply_listings(rows, member_id, listings), actor.language)
