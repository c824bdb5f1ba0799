"""Render unsealed PDFs of a letter: a draft for officers and staff, and the text that a signer previews.

A draft is built from the current state by the same functions as the letter, even while signing is open. It
has no reference, seal or register entry, is marked 草案 / DRAFT on every page, and is not retained.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.i18n.messages import msg
from portal.core.letter.record import FullRecord
from portal.core.permissions import Permission
from portal.document.document import Document
from portal.drafting.service import load_letter
from portal.letters.file_names import build_file_name
from portal.letters.installation import Installation
from portal.letters.issuance.approval import DraftTerms
from portal.letters.issuance.snapshot import add_expected_officers, build_expected_issuers, complete_delivery
from portal.letters.pdf.approval import ApprovalDetails
from portal.letters.pdf.letter import render_letter_pdf, render_text_pdf
from portal.letters.preflight import service as preflight
from portal.letters.preflight.findings import OVERDUE, PASSAGE, reject_blocking
from portal.letters.record import editions, images
from portal.letters.record import schema as records
from portal.letters.record.offsets import compute_utc_offsets
from portal.letters.record.presentation import describe_presentation
from portal.signoffs import tally
from portal.signoffs.countersigning.officer_names import (
    load_officer,
    map_expected_officers,
    translate_officer,
)
from portal.signoffs.dto import RollLine, RoundView
from portal.signoffs.rounds.frame import has_schedule
from portal.signoffs.rounds.freezing import preview_issuance
from portal.signoffs.rounds.queries import build_round_view, get_round_row
from portal.tasks import service as tasks
from portal.tasks.dto import NextLink, TaskFile, TaskStep
from portal.tasks.runner import TaskHandler, TaskProgress, TaskResult

DRAFT_TASK: Final = "letters.draft"
"""The background task kind that renders a long draft."""
MAX_INLINE_WORKS: Final = 2_000
"""Maximum number of works rendered within a request (about half a second; 100,000 take a minute)."""
MIMETYPE: Final = "application/pdf"
_HARMLESS_IN_DRAFTS: Final = frozenset({"seal", OVERDUE, PASSAGE})


@dataclass(frozen=True)
class DraftPdf:
    """The unsealed draft PDF of an edition, and its file name."""

    pdf: bytes
    name: str


def count_listed_works(session: Session, actor: Actor, *, round_id: str) -> int:
    """Return an upper bound on the number of works that approving members list, which drives the length."""
    require_permission(actor, Permission.countersignature_read)
    signoffs = tally.current_signoffs(session, round_id, _get_draft_time(session, actor, round_id))
    return sum(signoff.works for signoff in signoffs.values() if signoff.approves)


def render_draft(actor: Actor, *, round_id: str, edition: str, installation: Installation) -> DraftPdf:
    """Render an edition from the current state. Only reading the data needs a transaction.

    Raise `NotFound` for an unknown round or edition. Raise `Conflict` if the round cannot result in a letter,
    or if the preflight finds that the letter cannot be printed or would reveal what must stay hidden:
    officers must not sign what cannot be issued.
    """
    edition_kind = _parse_edition(edition)
    record, works = db.read(_build_draft_record, actor, round_id=round_id, installation=installation)
    projection, schedule = editions.project_record(record, edition_kind, works)
    pdf = render_letter_pdf(
        projection,
        schedule,
        images.load_record_images(projection, installation.files.get),
        installation.files.get,
    )
    return DraftPdf(pdf, build_file_name(projection, language=actor.language))


def _build_draft_record(
    session: Session, actor: Actor, *, round_id: str, installation: Installation
) -> tuple[FullRecord, list[records.ScheduledWork]]:
    require_permission(actor, Permission.countersignature_read)
    actor = replace(actor, at=_get_draft_time(session, actor, round_id))
    snapshot = preview_issuance(session, actor, round_id=round_id)
    checked = preflight.check_snapshot(session, actor, snapshot, installation)
    reject_blocking(finding for finding in checked.findings if finding.code not in _HARMLESS_IN_DRAFTS)
    letter = load_letter(session, snapshot.letter_id)
    officers = (
        [translate_officer(session, load_officer(session, actor), letter)]
        if actor.may(Permission.countersignature_place)
        else map_expected_officers(session, letter).values()
    )
    return add_expected_officers(checked.record, officers), checked.works


def _get_draft_time(session: Session, actor: Actor, round_id: str) -> datetime:
    """Return the time at which Status counts signatures, so that a correction does not empty the draft."""
    return max(actor.at, build_round_view(session, get_round_row(session, round_id)).displayed_at(actor.at))


def _parse_edition(name: str) -> records.EditionKind:
    if name not in {edition.value for edition in records.EditionKind}:
        raise NotFound
    return records.EditionKind(name)


# --- Background rendering of long drafts ---


def enqueue_draft(session: Session, actor: Actor, *, round_id: str, edition: str) -> str:
    """Enqueue a task to render a long draft and return its ID.

    Raise the errors of `render_draft` that can be detected in advance.
    """
    edition_kind = _parse_edition(edition)
    preview_issuance(session, actor, round_id=round_id)
    return tasks.enqueue_task(
        session,
        actor,
        kind=DRAFT_TASK,
        key=f"{DRAFT_TASK}:{round_id}:{edition_kind}",
        title=msg("Draft letter"),
        steps=(TaskStep(msg("Generate draft PDF"), 1),),
        payload={"round_id": round_id, "edition": edition_kind.value},
        onward=NextLink(f"/rounds/{round_id}", msg("Back to letter")),
    )


def make_draft_handler(installation: Installation) -> TaskHandler:
    """Return the read-only task handler that renders a draft with the requester's permissions."""

    def handler(actor: Actor, payload: Mapping[str, Any], progress: TaskProgress) -> TaskResult:
        progress.step(0)
        rendered = render_draft(
            actor, round_id=payload["round_id"], edition=payload["edition"], installation=installation
        )
        file = TaskFile(installation.passing.put(rendered.pdf), rendered.name, MIMETYPE, len(rendered.pdf))
        return TaskResult(lambda _session, _actor: msg("The draft PDF is ready."), file)

    return handler


# --- The signer's preview ---


def render_signer_preview(
    view: RoundView | DraftTerms,
    document: Document,
    at: datetime,
    installation: Installation,
    time_zone: str | None = None,
    roll: Iterable[RollLine] = (),
    *,
    details: ApprovalDetails | None = None,
) -> bytes:
    """Render a round's text as a draft. It shows the joint issuers on the *roll*, but never an answer."""
    zone = time_zone or installation.settings.timezone
    frame, languages = view.frame, tuple(document.languages)
    issuers = build_expected_issuers(roll, frame, languages)
    letter = records.LetterContent(
        reference="",
        draft=f"{at:%Y-%m-%dT%H:%M:%SZ}",
        date=at.astimezone(ZoneInfo(zone)).date().isoformat(),
        languages=languages,
        prevails=document.prevails,
        rehearsal=installation.settings.rehearsal,
        association=frame["association"],
        addressee=frame["addressee"],
        delivery=complete_delivery(frame["delivery"], languages),
        subject=dict(document.subject),
        revision={"number": view.revision_number, "digest": view.revision_digest},
        sections=document.as_json()["sections"],
        pdf=document.as_json().get("pdf"),
        subject_style=document.as_json().get("subject_style"),
        quorum={
            "rule": {},
            "sentence": dict.fromkeys(languages, "-"),
            "verdict": "not_reached",
            "tally": {"approved": len(issuers)},
        },
        order={"rule": frame["order"], "sentence": dict.fromkeys(languages, "-")},
        mandate={"text": view.consent_texts["texts"]["mandate"]},
        log=installation.log_facts(),
        seal=installation.seal_facts(),
        verify_url="",
        paper=frame.get("paper") or "a4",
        annexed=frame.get("translation") == "annex",
        has_schedule=details is not None and has_schedule(frame),
        options=describe_presentation(frame, zone),
    )
    record = records.build_full_record(letter, issuers, (), salt="0" * 64)
    projection, _schedule = editions.project_record(record, records.EditionKind.addressee, ())
    projection["exhibits"] = details.exhibits if details else []
    projection["utc_offsets"] = compute_utc_offsets(projection)
    return render_text_pdf(
        projection,
        images.load_record_images(projection, installation.files.get),
        details,
        installation.files.get,
    )
