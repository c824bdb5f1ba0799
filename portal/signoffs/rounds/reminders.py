"""Use cases: members that have not answered are reminded of a vote, by the schedule and by hand.

Whoever reminds holds the round's row: of two workers, or of a worker and a person, the second finds the
reminder of the first; and a member that answers at that moment is not reminded after its answer.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission, Role
from portal.drafting import service as drafting
from portal.identity import service as identity
from portal.members import service as members
from portal.signoffs import emails, tally
from portal.signoffs.dto import ReminderView, RoundView
from portal.signoffs.models import Reminder, ReminderStage, RollEntry, Round, RoundState
from portal.signoffs.rounds.extension import extensions
from portal.signoffs.rounds.reminder_schedule import BY_HAND, is_due, next_reminder
from portal.signoffs.tally import round_row

BATCH: Final = 200
"""Members that one transaction reminds at most: while it lasts, nobody can sign."""


@dataclass(frozen=True)
class Reminded:
    """What came of reminding by hand: how many members were reminded, and why others were not."""

    sent: int = 0
    answered: int = 0
    recent: int = 0
    spent: int = 0
    alone: int = 0
    """Members that nobody can sign or manage for: there is no one to write to."""
    left: int = 0
    """Members whose turn comes in the next transaction."""


@dataclass(frozen=True)
class _Standing:
    """Who is missing in a round, and what each of them has heard so far."""

    view: RoundView
    missing: tuple[str, ...]
    sent: Mapping[str, tuple[ReminderView, ...]]
    days: tuple[int, ...]
    most: int
    told: datetime
    """When everybody last heard of the vote."""

    def last(self, member_id: str) -> datetime:
        """When the member last heard of the vote."""
        return max((self.told, *(one.at for one in self.sent.get(member_id, ()))))

    def has_left(self, member_id: str) -> bool:
        """Whether the member may be reminded again at all."""
        return len(self.sent.get(member_id, ())) < self.most


# --- what is on record ----------------------------------------------------------------------------


@db.cached_query
def reminders(session: Session, round_id: str) -> Mapping[str, tuple[ReminderView, ...]]:
    """Who was reminded of the round, when, by whom and how far it was then; by member, in order."""
    query = sa.select(Reminder).where(Reminder.round_id == round_id)
    rows = session.scalars(query.order_by(Reminder.member_id, Reminder.number)).all()
    people = identity.people(session, {row.person_id for row in rows if row.person_id})
    found: dict[str, list[ReminderView]] = {}
    for row in rows:
        by = people[row.person_id].name if row.person_id else None
        one = ReminderView(row.number, row.stage, row.people, row.at, by)
        found.setdefault(row.member_id, []).append(one)
    return {member_id: tuple(ones) for member_id, ones in found.items()}


def upcoming(session: Session, act: Actor, *, round_id: str) -> datetime | None:
    """When the portal reminds next by itself; None where it does not any more."""
    require_permission(act, Permission.round_read)
    if act.at >= round_row(session, round_id).deadline:
        return None
    return _upcoming(session, round_id, tally.turned(session, round_id, act.at))


@db.cached_query
def _upcoming(session: Session, round_id: str, at: datetime) -> datetime | None:
    found = _standing(session, at, round_row(session, round_id))
    heard = {found.last(one) for one in found.missing if found.has_left(one)}
    times = (next_reminder(found.days, deadline=found.view.deadline, last=last) for last in heard)
    return min((at for at in times if at is not None), default=None)


def _standing(session: Session, at: datetime, row: Round) -> _Standing:
    view = tally.round_view(session, row)
    answered = {**tally.current_signoffs(session, row.id, at), **tally.waiting(session, row.id, at)}
    roll = [line.member_id for line in tally.roll(session, row.id)]
    association = members.find_association(session, None)
    settings = association.settings if association else {}
    moved = extensions(session, [row.id]).get(row.id, ())
    return _Standing(
        view=view,
        missing=tuple(one for one in roll if one not in answered) if view.takes_acts(at) else (),
        sent=reminders(session, row.id),
        days=members.vote_schedule(settings),
        most=members.vote_most(settings),
        told=moved[-1].at if moved else row.opened_at,
    )


# --- by hand --------------------------------------------------------------------------------------


def remind(
    session: Session, act: Actor, *, round_id: str, member_ids: Collection[str] | None = None
) -> Reminded:
    """Remind these members (None: all) of the round, as far as they have not answered.

    Nobody is reminded twice within a day, nor more often than the association allows. Raises `Conflict`
    where the round takes no answers any more, `NotFound` for a member that is not on the roll.
    """
    require_permission(act, Permission.round_remind)
    row = db.lock(session, Round, round_id)
    found = _standing(session, act.at, row)
    if not found.view.takes_acts(act.at):
        raise Conflict(msg("This vote takes no answers any more; there is nothing to remind of."))
    on_roll = set(session.scalars(sa.select(RollEntry.member_id).where(RollEntry.round_id == round_id)))
    asked = on_roll if member_ids is None else set(member_ids)
    if not asked <= on_roll:
        raise NotFound
    missing = [one for one in found.missing if one in asked]
    why = Counter(_why_not(found, one, act.at) for one in missing)
    due = [one for one in missing if not _why_not(found, one, act.at)]
    people = _people(session, due)
    sent = _send(session, act, found, people)
    return Reminded(
        sent,
        len(asked) - len(missing),
        why["recent"],
        why["spent"],
        len(due) - len(people),
        len(people) - sent,
    )


def remind_now(act: Actor, *, round_id: str, member_ids: Collection[str] | None = None) -> Reminded:
    """As `remind`, however many they are: `BATCH` in a transaction, so that members can sign in between."""
    first = found = db.run(remind, act, round_id=round_id, member_ids=member_ids)
    sent = found.sent
    while found.left and found.sent:
        found = db.run(remind, act, round_id=round_id, member_ids=member_ids)
        sent += found.sent
    return replace(first, sent=sent, left=0)


def _why_not(found: _Standing, member_id: str, at: datetime) -> str:
    """Why a member is not reminded by hand now; empty: it is."""
    if not found.has_left(member_id):
        return "spent"
    sent = found.sent.get(member_id, ())
    return "recent" if sent and at < sent[-1].at + BY_HAND else ""


def _people(session: Session, member_ids: Collection[str]) -> dict[str, list[members.SeatView]]:
    """Whom to write to, by member: who can sign for it, else its managers; who has neither is left out."""
    found = {}
    for member_id, seats in members.live_seats_of(session, member_ids).items():
        for role in (Role.signatory, Role.manager):
            if people := [one for one in seats if role in one.roles]:
                found[member_id] = people
                break
    return found


def _send(
    session: Session, act: Actor, found: _Standing, people: Mapping[str, Sequence[members.SeatView]]
) -> int:
    """Write to these people by member, to `BATCH` members at most; to how many. The round's row is locked."""
    now = sorted(people)[:BATCH]
    read = drafting.readers(session, found.view.revision_id) if now else {}
    for member_id in now:
        number = len(found.sent.get(member_id, ())) + 1
        stage = ReminderStage.read if member_id in read else ReminderStage.unread
        session.add(
            Reminder(
                round_id=found.view.id,
                member_id=member_id,
                number=number,
                stage=stage,
                people=len(people[member_id]),
                at=act.at,
                person_id=act.person_id,
            )
        )
        emails.reminder(session, act, round_=found.view, number=number, seats=people[member_id])
    if now:
        session.flush()
        log.append(session, act, "signoffs:round:reminded", found.view.id, {"members": len(now)})
    return len(now)


# --- by the schedule ------------------------------------------------------------------------------


def due_reminders(session: Session, act: Actor) -> tuple[str, ...]:
    """Ids of the open rounds with members that the schedule reminds now."""
    rows = session.scalars(sa.select(Round).where(Round.state == RoundState.open, Round.deadline > act.at))
    return tuple(row.id for row in rows.all() if _due(_standing(session, act.at, row), act.at))


def _due(found: _Standing, at: datetime) -> list[str]:
    deadline = found.view.deadline
    return [
        one
        for one in found.missing
        if found.has_left(one) and is_due(found.days, deadline=deadline, last=found.last(one), at=at)
    ]


def send_reminders(session: Session, act: Actor, *, round_id: str) -> int:
    """Remind whom the schedule reminds now, and nobody whom another worker has reminded. A system act."""
    if Role.system not in act.roles:
        raise NotFound
    row = db.lock(session, Round, round_id)
    found = _standing(session, act.at, row)
    return _send(session, act, found, _people(session, _due(found, act.at)))


def remind_due(act: Actor) -> int:
    """The worker's: send the reminders that are due, each round's in a transaction of its own; how many."""
    return sum(db.run(send_reminders, act, round_id=one) for one in db.read(due_reminders, act))
