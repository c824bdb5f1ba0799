"""What happened with an account, for its owner's eyes: sign-ins, failures, changes.

Not from the log, which holds no personal data. Failed sign-ins are written for every address that was
tried, with an account or without, by a hash: writing only those of accounts would tell, by the time it
takes, which addresses have one. Kept as long as the association chooses; what was
tried on no account, for a day.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from hashlib import sha256
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage
from portal.core.ids import new_id
from portal.identity import rate_limits
from portal.identity.models import AccountEvent, Person
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import current_person
from portal.identity.people.user_agents import device, device_key

FAMILIAR: Final = timedelta(days=90)
"""For how long at most a place from which somebody signed in is no news to them."""
KEPT_OF_NOBODY: Final = timedelta(days=1)
SHOWN: Final = 200
"""Events on the page."""


class EventKind(StrEnum):
    """What happened."""

    signed_in = "signed_in"
    failed = "failed"
    second_failed = "second_failed"
    password_changed = "password_changed"  # noqa: S105 - what happened
    reset_asked = "reset_asked"
    password_reset = "password_reset"  # noqa: S105 - what happened
    email_asked = "email_asked"
    email_changed = "email_changed"
    sessions_ended = "sessions_ended"
    disabled = "disabled"
    enabled = "enabled"
    factors_forgotten = "factors_forgotten"
    seat_given = "seat_given"
    seat_changed = "seat_changed"
    seat_ended = "seat_ended"


@dataclass(frozen=True)
class EventView:
    """One event; address and browser are None where somebody else acted."""

    kind: EventKind
    at: datetime
    by_other: bool
    address: str | None
    device: LazyMessage | None


def subject_of(email: str) -> str:
    """The hash by which an address that was tried is kept, whoever's it is."""
    return sha256(b"rensho/tried/1\n" + address_key(email).encode()).hexdigest()


def note(session: Session, act: Actor, person_id: str, kind: EventKind) -> None:
    """Write down what *act* did with an account. Where from is kept only if it was the person's own act."""
    by_other = act.person_id not in {None, person_id} or "system" in act.roles
    session.add(
        AccountEvent(
            id=new_id(),
            person_id=person_id,
            subject=None,
            kind=kind.value,
            at=act.at,
            by_other=by_other,
            address=None if by_other else act.address,
            user_agent=None if by_other else act.user_agent and act.user_agent[:300],
        )
    )
    session.flush()


def failed(session: Session, act: Actor, *, email: str) -> None:
    """Write down that somebody failed to sign in with this address, which need not have an account."""
    session.add(
        AccountEvent(
            id=new_id(),
            person_id=None,
            subject=subject_of(email),
            kind=EventKind.failed.value,
            at=act.at,
            by_other=False,
            address=act.address,
            user_agent=act.user_agent and act.user_agent[:300],
        )
    )
    session.flush()


def account_events(session: Session, act: Actor) -> tuple[EventView, ...]:
    """What happened with one's own account, as far as it is kept, the newest first; at most `SHOWN`."""
    person = session.get_one(Person, current_person(act))
    rows = session.scalars(
        sa.select(AccountEvent)
        .where(sa.or_(AccountEvent.person_id == person.id, AccountEvent.subject == subject_of(person.email)))
        .order_by(AccountEvent.at.desc(), AccountEvent.id.desc())
        .limit(SHOWN)
    )
    return tuple(
        EventView(
            EventKind(row.kind),
            row.at,
            row.by_other,
            row.address,
            None if row.by_other else device(row.user_agent),
        )
        for row in rows
    )


def taken_back_since(
    person_id: sa.SQLColumnExpression[str | None], since: sa.SQLColumnExpression[datetime]
) -> sa.Exists:
    """Whether what shuts an intruder out was done with the account; while that is kept. For other rooms."""
    kinds = (EventKind.password_reset, EventKind.disabled, EventKind.factors_forgotten)
    return sa.exists().where(
        AccountEvent.person_id == person_id, AccountEvent.kind.in_(kinds), AccountEvent.at >= since
    )


def _sign_ins(session: Session, act: Actor, person_id: str) -> list[tuple[str, str]]:
    """Corner and browser of every sign-in that is still known."""
    rows = session.execute(
        sa.select(AccountEvent.address, AccountEvent.user_agent).where(
            AccountEvent.person_id == person_id,
            AccountEvent.kind == EventKind.signed_in.value,
            AccountEvent.by_other.is_(False),
            AccountEvent.at >= act.at - FAMILIAR,
        )
    )
    return [(rate_limits.network(address), device_key(agent)) for address, agent in rows]


def is_new_place(session: Session, act: Actor, person_id: str) -> bool:
    """Whether nobody has signed in as this person from this corner or with this kind of browser before.

    The very first sign-in is new nowhere. Asked before the sign-in itself is noted.
    """
    before = _sign_ins(session, act, person_id)
    corners, browsers = {corner for corner, _ in before}, {browser for _, browser in before}
    here = rate_limits.network(act.address)
    return bool(before) and (here not in corners or device_key(act.user_agent) not in browsers)


def sweep(session: Session, act: Actor, *, kept: timedelta) -> int:
    """Forget what is older than it is *kept*; how many events of accounts. Called once an hour."""
    addresses = sa.select(Person.email)
    known = {subject_of(email) for email in session.scalars(addresses)}
    past = sa.delete(AccountEvent).where(AccountEvent.at < act.at - kept).returning(AccountEvent.id)
    forgotten = len(session.scalars(past).all())
    tried = sa.select(AccountEvent.subject).where(
        AccountEvent.subject.is_not(None), AccountEvent.at < act.at - KEPT_OF_NOBODY
    )
    nobody = sorted({subject for subject in session.scalars(tried.distinct()) if subject} - known)
    for begin in range(0, len(nobody), 500):
        some = nobody[begin : begin + 500]
        session.execute(
            sa.delete(AccountEvent).where(
                AccountEvent.subject.in_(some), AccountEvent.at < act.at - KEPT_OF_NOBODY
            )
        )
    return forgotten
