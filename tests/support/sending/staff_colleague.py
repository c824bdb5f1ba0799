"""A second staff user, who confirms a recorded answer."""

from dataclasses import replace

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.seats.service import add_seat

ACME, KIM, ORLA = "Acme, Inc.", "kim@ha.example", "orla@boyne.example"


def add_colleague(office):
    system = system_actor(office.staff.at)
    person = db.run(create_person, system, email=KIM, name="Kim Roe", language="en")
    db.run(add_seat, system, person_id=person.id, member_id=None, roles=[Role.case_manager])
    return replace(office.staff, person_id=person.id)
