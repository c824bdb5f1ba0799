"""Create the users who edit and release clauses."""

from portal import db
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from tests.support.actors import make_actor


def create_user(role, name):
    def make(session, actor):
        return create_person(session, actor, email=f"{role}@association.example", name=name, language="en")

    return make_actor(role, person_id=db.run(make, make_actor(Role.system)).id, person_name=name)
