"""Find what has changed in a letter since a company last signed it, read it or was sent it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.drafting import read_confirmations
from portal.drafting import service as drafting
from portal.drafting.text import redline
from portal.signoffs.dto import RoundView
from portal.signoffs.models import RollEntry, Round
from portal.signoffs.requests.dispatch import select_current
from portal.signoffs.requests.models import SignatureRequest


@dataclass(frozen=True)
class UnseenChanges:
    """The changes since revision ``number``, by language, and the ``notes`` that give their reasons.

    That revision is the last one that the member approved (``was_approved``), or else the last one that the
    user read (at ``read_at``), or else the last one that the member was asked to sign or to comment
    on (``was_draft``).
    """

    number: int
    revision_id: str
    read_at: datetime | None
    changes: Mapping[str, Sequence[redline.RedlineGroup]]
    notes: tuple[str, ...] = ()
    was_approved: bool = False
    was_draft: bool = False


def get_changes_since_last_round(session: Session, view: RoundView, member_id: str) -> UnseenChanges | None:
    """Return the changes since the member was last asked to sign or to comment, whatever it answered.

    This is for personal links, which must not reveal the member's answers. The caller must check access.
    """
    earlier_id = view.number > 1 and session.scalar(
        sa.select(Round.revision_id)
        .join(RollEntry, RollEntry.round_id == Round.id)
        .where(
            Round.letter_id == view.letter_id, Round.number < view.number, RollEntry.member_id == member_id
        )
        .order_by(Round.number.desc())
        .limit(1)
    )
    if earlier_id or view.revision_number == 1:
        return _compare_revisions(session, view, earlier_id or view.opened_revision_id)
    drafts = select_current(view.letter_id, [member_id]).with_only_columns(SignatureRequest.draft_id)
    draft_id = session.scalar(drafts.where(~SignatureRequest.for_works))
    changes = _compare_revisions(session, view, draft_id or view.opened_revision_id)
    return changes and replace(changes, was_draft=draft_id not in {None, view.opened_revision_id})


def get_unseen_changes(
    session: Session, act: Actor, view: RoundView, member_id: str, approved_id: str | None
) -> UnseenChanges | None:
    if approved_id is not None:
        return _compare_revisions(session, view, approved_id, was_approved=True)
    if (
        read := read_confirmations.get_last_read_revision(session, act, letter_id=view.letter_id)
    ) is not None:
        return _compare_revisions(session, view, read[0], read_at=read[1])
    return get_changes_since_last_round(session, view, member_id)


def _compare_revisions(
    session: Session,
    view: RoundView,
    base_id: str,
    *,
    read_at: datetime | None = None,
    was_approved: bool = False,
) -> UnseenChanges | None:
    if base_id == view.revision_id:
        return None
    old, new = drafting.load_revision(session, base_id), drafting.load_revision(session, view.revision_id)
    if old.number > new.number:
        return None
    changes = {
        code: redline.group_redline_rows(redline.compare_documents(old.document, new.document, code))
        for code in new.document.languages
    }
    revisions = reversed(drafting.load_letter(session, view.letter_id).revisions)
    notes = tuple(
        revision.note
        for revision in revisions
        if old.number < revision.number <= new.number and revision.note
    )
    return UnseenChanges(old.number, old.id, read_at, changes, notes, was_approved)
