"""The signoffs room as other rooms and its pages see it: use cases, queries, frozen values."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.signoffs import tally as signoff_tally
from portal.signoffs.amendment_rules import AnswerValidity
from portal.signoffs.answers.preparation import Prepared, prepare, two_people
from portal.signoffs.answers.preparation import latest as latest_prepared
from portal.signoffs.answers.service import answer_reservation, lift_reservation, receipt_of, sign, withdraw
from portal.signoffs.countersign import Signing, countersign, refuse, signing_as
from portal.signoffs.dto import Extension, Frozen, ReceiptView, ReminderView, RollLine, RoundView, SignoffView
from portal.signoffs.models import Decision, RollEntry, Round, RoundState, Signoff, Visibility
from portal.signoffs.quorum.evaluation import Tally, Verdict
from portal.signoffs.receipts import document
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.rounds.closing import (
    abandon_letter,
    cancel_round,
    close_due,
    close_due_rounds,
    close_round,
    freeze_for_issue,
)
from portal.signoffs.rounds.extension import early_demands, extend_round, extensions, show_less
from portal.signoffs.rounds.opening import open_round
from portal.signoffs.rounds.preview import Outlook, Seen, Terms, outlook
from portal.signoffs.rounds.reminders import reminders
from portal.signoffs.rounds.what_if import suppose
from portal.signoffs.tally import (
    carried_round,
    current_signoffs,
    history,
    roll,
    round_row,
    rounds_of,
    tally,
    verdict,
    waiting,
    withdrawn_since,
)

__all__ = [
    "Decision",
    "DisplayedDigests",
    "Extension",
    "Frozen",
    "MemberBallot",
    "Outlook",
    "Prepared",
    "ReceiptView",
    "ReminderView",
    "RollLine",
    "RoundView",
    "Seen",
    "Signing",
    "SignoffView",
    "Tally",
    "Terms",
    "Verdict",
    "Visibility",
    "abandon_letter",
    "answer_reservation",
    "ballot",
    "cancel_round",
    "carried_round",
    "close_due",
    "close_due_rounds",
    "close_round",
    "countersign",
    "current_signoffs",
    "early_demands",
    "extend_round",
    "extensions",
    "freeze_for_issue",
    "get_round",
    "history",
    "keeps_in",
    "latest_prepared",
    "leave_campaign",
    "lift_reservation",
    "open_round",
    "open_rounds",
    "outlook",
    "prepare",
    "proof_document",
    "proof_text",
    "receipt",
    "refuse",
    "reminders",
    "roll",
    "round_by_id",
    "rounds_of",
    "rounds_of_campaign",
    "show_less",
    "sign",
    "signing_as",
    "suppose",
    "tally",
    "two_people",
    "verdict",
    "waiting",
    "withdraw",
    "withdrawn_since",
]


STAY: Final = {
    RoundState.open: msg(
        "Your company is on the roll of an open vote. Decline there, and leave when it has ended."
    ),
    RoundState.carried: msg(
        "Your company has approved a letter that is carried, and the letter would go out in its name all the "
        "same. Withdraw the answer in the vote first, then leave."
    ),
}
"""Why a company cannot leave its campaign, by the state of the vote that keeps it."""


@dataclass(frozen=True)
class MemberBallot:
    """What one member sees of a round: its own line and acts, and of the others what the round allows.

    ``tally`` is None where nothing is shown; ``names``, where they are shown, those who approve and may be
    named publicly (`SignoffView.is_public`); the others are only counted.
    """

    round: RoundView
    line: RollLine
    acts: tuple[SignoffView, ...]
    stands: SignoffView | None
    tally: Tally | None
    names: tuple[Mapping[str, str], ...]
    signed_before: str | None
    """The revision the member approved last in an earlier round of the letter."""
    asked_anew: bool = False
    """Whether its approval does not count for the text as it was corrected since."""

    @property
    def answered(self) -> bool:
        """Whether nothing more is asked of the member in this vote."""
        return self.stands is not None and not self.asked_anew


def get_round(session: Session, act: Actor, *, round_id: str) -> RoundView:
    """A round: any for staff, for a member those it is on the roll of; `NotFound` else."""
    require_permission(act, Permission.round_read)
    row = round_row(session, round_id)
    if not act.is_staff and db.row(session, RollEntry, round_id, act.member_id or "") is None:
        raise NotFound
    return signoff_tally.round_view(session, row, reader=None if act.is_staff else act.member_id)


def round_by_id(session: Session, round_id: str) -> RoundView:
    """A round, for other rooms (no access check)."""
    return signoff_tally.round_view(session, round_row(session, round_id))


def rounds_of_campaign(session: Session, act: Actor, *, campaign_id: str) -> tuple[RoundView, ...]:
    """The campaign's rounds that the act may see, newest first.

    A member sees those with it on their roll, also after it has left the campaign.
    """
    require_permission(act, Permission.round_read)
    found: list[RoundView] = []
    if act.is_staff:
        for letter in drafting.letters_of(session, act, campaign_id=campaign_id):
            found += signoff_tally.rounds_of(session, letter.id)
    elif act.member_id is not None:
        found = [one for one in _of_member(session, act.member_id) if one.campaign_id == campaign_id]
    return tuple(sorted(found, key=lambda one: one.opened_at, reverse=True))


def ballot(session: Session, act: Actor, *, round_id: str) -> MemberBallot:
    """The round as the acting member sees it. Raises `NotFound` where it is not on the roll."""
    view = get_round(session, act, round_id=round_id)
    entry = db.row(session, RollEntry, round_id, act.member_id or "")
    if entry is None:
        raise NotFound
    acts = signoff_tally.history(session, round_id, entry.member_id)
    stands = acts[-1] if acts and acts[-1].voice is not None else None
    names: list[Mapping[str, str]] = []
    if view.visibility is Visibility.names:
        stand = signoff_tally.current_signoffs(session, round_id, act.at)
        named = {one.member_id for one in stand.values() if one.is_public}
        names = [line.names for line in signoff_tally.roll(session, round_id) if line.member_id in named]
    return MemberBallot(
        view,
        signoff_tally.roll_line(entry),
        acts,
        stands,
        None if view.visibility is Visibility.nothing else signoff_tally.tally(session, round_id, act.at),
        tuple(names),
        _signed_before(session, view.letter_id, entry.member_id, view.number),
        stands is not None and _is_stale(session, act, view, stands),
    )


def _is_stale(session: Session, act: Actor, view: RoundView, stands: SignoffView) -> bool:
    how = (
        signoff_tally.bearings(session, view.id, {stands.member_id: stands}, act.at)
        if view.amendments
        else {}
    )
    return how.get(stands.member_id) is AnswerValidity.stale


def signed_revision(session: Session, act: Actor, *, letter_id: str) -> str | None:
    """The revision of the letter that the acting member approved last; None where there is none."""
    require_permission(act, Permission.signoff_read)
    return None if act.member_id is None else _signed_before(session, letter_id, act.member_id)


@db.cached_query
def _signed_before(
    session: Session, letter_id: str, member_id: str, round_number: int | None = None
) -> str | None:
    """What the member approved last, in a round before that of this number if one is given."""
    approvals = (Decision.approve, Decision.approve_with_reservation)
    earlier = () if round_number is None else (Round.number < round_number,)
    signed = session.scalar(
        sa.select(Signoff.act)
        .join(Round, Signoff.round_id == Round.id)
        .where(
            Round.letter_id == letter_id,
            Signoff.member_id == member_id,
            Signoff.decision.in_(approvals),
            *earlier,
        )
        .order_by(Round.number.desc(), Signoff.sequence.desc())
        .limit(1)
    )
    return (
        None if signed is None else signoff_tally.text_of(session, letter_id, signed["shown"]["revision"]).id
    )


def receipt(session: Session, act: Actor, *, signoff_id: str) -> ReceiptView:
    """The receipt of an act: the member's own, any for staff; `NotFound` else."""
    require_permission(act, Permission.signoff_read)
    row = session.get(Signoff, signoff_id)
    if row is None or (not act.is_staff and act.member_id != row.member_id):
        raise NotFound
    return receipt_of(session, row)


def proof_text(session: Session, act: Actor, *, signoff_id: str) -> str | None:
    """The log proof (C2SP tlog-proof) of an act; None until a checkpoint covers it (some seconds)."""
    receipt(session, act, signoff_id=signoff_id)
    proof = log.proof_for(session, document.LOGGED, signoff_id)
    return None if proof is None else proof.text()


def proof_document(session: Session, act: Actor, *, signoff_id: str, vkey: str) -> Mapping[str, Any] | None:
    """Receipt, the text it is about, log proof and what opens the entry, for checking offline (`proving`).

    None until a checkpoint covers the entry (some seconds), or once its salt was erased.
    """
    view = receipt(session, act, signoff_id=signoff_id)
    proof = log.proof_for(session, document.LOGGED, signoff_id, vkey=vkey)
    opening = log.opening(session, document.LOGGED, signoff_id)
    if proof is None or opening is None:
        return None
    letter_id = view.signoff.act["round"]["letter"]
    text = drafting.revision_of(
        session, signoff_tally.text_of(session, letter_id, view.signoff.text).id
    ).document
    return document.proof_document(
        view.document, text=text.as_json(), proof=proof.text(), opening=opening, vkey=vkey
    )


def leave_campaign(
    session: Session, act: Actor, *, campaign_id: str, reason: str = ""
) -> campaigns.Participant:
    """The member leaves the campaign. Raises `Conflict` while a vote keeps it there (`keeps_in`)."""
    require_permission(act, Permission.campaign_leave, member_id=act.member_id)
    member_id = act.member_id or ""
    # Whoever opens a vote holds the campaign too: the roll is made before this member leaves, or after.
    campaigns.lock_campaign(session, campaign_id)
    if (vote := keeps_in(session, act, campaign_id=campaign_id)) is not None:
        raise Conflict(STAY[vote.state])
    return campaigns.leave(session, act, campaign_id=campaign_id, member_id=member_id, reason=reason)


def keeps_in(session: Session, act: Actor, *, campaign_id: str) -> RoundView | None:
    """The vote for which the acting member cannot leave the campaign now; None: it can.

    An open one with it on the roll: there its answer says what it wants to say (DESIGN §4). And a carried one
    that its approval stands in, until the letter has its number: leaving withdraws nothing, and the letter
    would go out in the company's name.
    """
    member_id = act.member_id or ""
    # The open ones first: a vote that is carried between the two questions is found by the second.
    for state in (RoundState.open, RoundState.carried):
        for view in _on_roll(session, member_id, Round.state == state, Round.frozen_at.is_(None)):
            if view.campaign_id == campaign_id and (
                state is RoundState.open or _signs(session, act, view, member_id)
            ):
                return view
    return None


def _signs(session: Session, act: Actor, view: RoundView, member_id: str) -> bool:
    """Whether the letter of a carried vote would go out with this member's approval."""
    stand = (
        signoff_tally.current_signoffs(session, view.id, act.at).get(member_id)
        if view.leads_to_letter
        else None
    )
    return stand is not None and stand.approves


def open_rounds(session: Session, member_id: str) -> tuple[RoundView, ...]:
    """The open rounds with this member on the roll, the nearest deadline first (for other rooms)."""
    return _on_roll(session, member_id, Round.state == RoundState.open)


def _on_roll(session: Session, member_id: str, *which: sa.ColumnElement[bool]) -> tuple[RoundView, ...]:
    """The rounds with this member on the roll, as it sees them, the nearest deadline first."""
    rows = session.scalars(
        sa.select(Round)
        .join(RollEntry, RollEntry.round_id == Round.id)
        .where(RollEntry.member_id == member_id, *which)
        .order_by(Round.deadline)
    )
    return tuple(signoff_tally.round_view(session, row, reader=member_id) for row in rows)


@db.cached_query
def _of_member(session: Session, member_id: str) -> tuple[RoundView, ...]:
    return _on_roll(session, member_id)
