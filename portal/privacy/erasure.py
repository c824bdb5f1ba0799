"""A person's account is erased, over all rooms: first what would happen, then the deed.

Name, address and all that is about the person alone go; identifiers stay, and lead to an empty row. What a
letter rests on stays as it was signed (GDPR Art. 17(3)(e)): log, letters and receipts verify as before.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import Conflict, NotFound, StaleDataError
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.db import Base
from portal.identity import service as identity
from portal.members import privacy as registry
from portal.members import service as members
from portal.notifications import outbox
from portal.privacy.inventory import BY_NAME, NAMES, NOBODY, OWN, SIGNED


@dataclass(frozen=True)
class Plan:
    """What erasing the account of *person* would do; *refusals* stand against it."""

    person: identity.PersonView
    refusals: tuple[LazyMessage, ...]
    goes: tuple[LazyMessage, ...]
    stays: tuple[LazyMessage, ...]

    @cached_property
    def digest(self) -> str:
        """Of all that is shown, so that nothing else is done than what was read."""
        parts = (self.refusals, self.goes, self.stays)
        return digest_of([self.person.id, *([one.as_json() for one in part] for part in parts)])


def plan(session: Session, act: Actor, *, person_id: str) -> Plan:
    """What would happen, for an administrator. Raises `NotFound`, also for an account that is erased."""
    require_permission(act, Permission.person_manage, to_look=True)
    person = identity.people(session, [person_id]).get(person_id)
    if person is None or person.email == _instead(person_id):
        raise NotFound
    return Plan(
        person,
        tuple(_refusals(session, act, person)),
        tuple(_goes(session, person)),
        tuple(_stays(session, person)),
    )


def _instead(person_id: str) -> str:
    """The address of an erased account: it can never be anybody's (RFC 2606 §2)."""
    return f"{person_id}@erased.invalid"


def _count(session: Session, table: str, column: str, person_id: str) -> int:
    rows = Base.metadata.tables[table]
    query = sa.select(sa.func.count()).select_from(rows).where(rows.c[column] == person_id)
    return session.scalar(query) or 0


def _addresses(session: Session, person: identity.PersonView) -> frozenset[str]:
    return identity.earlier_addresses(session, person.id) | {person.email}


def _has_signed(session: Session, person_id: str) -> bool:
    """Whether a letter rests on who the person was: title and authority."""
    return any(_count(session, one, "person_id", person_id) for one in ("signoff", "countersignature"))


def _refusals(session: Session, act: Actor, person: identity.PersonView) -> Iterator[LazyMessage]:
    if person.id == act.person_id:
        yield msg("Nobody erases their own account. Ask another administrator.")
    elif members.seats_of(session, person.id):
        yield msg("The person still has a seat. End it first, so that somebody else can take it over.")


def _goes(session: Session, person: identity.PersonView) -> Iterator[LazyMessage]:
    yield msg("The account: name, e-mail address, password, second factors and preferences")
    if count := sum(_count(session, one, "person_id", person.id) for one in ("session", "account_event")):
        yield msg_plural(
            "%(n)s sign-in or change of the account", "%(n)s sign-ins and changes of the account", count
        )
    addresses = _addresses(session, person)
    if count := outbox.count_to(session, addresses):
        yield msg_plural("%(n)s mail to the person", "%(n)s mails to the person", count)
    if count := registry.count_invitations(session, addresses):
        yield msg_plural(
            "Name and address in %(n)s invitation", "Name and address in %(n)s invitations", count
        )
    if count := sum(_count(session, table, who, person.id) for table, who, _name in NAMES):
        yield msg_plural(
            "The name beside %(n)s comment, proposal or draft; its text stays",
            "The name beside %(n)s comments, proposals and drafts; their texts stay",
            count,
        )


def _stays(session: Session, person: identity.PersonView) -> Iterator[LazyMessage]:
    if count := sum(_count(session, table, who, person.id) for table, who in SIGNED):
        yield msg_plural(
            "%(n)s act with the name as it was signed: evidence of a letter or its clauses",
            "%(n)s acts with the name as it was signed: evidence of letters and their clauses",
            count,
        )
    if _has_signed(session, person.id):
        yield msg("Title and authority, on which these acts rest")
    yield msg("Mail to others that mentions the name, until its time is over")
    yield msg("The log, which names nobody")


def erase(session: Session, act: Actor, *, person_id: str, shown: str) -> None:
    """Erase the account. It is not undone. *shown*: the digest of the plan that was read.

    Raises `StaleDataError` where it is another now, `Conflict` where something stands against it, `NotFound`.
    """
    require_permission(act, Permission.person_manage, about=step_up_binding(person_id, shown))
    found = plan(session, act, person_id=person_id)
    if found.digest != shown:
        raise StaleDataError(
            msg("Something about this account changed meanwhile. Read again what will happen.")
        )
    if found.refusals:
        raise Conflict(found.refusals[0])
    identity.disable(session, act, person_id=person_id)
    addresses = _addresses(session, found.person)
    registry.erase_person(
        session,
        person_id=person_id,
        emails=addresses,
        name=NOBODY,
        instead=_instead(person_id),
        signed=_has_signed(session, person_id),
    )
    outbox.forget_to(session, addresses)
    _forget_answers(session, addresses)
    for table, who, name in NAMES:
        rows = Base.metadata.tables[table]
        session.execute(sa.update(rows).where(rows.c[who] == person_id).values({name: NOBODY}))
    for table, name in BY_NAME:
        rows = Base.metadata.tables[table]
        session.execute(sa.update(rows).where(rows.c[name] == found.person.name).values({name: NOBODY}))
    for table in OWN:
        rows = Base.metadata.tables[table]
        session.execute(sa.delete(rows).where(rows.c.person_id == person_id))
    identity.empty_account(session, person_id=person_id, name=NOBODY, instead=_instead(person_id))
    log.append(session, act, "desk:person:erased", person_id, {})


def _forget_answers(session: Session, addresses: frozenset[str]) -> None:
    """What the API keeps to answer a repeated request may be the person's invitation."""
    rows = Base.metadata.tables["api_answer"]
    for address in addresses:
        session.execute(sa.delete(rows).where(rows.c.answer.icontains(f'"{address}"', autoescape=True)))


def ask(session: Session, act: Actor) -> None:
    """Ask the association to erase one's own account: its administrators are written to.

    At most one message a day to each. They decide, because a seat may have to be handed over first.
    """
    require_permission(act, Permission.own_account_use)
    person = identity.people(session, [act.person_id or ""]).get(act.person_id or "")
    if person is None:
        raise NotFound
    for seat in members.live_seats(session, None, Role.administrator):
        outbox.add(
            session,
            act,
            key=f"desk:erasure:{person.id}:{act.at.date()}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template="desk/erasure_asked",
            context={"name": seat.person_name, "who": person.name, "person_id": person.id},
        )
    log.append(session, act, "desk:erasure:asked", new_id(), {})
