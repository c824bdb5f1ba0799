"""Add staff to an installation."""

from dataclasses import replace
from datetime import UTC, datetime

from portal import db
from portal.core.actor import Actor, StepUpProof, system_actor
from portal.core.permissions import Role
from portal.members.seats.service import add_seat
from tests.support.members.factories import make_person

NOW = datetime.now(UTC)
SYSTEM = system_actor(NOW)


def add_staff(email: str, *roles: Role, password: str | None = None) -> Actor:
    person = make_person(email, email.partition("@")[0], password)
    db.run(add_seat, SYSTEM, person_id=person.id, member_id=None, roles=roles)
    return replace(SYSTEM, person_id=person.id, roles=frozenset(roles), proof=StepUpProof(None, "", NOW))
