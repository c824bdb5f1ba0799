"""Find what has changed in a letter since a company last signed it, read it or was sent it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns.recipients import list_address_lines
from portal.campaigns.service import load_campaign
from portal.core.actor import Actor
from portal.core.letter.address_blocks import is_same_address, list_all_copies
from portal.core.letter.addressee import Addressee
from portal.document import redline
from portal.drafting import read_confirmations
from portal.drafting import service as drafting
from portal.drafting.discussion.policy import find_last_discussed
from portal.drafting.sent_drafts import list_sent_addressees, omit_addresses, select_sent_drafts
from portal.members.member_merge import list_company_ids
from portal.signoffs.dto import RoundView
from portal.signoffs.models import RollEntry, Round
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.stage import Stage


@dataclass(frozen=True, kw_only=True)
class UnseenChanges:
    """The changes since revision ``number``, by language, and the ``notes`` that give their reasons.

    That revision is the last one that the member approved (``was_approved``), or else the last one that the
    user read or the member commented on (at ``read_at``), or else the last one that the member was asked to
    sign or to comment on (``was_draft``).
    """

    number: int
    revision_id: str
    read_at: datetime | None
    changes: Mapping[str, Sequence[redline.RedlineGroup]]
    notes: tuple[str, ...] = ()
    was_approved: bool = False
    was_draft: bool = False


@dataclass(frozen=True)
class Recipients:
    """The lines that name a letter's recipients, which a statement lacks, and those who get a copy."""

    lines: Sequence[str]
    cc: Sequence[str]


def find_recipient_change(
    session: Session, view: RoundView | Stage, member_id: str
) -> tuple[Recipients, Recipients] | None:
    """Return the recipients of the newest draft that the member was sent for others, and the current ones.

    This reveals nothing about the member's answers. The caller must check access.
    """
    round_ = view if isinstance(view, RoundView) else view.round
    for old in list_sent_addressees(session, view.letter_id, member_id):
        new = round_.frame["addressee"] if round_ else load_campaign(session, view.campaign_id).addressee
        if _is_readdressed(old, new):
            return _describe_recipients(old), _describe_recipients(new)
    return None


def _is_readdressed(old: Addressee, new: Addressee) -> bool:
    """Return True unless the draft had the same recipients and copies. Postal lines are not recorded."""
    is_same = is_same_address(omit_addresses(old), omit_addresses(new))
    return not is_same or list_all_copies(old) != list_all_copies(new)


def _describe_recipients(addressee: Addressee) -> Recipients:
    return Recipients(list_address_lines(omit_addresses(addressee)), list_all_copies(addressee))


def get_changes_since_last_round(
    session: Session, view: RoundView | Stage, member_id: str
) -> UnseenChanges | None:
    """Return the changes since the previous version that the member was sent, whatever it answered.

    *view* is a round, or the stage of a draft. This is for personal links, which must not reveal the member's
    answers. The caller must check access.
    """
    round_ = view if isinstance(view, RoundView) else None
    if round_ and round_.revision_number == 1:
        return None
    sent_id = _get_first_revision(session, round_, member_id) if round_ else view.revision_id
    ids = [revision.id for revision in drafting.load_letter(session, view.letter_id).revisions]
    older_ids, member_ids = ids[ids.index(sent_id) + 1 :], list_company_ids(session, member_id)
    rounds = sa.select(Round.revision_id).join(RollEntry, RollEntry.round_id == Round.id)
    rounds = rounds.where(Round.letter_id == view.letter_id, RollEntry.member_id.in_(member_ids))
    asked_to_sign = set(session.scalars(rounds.where(Round.number < round_.number) if round_ else rounds))
    requested = sa.select(SignatureRequest.draft_id).filter_by(draft_id=sent_id, member_id=member_id)
    received = {*asked_to_sign, *session.scalars(select_sent_drafts(older_ids, member_ids).union(requested))}
    # A request to sign a text that the company was already asked about shows only later corrections.
    candidates = [sent_id, *older_ids] if round_ else older_ids
    base_id = next((key for key in candidates if key in received), sent_id)
    changes = _compare_revisions(session, view, base_id)
    return changes and replace(changes, was_draft=base_id not in {sent_id, *asked_to_sign})


def _get_first_revision(session: Session, view: RoundView, member_id: str) -> str:
    """Return the id of the round's revision at the time when the member was put on its roll."""
    added_at = view.amendments and session.get_one(RollEntry, (view.id, member_id)).added_at
    earlier = [change.revision_id for change in view.amendments if added_at and change.at < added_at]
    return earlier[-1] if earlier else view.opened_revision_id


def get_unseen_changes(
    session: Session, actor: Actor, view: RoundView | Stage, member_id: str, approved_id: str | None
) -> UnseenChanges | None:
    if approved_id is not None:
        return _compare_revisions(session, view, approved_id, was_approved=True)
    if isinstance(view, RoundView) and view.revision_number == 1:
        return None
    confirmed = read_confirmations.get_last_read_revision(session, actor, letter_id=view.letter_id)
    if read := confirmed or find_last_discussed(session, view.letter_id, member_id):
        return _compare_revisions(session, view, read[0], read_at=read[1])
    return get_changes_since_last_round(session, view, member_id)


def _compare_revisions(
    session: Session,
    view: RoundView | Stage,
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
    changes = redline.compare_languages(old.document, new.document)
    revisions = reversed(drafting.load_letter(session, view.letter_id).revisions)
    notes = tuple(
        revision.note
        for revision in revisions
        if old.number < revision.number <= new.number and revision.note
    )
    return UnseenChanges(
        number=old.number,
        revision_id=old.id,
        read_at=read_at,
        changes=changes,
        notes=notes,
        was_approved=was_approved,
    )
