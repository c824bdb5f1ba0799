"""Let one person prepare an answer that another signs."""

from portal import db
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.members.registry.service import get_association, set_association
from portal.members.seats.service import add_seat
from tests.support.actors import make_actor
from tests.support.members.factories import make_person
from tests.support.scenario import AT


def set_two_person_rule(scenario, enabled=True):
    association = db.read(lambda s, _a: get_association(s), scenario.staff)
    db.run(
        set_association,
        system_actor(AT),
        names=association.names,
        code=association.code,
        address=association.address,
        contact=association.contact,
        choices={"two_people": enabled},
    )


def add_colleague(scenario, *roles, member=0, name="Clerk"):
    person = make_person(f"{new_id()}@example.example", name)
    member_id = scenario.member_ids[member]
    db.run(add_seat, system_actor(AT), person_id=person.id, member_id=member_id, roles=roles)
    return make_actor(*roles, person_id=person.id, person_name=name, member_id=member_id, at=AT)
