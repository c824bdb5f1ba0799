"""Create the association, members, people and seats through the use cases."""

from datetime import UTC, datetime

from portal import db
from portal.core.actor import Actor, system_actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity.mfa.demo_authenticator import enrol_demo_authenticator
from portal.identity.people.service import create_person
from portal.members.dto import SeatView
from portal.members.models import Association
from portal.members.registry.service import create_member, set_association
from portal.members.registry.validation import member_row
from portal.members.seats.service import add_seat
from portal.rehearsal import scenario
from tests.support.actors import make_actor, system_now
from tests.support.sessions import ensure_authenticator

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)
PASSWORD = "four ginkgo leaves on my desk"
ASSOCIATION = {
    "names": {"en": "Fictional Content Alliance", "ja": "架空コンテンツ連合会"},
    "code": "FCA",
    "address": {"en": ["4-1 Kumonomachi", "Tokyo"], "ja": ["東京都"]},
    "contact": "secretariat@alliance.example",
}
NON_DEMO_PASSWORD = "seven herons cross the bridge"


def make_member(
    slug="mizuki",
    en="Mizuki Music Publishing Inc.",
    ja="水城音楽出版株式会社",
    kana="ミズキオンガクシュッパン",
    category="music",
    **more,
):
    names = {"slug": slug, "name_en": en, "name_ja": ja, "name_kana": kana}
    row = member_row({**names, "category": category, "country": "JP", **more})
    return db.run(create_member, system_actor(AT), row=row)


def make_person(email="aya@mizuki.example", name="水城 彩", password=None, language="ja"):
    details = {"email": email, "name": name, "language": language, "password": password}
    return db.run(create_person, system_actor(AT), **details)


def give_seat(person, member, *roles, **more):
    member_id = member and member.id
    return db.run(add_seat, system_actor(AT), person_id=person.id, member_id=member_id, roles=roles, **more)


def create_association(**options):
    """Set up `ASSOCIATION`. *options* are further arguments of `set_association`."""
    return db.run(set_association, system_now(), **ASSOCIATION, **options)


def add_staff(email: str, *roles: Role, **person) -> Actor:
    return add_user(*roles, email=email, name=email.partition("@")[0], **person)


def make_demo_account(email: str, *, password=scenario.PASSWORD, demo_authenticator=True) -> str:
    person = make_person(email, "試験 花子", password)
    if demo_authenticator:
        db.run(enrol_demo_authenticator, system_now(), person_id=person.id)
    else:
        ensure_authenticator(person.id)
    return person.id


def configure(**settings):
    """Update the association's settings."""
    with db.transaction() as session:
        row = session.get_one(Association, 1)
        row.settings = {**row.settings, **settings}


def make_account(email="aya@mizuki.example", name="水城 彩", password=PASSWORD):
    """Create a user who can sign in, and who reads English."""
    return db.run(create_person, system_now(), email=email, name=name, language="en", password=password)


def add_user(
    *roles: Role, name="Clerk", email="", member_id=None, person_id=None, at=None, **person
) -> Actor:
    """Give a new user, or *person_id*, a seat at *member_id* or on the staff. Return their actor at *at*."""
    person_id = person_id or make_person(email or f"{new_id()}@example.example", name, **person).id
    actor = make_actor(*roles, person_id=person_id, person_name=name, member_id=member_id, at=at)
    db.run(add_seat, system_actor(actor.at), person_id=person_id, member_id=member_id, roles=roles)
    return actor


def add_seated_user(actor: Actor, member_id, roles, email: str, name: str, password=None, **seat) -> SeatView:
    """As *actor*, create a user who reads English. Return their seat at *member_id* or on the staff."""
    person = db.run(create_person, actor, email=email, name=name, language="en", password=password)
    return db.run(add_seat, actor, person_id=person.id, member_id=member_id, roles=roles, **seat)
