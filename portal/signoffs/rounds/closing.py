"""End an open round: carry, pause, lapse or cancel it.

Each decision locks the round's row and recounts the votes in the same transaction. To avoid deadlocks, always
take locks in the order campaign, round, letter.

A round opened with ``pause_at_deadline`` stays open when it misses its deadline. While ``paused_at`` is set,
it cannot be approved: staff must first extend the deadline. The worker, extending and ending all pass through
`_close_if_due`, so a late worker does not change the outcome.
"""

from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.audit.hold import IS_HELD, find_hold, require_no_hold
from portal.campaigns.secrets import MEMBERS
from portal.campaigns.sharing import require_shareable
from portal.core.actor import Actor, require_permission, system_actor
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import join_messages, msg
from portal.core.permissions import Permission, Role
from portal.core.state_machine import transition
from portal.drafting import service as drafting
from portal.drafting.readdressing import restore_issued_address
from portal.members.invitations.officers import remind_invited_officers
from portal.members.seats.service import list_active_seats
from portal.signoffs import emails, tally
from portal.signoffs.dto import RoundView
from portal.signoffs.models import (
    IS_MEMBER,
    ROUND_TRANSITIONS,
    CloseCode,
    Countersigning,
    CountersigningState,
    RollEntry,
    Round,
    RoundState,
    Signoff,
    SnapshotEvent,
)
from portal.signoffs.preconditions import MAX_REASON
from portal.signoffs.receipts.document import format_evidence_time
from portal.signoffs.rounds import progress
from portal.signoffs.rounds.queries import build_round_view, list_roll_member_ids
from portal.signoffs.signed_works import snapshots
from portal.signoffs.signed_works.entries import get_signatures


def close_round(session: Session, actor: Actor, *, round_id: str, answers_checked: bool = False) -> RoundView:
    """Close the round early as carried. Raises `Conflict`, listing what is missing, without a quorum.

    The round also stays open while the missing answers could still defeat the quorum, and while signers
    check their answers after a recovery, unless staff confirm with *answers_checked* that they have asked.

    A round that is past its deadline or superseded is handled as in `close_round_if_due`.
    """
    require_permission(actor, Permission.round_close)
    row = db.lock_row(session, Round, round_id)
    drafting.lock_letter(session, row.letter_id)
    view = build_round_view(session, row)
    if row.state is RoundState.carried:
        return view  # A repeated request, or the deadline closed the round first.
    require_no_hold(session)
    if actor.at >= row.deadline or view.superseded or view.is_paused:
        return _close_if_due(session, actor, row)
    _require_objection_period_over(session, actor, view)
    verdict = tally.get_verdict(session, round_id, actor.at)
    if row.state is RoundState.open and not verdict.reached:
        raise Conflict(
            msg(
                "Quorum not met. Still needed: %(missing)s.",
                missing=join_messages(verdict.missing),
            )
        )
    if verdict.provisional:
        raise Conflict(
            msg("Outstanding answers could change the result. Wait until they arrive or the deadline passes.")
        )
    if (
        row.state is RoundState.open
        and not answers_checked
        and progress.find_checking_deadline(session, view, actor.at)
    ):
        raise Conflict(
            msg(
                "The system was restored from a backup, and companies are still checking their answers. To "
                "close signing now, confirm on Status that you have checked with each signatory."
            )
        )
    return _mark_carried(session, actor, row)


def end_paused_round(session: Session, actor: Actor, *, round_id: str) -> RoundView:
    """Let a round that missed its deadline lapse now, and email the members. Idempotent.

    Raises `Conflict` if the deadline has been extended meanwhile.
    """
    require_permission(actor, Permission.round_close)
    row = db.lock_row(session, Round, round_id)
    drafting.lock_letter(session, row.letter_id)
    if build_round_view(session, row).accepts_answers(actor.at):
        raise Conflict(
            msg("Another user has changed the deadline. Check the new deadline before you continue.")
        )
    require_no_hold(session)
    return _close_if_due(session, actor, row, may_pause=False)


def _require_objection_period_over(session: Session, actor: Actor, view: RoundView) -> None:
    """Raise `Conflict` while an approval awaits the end of an objection period: closing would drop it."""
    if view.state is RoundState.open and tally.get_pending_approvals(session, view.id, actor.at):
        raise Conflict(
            msg("Companies can still object to a correction. Close signing after the objection period.")
        )


def cancel_round(
    session: Session, actor: Actor, *, round_id: str, reason: str, notify: bool = True
) -> RoundView:
    """Cancel an open round and email the reason to its roll. Without *notify*, the caller does that."""
    require_permission(actor, Permission.round_cancel)
    row = db.lock_row(session, Round, round_id)
    reason = reason.strip()
    if not reason or len(reason) > MAX_REASON:
        raise ValidationError(
            [FieldError("reason", msg("Enter a reason in %(most)s characters or fewer.", most=MAX_REASON))]
        )
    require_shareable(session, actor, build_round_view(session, row).campaign_id, MEMBERS, {"reason": reason})
    return _mark_cancelled(session, actor, row, reason, notify=notify)


def close_round_if_due(session: Session, actor: Actor, round_id: str, *, notify: bool = True) -> RoundView:
    """Close a round whose deadline has passed: as carried if the quorum is met, otherwise as lapsed.

    A round with a `RoundView.decision_due` is paused until then instead of lapsing.

    Regardless of the deadline, a superseded round is cancelled and a finished one (`progress.is_finished`)
    is carried. Any other round is left unchanged. Without *notify*, the caller tells the members about a
    cancellation.
    """
    require_permission(actor, Permission.round_close)
    row = db.lock_row(session, Round, round_id)
    drafting.lock_letter(session, row.letter_id)
    return _close_if_due(session, actor, row, notify=notify)


def close_if_past_deadline(session: Session, actor: Actor, row: Round) -> None:
    """Close an overdue round before another action can change its result.

    This enforces the deadline even if the worker is late. Package-internal; the caller must hold the round's
    lock.
    """
    if row.state is RoundState.open and actor.at >= row.deadline:
        drafting.lock_letter(session, row.letter_id)
        _close_if_due(session, system_actor(actor.at, actor.language), row)


def close_if_finished(session: Session, actor: Actor, *, round_id: str) -> None:
    """Carry an open round that may be countersigned, as the system. The caller checks access."""
    row = db.lock_row(session, Round, round_id)
    drafting.lock_letter(session, row.letter_id)
    if progress.can_countersign_open_round(session, build_round_view(session, row), actor.at):
        require_no_hold(session)
        _mark_carried(session, system_actor(actor.at, actor.language), row, officer=actor)


def _close_if_due(
    session: Session, actor: Actor, row: Round, *, notify: bool = True, may_pause: bool = True
) -> RoundView:
    view = build_round_view(session, row)
    if row.state is not RoundState.open:
        return view
    if view.superseded:
        abandoned = drafting.load_letter(session, row.letter_id).abandoned_at is not None
        code = CloseCode.abandoned if abandoned else CloseCode.superseded
        return _mark_cancelled(session, actor, row, code, notify=notify)
    if (actor.at < row.deadline and not progress.is_finished(session, view, actor.at)) or find_hold(session):
        return view
    # The count at the deadline is final: a decline that is withdrawn during the pause cannot carry the round.
    if not view.is_paused and tally.get_verdict(session, row.id, actor.at).reached:
        return _mark_carried(session, actor, row)
    if may_pause and view.decision_due and actor.at < view.decision_due:
        return view if view.is_paused else _mark_paused(session, actor, row, view.decision_due)
    return _mark_lapsed(session, actor, row)


def _mark_paused(session: Session, actor: Actor, row: Round, until: datetime) -> RoundView:
    """Ask staff to extend or end the round. Members are not emailed."""
    row.paused_at = actor.at
    session.flush()
    view = build_round_view(session, row)
    facts = {
        "tally": tally.get_tally(session, row.id, actor.at).as_json(),
        "until": format_evidence_time(until),
    }
    log.append(session, actor, "signoffs:round:paused", row.id, facts)
    emails.notify_staff(
        session,
        actor,
        template="signoffs/deadline_missed",
        round_=view,
        roles=(Role.case_manager,),
        event_key=str(row.deadline.timestamp()),
        context=facts,
    )
    return view


def _mark_lapsed(session: Session, actor: Actor, row: Round) -> RoundView:
    _set_closed_state(row, actor, RoundState.lapsed)
    session.flush()
    take_snapshot(session, actor, row, SnapshotEvent.closed)
    verdict = tally.get_verdict(session, row.id, actor.at)
    view = build_round_view(session, row)
    log.append(session, actor, "signoffs:round:lapsed", row.id, {"tally": verdict.tally.as_json()})
    if view.collects_late_signatures:  # Nobody signed, and the letter itself is unaffected.
        return view
    emails.notify_members(
        session,
        actor,
        template="signoffs/lapsed",
        round_=view,
        member_ids=list_roll_member_ids(session, row.id),
    )
    _notify_supporters(session, actor, view)
    emails.notify_staff(
        session, actor, template="signoffs/lapsed_staff", round_=view, roles=(Role.case_manager,)
    )
    return view


def _mark_carried(session: Session, actor: Actor, row: Round, *, officer: Actor | None = None) -> RoundView:
    """Close the round and ask the officers to countersign, except the one who is closing it."""
    _set_closed_state(row, actor, RoundState.carried)
    if not row.reopenings:
        session.add(
            Countersigning(
                round_id=row.id, state=CountersigningState.open, quorum_lost=False, opened_at=actor.at
            )
        )
    session.flush()
    view = build_round_view(session, row)
    take_snapshot(session, actor, row, SnapshotEvent.closed)
    verdict = tally.get_verdict(session, row.id, actor.at)
    if not verdict.reached:  # Editing a works list does not take the round's lock.
        raise Conflict(msg("A works list changed while signing was being closed. Try again."))
    counts = verdict.tally.as_json()
    log.append(session, actor, "signoffs:round:carried", row.id, {"tally": counts})
    emails.notify_staff(
        session,
        officer or actor,
        template="signoffs/countersign",
        round_=view,
        roles=(Role.officer,),
        # The officers may already have been asked once, when a supplement's last company answered.
        event_key="due"
        if view.collects_late_signatures and actor.at >= row.deadline
        else str(row.reopenings or ""),
        context={"tally": counts},
        with_actor=False,
    )
    if (needed := view.officers_needed - len(list_active_seats(session, None, Role.officer))) > 0:
        remind_invited_officers(session, actor, view.opened_at, needed=needed)
    return view


def _mark_cancelled(
    session: Session, actor: Actor, row: Round, cause: str | CloseCode, *, notify: bool = True
) -> RoundView:
    """Cancel the round. *cause* is staff's free text, or a code that is translated for each reader."""
    _set_closed_state(row, actor, RoundState.cancelled)
    code, reason = (cause, None) if isinstance(cause, CloseCode) else (None, cause)
    row.close_code, row.close_reason = code, reason
    session.flush()
    view = build_round_view(session, row)
    log.append(session, actor, "signoffs:round:cancelled", row.id, {})
    emails.notify_members(
        session,
        actor,
        template="signoffs/cancelled",
        round_=view,
        member_ids=list_roll_member_ids(session, row.id) if notify else (),
        context={"reason": reason, "code": code and code.value},
    )
    if notify and code is not CloseCode.superseded:  # The next round asks them again.
        _notify_supporters(session, actor, view)
    return view


def _notify_supporters(session: Session, actor: Actor, view: RoundView) -> None:
    """Tell the supporters who signed that signing has ended. The reason is only for members."""
    answers = tally.get_latest_answers(session, view.id, supporters=True)
    emails.notify_members(
        session,
        actor,
        template="signoffs/supporter_dropped",
        round_=view,
        member_ids=[key for key, answer in answers.items() if answer.approves],
        context={"has_ended": True},
        event_key="ended",
    )


def abandon_letter(session: Session, actor: Actor, *, letter_id: str, notify: bool = True) -> None:
    """Abandon a letter and cancel any open round on it. Without *notify*, the caller tells the members.

    Raises `Conflict` if the letter already has a reference number.
    """
    require_permission(actor, Permission.letter_abandon)
    letter = drafting.load_letter(session, letter_id)
    drafting.lock_letter_campaign(session, letter_id)
    query = sa.select(Round.id).where(Round.letter_id == letter_id).order_by(Round.number)
    # Lock rounds before the letter, as elsewhere. This also waits for an issuance that holds a carried round.
    rows = [db.lock_row(session, Round, round_id) for round_id in session.scalars(query).all()]
    if any(row.frozen_at is not None for row in rows):
        raise Conflict(msg("The letter already has a reference number and cannot be discarded."))
    drafting.mark_letter_abandoned(session, actor, letter_id=letter_id)
    if letter.is_editable:
        restore_issued_address(session, actor, letter.campaign_id)
    if notify and all(row.state is not RoundState.open for row in rows):
        emails.notify_draft_discarded(session, actor, letter_id, letter.title)
    for row in rows:
        if row.state is RoundState.open:
            _mark_cancelled(session, actor, row, CloseCode.abandoned, notify=notify)


def take_snapshot(session: Session, actor: Actor, row: Round, event: SnapshotEvent) -> None:
    """Store what the schedule depends on now. Package-internal; the caller must hold the round's lock."""
    tally.finalize_lapses(session, actor, row)
    answers = tally.current_signoffs(session, row.id, actor.at)
    snapshots.save_snapshot(
        session,
        row.id,
        event,
        campaign_id=drafting.load_letter(session, row.letter_id).campaign_id,
        answers=answers.values(),
        approvals=get_signatures(session, build_round_view(session, row), actor.at).values(),
    )


def _set_closed_state(row: Round, actor: Actor, state: RoundState) -> None:
    row.state = transition(ROUND_TRANSITIONS, row.state, state, msg("This signing round"))
    row.closed_at, row.closed_by = actor.at, actor.person_id


def list_due_rounds(session: Session, actor: Actor) -> tuple[str, ...]:
    """Return the ids of the open rounds that `close_round_if_due` would close or pause now."""
    require_permission(actor, Permission.round_close)
    return tuple(row.id for row in _select_open_rounds(session) if _is_due(session, row, actor.at))


@db.prepared_query
def _select_open_rounds() -> sa.Executable:
    has_answered = sa.exists().where(
        Signoff.round_id == RollEntry.round_id, Signoff.member_id == RollEntry.member_id
    )
    awaits_answer = sa.exists().where(RollEntry.round_id == Round.id, IS_MEMBER, ~has_answered)
    query = sa.select(Round, awaits_answer.label("awaits_answer"))
    return query.where(Round.state == RoundState.open, ~IS_HELD).order_by(Round.deadline)


def _is_due(session: Session, row: Any, at: datetime) -> bool:
    """Check a row of `_select_open_rounds`. Its votes need no counting while a member has never answered."""
    view = build_round_view(session, row)
    if view.is_paused and view.decision_due:
        return at >= view.decision_due
    return not view.accepts_answers(at) or (not row.awaits_answer and progress.is_finished(session, view, at))


def close_due_rounds(actor: Actor) -> int:
    """Close each due round in its own transaction and return how many were due. Run by the worker."""
    round_ids = db.read(list_due_rounds, actor)
    for round_id in round_ids:
        db.run(close_round_if_due, actor, round_id)
    return len(round_ids)
