"""The letter as it would look if it were issued now: for officers, and for staff while the vote runs.

A draft is made by the very functions that make the letter, from what stands at the moment. It has no
reference, no seal and no place in the register, says 草案 / DRAFT on every page, and nothing of it is kept.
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
"""The kind of errand that sets a long draft."""
AT_ONCE: Final = 2_000
"""Works up to which a draft is set while the reader waits: about half a second; 100,000 take a minute."""
MIMETYPE: Final = "application/pdf"


@dataclass(frozen=True)
class Draft:
    """One edition as it would look: its unsealed PDF, and what to call the file."""

    pdf: bytes
    name: str


def works_listed(session: Session, act: Actor, *, round_id: str) -> int:
    """How many works the approving members bring at most: what makes a letter long."""
    require_permission(act, Permission.countersignature_read)
    return sum(
        one.works for one in tally.current_signoffs(session, round_id, act.at).values() if one.approves
    )


def draft(act: Actor, *, round_id: str, edition: str, house: Installation) -> Draft:
    """The edition made from what stands now. Runs outside any transaction but for reading.

    Raises `NotFound` for an unknown round or edition, `Conflict` where the vote leads to no letter, or where
    the carried text names a company that must not be named: the officers must not sign what cannot be issued.
    """
    wanted = _edition(edition)
    full, listed, revision = db.read(_record, act, round_id=round_id, house=house)
    projection, schedule = records.project(full, wanted, listed)
    pdf = letter_pdf(projection, schedule, images.fetched(projection, house.files.get))
    return Draft(pdf, f"draft.revision-{revision}.{wanted}.pdf")


def _record(
    session: Session, act: Actor, *, round_id: str, house: Installation
) -> tuple[Mapping[str, Any], list[records.ScheduledWork], int]:
    stands = closing.as_it_stands(session, act, round_id=round_id)
    full, listed = snapshot.record_of(session, act, stands, None, house)
    if tally.carried_round(session, stands.letter_id) is not None:
        snapshot.refuse_hidden_names(full)
    return full, listed, stands.revision_number


def _edition(name: str) -> records.Edition:
    if name not in {one.value for one in records.Edition}:
        raise NotFound
    return records.Edition(name)


# --- long ones, by the worker ---------------------------------------------------------------------


def ask(session: Session, act: Actor, *, round_id: str, edition: str) -> str:
    """Have the worker set a long draft; the errand's id. Raises what `draft` raises for what is known now."""
    wanted = _edition(edition)
    closing.as_it_stands(session, act, round_id=round_id)
    return tasks.ask(
        session,
        act,
        kind=DRAFT,
        key=f"{DRAFT}:{round_id}:{wanted}",
        title=msg("Draft of the letter, addressee edition (PDF)")
        if wanted is records.Edition.addressee
        else msg("Draft of the letter, public edition (PDF)"),
        steps=(Step(msg("Set the draft"), 1),),
        payload={"round_id": round_id, "edition": wanted.value},
        onward=NextLink(f"/rounds/{round_id}/countersign", msg("Back to the vote")),
    )


def drafter(house: Installation) -> Work:
    """Sets a draft with the rights of whoever asked; changes nothing."""

    def make(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        progress.step(0)
        made = draft(act, round_id=payload["round_id"], edition=payload["edition"], house=house)
        file = File(house.passing.put(made.pdf), made.name, MIMETYPE, len(made.pdf))
        return TaskResult(lambda _session, _act: msg("The draft is ready."), file)

    return make
