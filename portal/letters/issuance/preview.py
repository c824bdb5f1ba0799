"""Render a draft PDF of the letter as it would be issued now, for officers and staff.

A draft is built from the current state by the same functions as the letter, even while the vote is open. It
has no reference, seal or register entry, is marked 草案 / DRAFT on every page, and is not retained.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.letters.installation import Installation
from portal.letters.issuance import snapshot
from portal.letters.pdf.letter import letter_pdf
from portal.letters.record import images
from portal.letters.record import schema as records
from portal.signoffs import tally
from portal.signoffs.rounds import closing
from portal.tasks import service as tasks
from portal.tasks.service import File, NextLink, Progress, Step, TaskResult, Work

DRAFT: Final = "letters.draft"
"""The background task kind that renders a long draft."""
AT_ONCE: Final = 2_000
"""Maximum number of works rendered within a request (about half a second; 100,000 take a minute)."""
MIMETYPE: Final = "application/pdf"


@dataclass(frozen=True)
class Draft:
    """The unsealed draft PDF of an edition, and its file name."""

    pdf: bytes
    name: str


def works_listed(session: Session, act: Actor, *, round_id: str) -> int:
    """Return an upper bound on the number of works that approving members list, which drives the length."""
    require_permission(act, Permission.countersignature_read)
    return sum(
        signoff.works
        for signoff in tally.current_signoffs(session, round_id, act.at).values()
        if signoff.approves
    )


def draft(act: Actor, *, round_id: str, edition: str, house: Installation) -> Draft:
    """Render an edition from the current state. Only reading the data needs a transaction.

    Raise `NotFound` for an unknown round or edition. Raise `Conflict` if the vote cannot result in a letter,
    or if the carried text names a company that must stay hidden: officers must not sign what cannot be
    issued.
    """
    edition_kind = _edition(edition)
    full, listed, revision = db.read(_record, act, round_id=round_id, house=house)
    projection, schedule = records.project(full, edition_kind, listed)
    pdf = letter_pdf(projection, schedule, images.fetched(projection, house.files.get))
    return Draft(pdf, f"draft.revision-{revision}.{edition_kind}.pdf")


def _record(
    session: Session, act: Actor, *, round_id: str, house: Installation
) -> tuple[Mapping[str, Any], list[records.ScheduledWork], int]:
    frozen = closing.as_it_stands(session, act, round_id=round_id)
    full, listed = snapshot.record_of(session, act, frozen, None, house)
    if tally.carried_round(session, frozen.letter_id) is not None:
        snapshot.refuse_hidden_names(full)
    return full, listed, frozen.revision_number


def _edition(name: str) -> records.Edition:
    if name not in {edition.value for edition in records.Edition}:
        raise NotFound
    return records.Edition(name)


# --- Background rendering of long drafts ---


def ask(session: Session, act: Actor, *, round_id: str, edition: str) -> str:
    """Enqueue a task to render a long draft and return its ID.

    Raise the errors of `render_draft` that can be detected in advance.
    """
    edition_kind = _edition(edition)
    closing.as_it_stands(session, act, round_id=round_id)
    return tasks.ask(
        session,
        act,
        kind=DRAFT,
        key=f"{DRAFT}:{round_id}:{edition_kind}",
        title=msg("Draft of the letter, addressee edition (PDF)")
        if edition_kind is records.Edition.addressee
        else msg("Draft of the letter, public edition (PDF)"),
        steps=(Step(msg("Set the draft"), 1),),
        payload={"round_id": round_id, "edition": edition_kind.value},
        onward=NextLink(f"/rounds/{round_id}/countersign", msg("Back to the vote")),
    )


def drafter(house: Installation) -> Work:
    """Return the read-only task handler that renders a draft with the requester's permissions."""

    def make(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        rendered = draft(act, round_id=payload["round_id"], edition=payload["edition"], house=house)
        file = File(house.passing.put(rendered.pdf), rendered.name, MIMETYPE, len(rendered.pdf))
        return TaskResult(lambda _session, _act: msg("The draft is ready."), file)

    return make
