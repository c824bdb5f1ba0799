"""Find what staff and officers should know about a round's approvals before the letter is issued."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.members.seats.departures import Departure, DepartureKind, list_departures
from portal.signoffs import tally
from portal.signoffs.dto import RoundView, SignoffView
from portal.signoffs.models import Decision
from portal.signoffs.offline.queries import PendingWithdrawal, list_pending_withdrawals
from portal.signoffs.preconditions import get_removal_error
from portal.signoffs.requests.service import list_revoked_signers


@dataclass(frozen=True)
class SignerChange:
    """A current approval whose signer can no longer sign for the company."""

    approval: SignoffView
    kind: DepartureKind
    reason: str = ""

    @property
    def is_doubtful(self) -> bool:
        """Whether the signer may never have had authority, as opposed to having left in the ordinary way."""
        return self.kind is not DepartureKind.left


@dataclass(frozen=True)
class VoidedApproval:
    """An approval, its voiding, and the decline or abstention that it had replaced, if any."""

    approval: SignoffView
    voiding: SignoffView
    replaced: SignoffView | None


@dataclass(frozen=True)
class ApprovalReview:
    """A round's approvals. Only ``voided`` is filled once approvals can no longer be removed."""

    voided: tuple[VoidedApproval, ...] = ()
    removable: tuple[SignoffView, ...] = ()
    signer_changes: tuple[SignerChange, ...] = ()
    pending_withdrawals: tuple[PendingWithdrawal, ...] = ()


def review_approvals(session: Session, act: Actor, *, view: RoundView) -> ApprovalReview:
    """Return the review of a round. It is empty for anyone but staff."""
    if not act.is_staff:
        return ApprovalReview()
    voided = list_voided_approvals(session, view.id)
    if get_removal_error(view) is not None:
        return ApprovalReview(voided)
    approvals = tuple(
        signoff for signoff in tally.get_latest_answers(session, view.id).values() if signoff.approves
    )
    changes = tuple(_list_signer_changes(session, view, approvals))
    return ApprovalReview(voided, approvals, changes, list_pending_withdrawals(session, view.id))


def list_voided_approvals(session: Session, round_id: str) -> tuple[VoidedApproval, ...]:
    """Return the round's voided approvals, oldest voiding first."""
    voided = [
        VoidedApproval(approval, voiding, find_replaced_answer(session, approval))
        for member_id in tally.list_members_with_withdrawals(session, round_id)
        for approval, voiding in pairwise(tally.list_signoff_history(session, round_id, member_id))
        if voiding.voided
    ]
    return tuple(sorted(voided, key=lambda entry: entry.voiding.at))


def find_replaced_answer(session: Session, approval: SignoffView) -> SignoffView | None:
    """Return the decline or abstention that an approval replaced, looking past earlier approvals."""
    history = tally.list_signoff_history(session, approval.round_id, approval.member_id)
    earlier = (old for old in reversed(history) if old.sequence < approval.sequence and not old.approves)
    replaced = next(earlier, None)
    return None if replaced is None or replaced.decision is Decision.withdraw else replaced


def _list_signer_changes(
    session: Session, view: RoundView, approvals: Sequence[SignoffView]
) -> Iterator[SignerChange]:
    departures: dict[tuple[str, str], list[Departure]] = {}
    for departure in list_departures(session, since=view.opened_at):
        departures.setdefault((departure.member_id, departure.person_id), []).append(departure)
    revoked = list_revoked_signers(session, view.id)
    for approval in approvals:
        if approval.recorded:
            continue
        evidence = approval.act["evidence"]
        if request := evidence.get("signature_request"):
            if request["id"] in revoked:
                yield SignerChange(approval, DepartureKind.removed)
            continue
        own = departures.get((approval.member_id, evidence["person"]["id"]), ())
        if later := [departure for departure in own if departure.at >= approval.at]:
            yield SignerChange(approval, later[0].kind, later[0].reason)
