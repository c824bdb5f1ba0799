"""Claim and verify signing authority, with files as proof."""

from datetime import date

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.authority_rules import AuthorityBasis, AuthorityKind
from portal.members.seats import service as seats
from portal.members.seats.authority import EvidenceUpload, claim_authority, verify_authority
from tests.support.actors import make_actor
from tests.support.factories import AT, give_seat, make_member, make_person
from tests.support.installations import MemoryFileStore

PDF = b"%PDF-1.7\n1 0 obj\n<<>>\nendobj\ntrailer\n<<>>\nstartxref\n0\n%%EOF\n"
STORE = MemoryFileStore()


def make_basis(words="Power of attorney of the Representative Director", **more):
    values = {"kind": AuthorityKind.power_of_attorney, "document_date": date(2026, 11, 2), **more}
    return AuthorityBasis(words=words, **values)


def submit_claim(actor, seat, *uploads, **more):
    """Claim signing authority for *seat* as *actor*, with a default document unless *uploads* are given."""
    uploads = uploads or (EvidenceUpload("poa.pdf", PDF),)
    return db.run(
        claim_authority, actor, seat_id=seat.id, basis=make_basis(**more), uploads=uploads, files=STORE
    )


def verify_claim(actor, view, **more):
    return db.run(verify_authority, actor, claim_id=view.id, **{"expected_digest": view.digest, **more})


def make_verified_claim(seat, manager, staff, **more):
    """Claim authority for *seat* as *manager*, verify it as *staff*, and return the claim."""
    return verify_claim(staff, submit_claim(manager, seat, **more))


def actor_for(person, *roles, member=None):
    return make_actor(
        *roles, person_id=person.id, person_name=person.name, member_id=member and member.id, at=AT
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


SVG = b'<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>'
HTML = b"<!doctype html><script>alert(1)</script>"
