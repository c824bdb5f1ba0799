"""Reply to a reservation, and lift it.

A change first closes an expired round as of its deadline, so that a late worker cannot let it change the
result. Reservations can be settled only until the first countersignature, because lifting one could add a
name that the officer did not see.
"""

from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns.secrets import Reader
from portal.campaigns.sharing import require_shareable
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.errors import Conflict, NotFound, StaleDataError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission, Role
from portal.core.state_machine import transition
from portal.signoffs import emails, tally
from portal.signoffs.dto import ReservationView, RoundView
from portal.signoffs.models import (
    RESERVATION_TRANSITIONS,
    Reservation,
    ReservationState,
    Round,
    Signoff,
)
from portal.signoffs.preconditions import (
    validate_reason,
)
from portal.signoffs.requests.former_signers import require_not_replaced_in_round
from portal.signoffs.rounds.closing import close_if_past_deadline
from portal.signoffs.rounds.queries import build_round_view
from portal.signoffs.seat_check import require_live_seat

RESERVATION_CHANGED_MESSAGE: Final = msg("The association’s reply has changed. Read the updated reply.")


def answer_reservation(
    session: Session, actor: Actor, *, reservation_id: str, answer: str, round_id: str | None = None
) -> ReservationView:
    """Record staff's answer to a reservation. It can be replaced until the reservation is lifted.

    Raises `NotFound` if *round_id* is given and the reservation belongs to another round.
    """
    require_permission(actor, Permission.reservation_answer)
    reservation, signoff = _lock_reservation(session, reservation_id, round_id)
    view = _require_unsettled(session, actor, signoff.round_id)
    validate_reason(answer, field="answer")
    require_shareable(session, actor, view.campaign_id, Reader.member(signoff.member_id), {"answer": answer})
    reservation.state = transition(
        RESERVATION_TRANSITIONS, reservation.state, ReservationState.answered, msg("The reservation")
    )
    reservation.answer = answer.strip()
    reservation.answered_at, reservation.answered_by = actor.at, actor.person_id
    session.flush()
    log.append(session, actor, "signoffs:reservation:answered", reservation.id, {"round": signoff.round_id})
    emails.notify_members(
        session,
        actor,
        template="signoffs/answered",
        round_=view,
        member_ids=[signoff.member_id],
        roles=(Role.signatory, Role.manager),
        event_key=tally.to_reservation_view(reservation).digest,
    )
    return tally.to_reservation_view(reservation)


def lift_reservation(
    session: Session, actor: Actor, *, reservation_id: str, expected_digest: str, round_id: str | None = None
) -> ReservationView:
    """Lift a reservation, so that the member's approval counts unconditionally.

    *expected_digest* is the `ReservationView.digest` that was displayed. Raises `StaleDataError` if staff's
    answer has changed since, `Conflict` if the reservation is no longer current, and `NotFound` if *round_id*
    is given and the reservation belongs to another round.
    """
    binding = step_up_binding(reservation_id, expected_digest)
    require_permission(actor, Permission.reservation_lift, binding=binding)
    reservation, signoff = _lock_reservation(session, reservation_id, round_id)
    require_permission(actor, Permission.reservation_lift, member_id=signoff.member_id, binding=binding)
    row = session.get_one(Round, signoff.round_id)
    require_live_seat(session, actor, Permission.reservation_lift, frame=row.frame)
    require_not_replaced_in_round(session, actor, row)
    _require_unsettled(session, actor, signoff.round_id)
    current = tally.get_latest_answers_for(session, signoff.round_id, [signoff.member_id]).get(
        signoff.member_id
    )
    if current is None or current.id != signoff.id:
        raise Conflict(msg("This reservation has been superseded by your company’s later answer."))
    new_state = transition(
        RESERVATION_TRANSITIONS, reservation.state, ReservationState.lifted, msg("The reservation")
    )
    if expected_digest != tally.to_reservation_view(reservation).digest:
        raise StaleDataError(RESERVATION_CHANGED_MESSAGE)
    reservation.state = new_state
    reservation.lifted_at, reservation.lifted_by = actor.at, actor.person_id
    session.flush()
    log.append(session, actor, "signoffs:reservation:lifted", reservation.id, {"round": signoff.round_id})
    return tally.to_reservation_view(reservation)


def _lock_reservation(
    session: Session, reservation_id: str, round_id: str | None
) -> tuple[Reservation, Signoff]:
    """Lock the reservation's round and return the reservation and its sign-off."""
    reservation = session.get(Reservation, reservation_id)
    if reservation is None:
        raise NotFound
    signoff = session.get_one(Signoff, reservation.signoff_id)
    if round_id is not None and signoff.round_id != round_id:
        raise NotFound
    db.lock_row(session, Round, signoff.round_id)
    session.refresh(reservation)
    return reservation, signoff


def _require_unsettled(session: Session, actor: Actor, round_id: str) -> RoundView:
    """Return the locked round. Raises `Conflict` if its reservations can no longer change."""
    row = session.get_one(Round, round_id)
    close_if_past_deadline(session, actor, row)
    view = build_round_view(session, row)
    if not view.can_resolve_reservations:
        raise Conflict(msg("Signing has ended, so the reservation cannot be changed."))
    return view
