"""Use cases: what staff may change of a vote that runs. Its deadline moves on, and members see less.

Never the other way: a member that counted on the deadline, or on not being seen, must not be deceived.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import UTC, date, datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.signoffs import emails, tally
from portal.signoffs.dto import Extension, RoundView
from portal.signoffs.models import DeadlineChange, RollEntry, Round, RoundState, Visibility
from portal.signoffs.receipts.document import instant
from portal.signoffs.rounds.closing import MAX_REASON
from portal.signoffs.tally import round_row

STRICTNESS: Final = (Visibility.names, Visibility.counts, Visibility.nothing)
"""What members see of each other, from the most to the least."""


def extend_round(
    session: Session, act: Actor, *, round_id: str, deadline: datetime, reason: str, shown: datetime
) -> RoundView:
    """Move the deadline of an open round on, and tell everybody on the roll.

    *deadline* is aware; *shown* is the deadline that was on the screen. Under the round's lock: a worker
    that closes the round at this moment was first, or finds the new deadline. Raises `Conflict` where the
    deadline has passed or the round is over, `StaleDataError` where somebody else has moved it, `ValidationError` for a
    deadline that is not later or a missing reason.
    """
    require_permission(act, Permission.round_change)
    row = db.lock(session, Round, round_id)
    drafting.hold(session, row.letter_id)
    _require_running(tally.round_view(session, row), act)
    if shown != row.deadline:
        raise StaleDataError(msg("Somebody else has moved the deadline meanwhile. Look at it again."))
    deadline, reason = deadline.astimezone(UTC), reason.strip()
    _refuse_bad(row.deadline, deadline, reason)
    change = DeadlineChange(
        round_id=row.id,
        number=len(extensions(session, [row.id]).get(row.id, ())) + 1,
        earlier=row.deadline,
        later=deadline,
        reason=reason,
        at=act.at,
        person_id=act.person_id,
    )
    session.add(change)
    row.deadline = deadline
    session.flush()
    view = tally.round_view(session, row)
    log.append(session, act, "signoffs:round:extended", row.id, {"deadline": instant(deadline)})
    emails.to_members(
        session,
        act,
        template="signoffs/extended",
        round_=view,
        about=f"{change.number}:",
        member_ids=session.scalars(sa.select(RollEntry.member_id).where(RollEntry.round_id == row.id)).all(),
        context={"earlier": instant(change.earlier), "reason": reason},
    )
    return view


def _require_running(view: RoundView, act: Actor) -> None:
    if view.state is not RoundState.open:
        raise Conflict(msg("This vote is over."))
    if act.at >= view.deadline:
        raise Conflict(msg("The deadline has passed; it cannot be moved any more. Open a new vote."))
    if view.superseded:
        raise Conflict(msg("A newer revision was published; this vote takes no answers any more."))


def _refuse_bad(now: datetime, wanted: datetime, reason: str) -> None:
    problems = []
    if wanted <= now:
        problems.append(FieldError("deadline", msg("The new deadline must be later than the present one.")))
    if not reason or len(reason) > MAX_REASON:
        problems.append(
            FieldError("reason", msg("Say why, in at most %(most)s characters.", most=MAX_REASON))
        )
    if problems:
        raise ValidationError(problems)


def extensions(session: Session, round_ids: Iterable[str]) -> Mapping[str, tuple[Extension, ...]]:
    """How the deadlines of these rounds were moved, in order; rounds whose deadline stayed are left out."""
    found: dict[str, tuple[Extension, ...]] = {}
    for row in _changes(session, tuple(round_ids)):
        one = Extension(row.earlier, row.later, row.reason, row.at)
        found[row.round_id] = (*found.get(row.round_id, ()), one)
    return found


@db.prepared
def _changes(round_ids: tuple[str, ...]) -> sa.Select[DeadlineChange]:
    query = sa.select(DeadlineChange).where(DeadlineChange.round_id.in_(round_ids))
    return query.order_by(DeadlineChange.round_id, DeadlineChange.number)


def early_demands(session: Session, act: Actor, *, round_id: str, until: date) -> Mapping[int, date]:
    """The demands of the letter, by number, that are due on or before *until*: while its members vote."""
    require_permission(act, Permission.round_change)
    document = drafting.revision_of(session, round_row(session, round_id).revision_id).document
    sections = next(iter(document.sections.values()))  # all languages have the same demands
    return {
        block.number: block.deadline
        for section in sections
        for block in section.blocks
        if block.number is not None and block.deadline is not None and block.deadline <= until
    }


def show_less(session: Session, act: Actor, *, round_id: str, visibility: Visibility) -> RoundView:
    """From now on members see less of each other. Raises `Conflict` where it would be more.

    Members sign on the understanding that nobody sees more of them than was said when the vote opened.
    """
    require_permission(act, Permission.round_change)
    row = db.lock(session, Round, round_id)
    drafting.hold(session, row.letter_id)
    _require_running(tally.round_view(session, row), act)
    if STRICTNESS.index(visibility) < STRICTNESS.index(row.visibility):
        raise Conflict(msg("While a vote runs, members can be shown less of each other, never more."))
    if visibility is not row.visibility:
        row.visibility = visibility
        session.flush()
        log.append(session, act, "signoffs:round:tightened", row.id, {"visibility": visibility.value})
    return tally.round_view(session, row)
