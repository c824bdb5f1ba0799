"""An association whose users claim and verify signing authority."""

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.seats import service as seats
from tests.support.actors import make_actor
from tests.support.members.factories import AT, give_seat, make_member, make_person


def actor_for(person, *roles, member=None, at=AT):
    return make_actor(
        *roles, person_id=person.id, person_name=person.name, member_id=member and member.id, at=at
    )


class World:
    """A member with a manager and a clerk, and two staff users who can verify claims."""

    def __init__(self):
        self.member = make_member()
        self.boss = make_person("boss@mizuki.example", "社長 一郎")
        self.clerk = make_person("clerk@mizuki.example", "水城 彩")
        self.boss_seat = give_seat(self.boss, self.member, Role.manager)
        self.seat = give_seat(self.clerk, self.member, Role.viewer)
        self.manager = actor_for(self.boss, Role.manager, member=self.member)
        self.first = make_person("first@alliance.example", "雲野 さくら")
        self.second = make_person("second@alliance.example", "空木 誠")
        give_seat(self.first, None, Role.case_manager, Role.administrator)
        give_seat(self.second, None, Role.case_manager)
        self.staff = actor_for(self.first, Role.case_manager, Role.administrator)
        self.colleague = actor_for(self.second, Role.case_manager)

    def load_seat(self, seat=None, at=AT):
        return db.read(lambda s, _a: seats.load_seat(s, (seat or self.seat).id), system_actor(at))


def newest_token():
    from portal.notifications import mailer
    from tests.support.members.factories import read_invitation_tokens

    return read_invitation_tokens(mailer.get_mailer().backend.folder)[-1]
