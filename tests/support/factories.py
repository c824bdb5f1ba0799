"""Create the association, members, people and seats through the use cases."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from portal import db
from portal.core.actor import Actor, StepUpProof, system_actor
from portal.core.permissions import Role
from portal.identity.mfa.demo_authenticator import enrol_demo_authenticator
from portal.identity.people.service import create_person
from portal.members.models import Association
from portal.members.registry.service import create_member, set_association
from portal.members.registry.validation import member_row
from portal.members.seats.service import add_seat
from portal.rehearsal import scenario
from portal.rehearsal.inputs import load_example_association
from tests.support.actors import anonymous_actor, make_actor, system_now
from tests.support.sessions import ensure_authenticator

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)
PASSWORD = "four ginkgo leaves on my desk"
ASSOCIATION = {
    "names": {"en": "Fictional Content Alliance", "ja": "架空コンテンツ連合会"},
    "code": "FCA",
    "address": {"en": ["4-1 Kumonomachi", "Tokyo"], "ja": ["東京都"]},
    "contact": "secretariat@alliance.example",
}
NOW = datetime.now(UTC)
SYSTEM = system_actor(NOW)
NON_DEMO_PASSWORD = "seven herons cross the bridge"


def make_member(
    slug="mizuki",
    en="Mizuki Music Publishing Inc.",
    ja="水城音楽出版株式会社",
    kana="ミズキオンガクシュッパン",
    category="music",
    **more,
):
    row = member_row(
        {
            "slug": slug,
            "name_en": en,
            "name_ja": ja,
            "name_kana": kana,
            "category": category,
            "country": "JP",
            **more,
        }
    )
    return db.run(create_member, system_actor(AT), row=row)


def make_person(email="aya@mizuki.example", name="水城 彩", password=None):
    return db.run(create_person, system_actor(AT), email=email, name=name, language="ja", password=password)


def give_seat(person, member, *roles, **more):
    return db.run(
        add_seat,
        system_actor(AT),
        person_id=person.id,
        member_id=member.id if member else None,
        roles=roles,
        **more,
    )


def create_association() -> None:
    example = load_example_association()["association"]
    db.run(
        set_association,
        system_actor(datetime.now(UTC)),
        names=example["names"],
        code=example["code"],
        address=example["address"],
        contact=example["contact"],
    )


def add_staff(email: str, *roles: Role, password: str | None = None) -> Actor:
    person = make_person(email, email.partition("@")[0], password)
    db.run(add_seat, SYSTEM, person_id=person.id, member_id=None, roles=roles)
    return replace(SYSTEM, person_id=person.id, roles=frozenset(roles), proof=StepUpProof(None, "", NOW))


def create_user(role, name):
    def make(session, actor):
        return create_person(session, actor, email=f"{role}@association.example", name=name, language="en")

    return make_actor(role, person_id=db.run(make, make_actor(Role.system)).id, person_name=name)


def make_demo_account(
    email: str, *, password: str = scenario.PASSWORD, demo_authenticator: bool = True
) -> str:
    person = db.run(
        create_person, system_now(), email=email, name="試験 花子", language="ja", password=password
    )
    if demo_authenticator:
        db.run(enrol_demo_authenticator, system_now(), person_id=person.id)
    else:
        ensure_authenticator(person.id)
    return person.id


def configure(**settings):
    """Update the association's settings."""

    def store(session, _actor):
        row = session.get_one(Association, 1)
        row.settings = {**row.settings, **settings}

    db.run(store, anonymous_actor())


def make_account(
    email: str = "aya@mizuki.example", name: str = "水城 彩", password: str | None = PASSWORD
) -> Any:
    return db.run(create_person, system_now(), email=email, name=name, language="en", password=password)
