"""An account that is not the demo's."""

from datetime import UTC, datetime

from portal import db
from portal.core.actor import Actor, system_actor
from portal.identity.mfa.demo_authenticator import enrol_demo_authenticator
from portal.identity.people.service import create_person
from portal.rehearsal import scenario
from tests.support.sessions import ensure_authenticator

NON_DEMO_PASSWORD = "seven herons cross the bridge"


def now() -> Actor:
    """Return the system actor at the current time."""
    return system_actor(datetime.now(UTC))


def create_account(email: str, *, password: str = scenario.PASSWORD, demo_authenticator: bool = True) -> str:
    person = db.run(create_person, now(), email=email, name="試験 花子", language="ja", password=password)
    if demo_authenticator:
        db.run(enrol_demo_authenticator, now(), person_id=person.id)
    else:
        ensure_authenticator(person.id)
    return person.id
