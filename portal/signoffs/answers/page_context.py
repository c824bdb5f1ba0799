"""Context for the sign-off page: changes the user has not seen, and who else can sign."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.permissions import POLICY, Permission, Role
from portal.drafting import read_confirmations
from portal.drafting import service as drafting
from portal.drafting.text import redline
from portal.members import service as members
from portal.signoffs.answers.history import get_earlier_consents
from portal.signoffs.answers.preparation import (
    PreparedAnswerView,
    get_latest_prepared_answer,
    requires_two_people,
)
from portal.signoffs.dto import RoundView
from portal.signoffs.models import RollEntry, Round
from portal.signoffs.receipts.document import DisplayedDigests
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


@dataclass(frozen=True)
class Colleagues:
    """Names of the member's signatories and managers, excluding the current user.

    ``can_prepare``: another user can prepare an answer. ``can_invite``: the user's own seat can invite one.
    """

    signatories: tuple[str, ...]
    managers: tuple[str, ...]
    can_prepare: bool = False
    can_invite: bool = False


@dataclass(frozen=True)
class SignoffPageContext:
    """User-specific context for the sign-off page.

    ``places``: the user can sign now. ``reviews``: the user can sign an answer prepared by a colleague.
    ``last_consents``: those of the member's latest approval of this letter, in any round.
    """

    since: UnseenChanges | None
    prepared: PreparedAnswerView | None
    two_people: bool
    places: bool
    reviews: bool
    colleagues: Colleagues
    last_consents: Mapping[str, Any] | None = None


def build_signoff_page_context(
    session: Session,
    act: Actor,
    *,
    view: RoundView,
    member_id: str,
    shown: DisplayedDigests,
    signed: str | None,
) -> SignoffPageContext:
    """Build the sign-off page's context. *signed* is the id of the last revision the member approved.

    A prepared answer whose digests differ from *shown* is ignored, so that nobody is prompted to sign it. The
    caller must check access.
    """
    prepared = get_latest_prepared_answer(session, view.id, member_id)
    if prepared is not None and not prepared.is_about(shown):
        prepared = None
    needs_two_people = requires_two_people(session, act)
    by_another = prepared is not None and prepared.person_id != act.person_id
    may_sign = act.may(Permission.signoff_place)
    return SignoffPageContext(
        since=_get_unseen_changes(session, act, view, member_id, signed),
        prepared=prepared,
        two_people=needs_two_people,
        places=may_sign and (by_another or not needs_two_people),
        reviews=may_sign and by_another,
        colleagues=_list_colleagues(session, act, member_id),
        last_consents=get_earlier_consents(session, view, member_id),
    )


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
        return _compare(session, view, earlier_id or view.opened_revision_id)
    drafts = select_current(view.letter_id, [member_id]).with_only_columns(SignatureRequest.draft_id)
    draft_id = session.scalar(drafts.where(~SignatureRequest.for_works))
    changes = _compare(session, view, draft_id or view.opened_revision_id)
    return changes and replace(changes, was_draft=draft_id not in {None, view.opened_revision_id})


def _get_unseen_changes(
    session: Session, act: Actor, view: RoundView, member_id: str, signed: str | None
) -> UnseenChanges | None:
    if signed is not None:
        return _compare(session, view, signed, was_approved=True)
    if (
        read := read_confirmations.get_last_read_revision(session, act, letter_id=view.letter_id)
    ) is not None:
        return _compare(session, view, read[0], read_at=read[1])
    return get_changes_since_last_round(session, view, member_id)


def _compare(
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
    notes = tuple(one.note for one in revisions if old.number < one.number <= new.number and one.note)
    return UnseenChanges(old.number, old.id, read_at, changes, notes, was_approved)


def _list_colleagues(session: Session, act: Actor, member_id: str) -> Colleagues:
    seats = members.list_active_seats(session, member_id)
    others = [seat for seat in seats if seat.person_id != act.person_id]
    own_roles = {role for seat in seats if seat.person_id == act.person_id for role in seat.roles}
    return Colleagues(
        signatories=tuple(seat.person_name for seat in others if Role.signatory in seat.roles),
        managers=tuple(seat.person_name for seat in others if Role.manager in seat.roles),
        can_prepare=any(seat.roles & POLICY[Permission.answer_prepare].roles for seat in others),
        can_invite=bool(own_roles & POLICY[Permission.invitation_send].roles),
    )
