"""A portal with an identity provider, and the steps of single sign-on."""

from datetime import UTC, datetime

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.identity.models import Person
from portal.identity.people.passwords import hash_password
from portal.identity.people.service import create_person
from portal.identity.sso.providers import build_sso_config
from tests.support.app import create_test_app
from tests.support.factories import PASSWORD
from tests.support.rows import insert
from tests.support.sessions import AccountBrowser, encode_cookie, restore_step_up, start_test_session
from tests.support.sso.world import SsoWorld


@pytest.fixture
def sso_portal(database, mock_provider, sso_config, tmp_path) -> SsoWorld:
    app = create_test_app(tmp_path, base_url="http://localhost:8000")
    restore_step_up(app)
    settings = app.extensions["rensho-settings"]
    scenario = SsoWorld(mock_provider, build_sso_config(settings)).fill()
    scenario.app = app  # type: ignore[attr-defined]
    return scenario


def signed_in(world: SsoWorld, person_id: str, seat: str | None = None) -> AccountBrowser:
    """Return a browser with a two-factor session for the user, who can step up with `PASSWORD`."""
    password = sa.update(Person).where(Person.id == person_id).values(password_hash=hash_password(PASSWORD))
    db.run(lambda session, _actor: session.execute(password).close(), system_actor(datetime.now(UTC)))
    browser, token = AccountBrowser(world.app), start_test_session(person_id, seat).token
    browser.client.set_cookie("rensho", encode_cookie(world.app, token, language="en"))
    return browser


def administrator(world: SsoWorld) -> AccountBrowser:
    """Create an administrator and return a browser in which she is signed in."""

    def create_staff(session, actor):
        person = create_person(
            session, actor, email="sakura@association.example", name="Sakura", language="en"
        )
        roles = ["administrator", "case_manager"]
        return person.id, insert(
            session, "seat", id=new_id(), person_id=person.id, member_id=None, roles=roles
        )["id"]

    return signed_in(world, *db.run(create_staff, system_actor(datetime.now(UTC))))


def finish_flow(world: SsoWorld, browser: AccountBrowser, address: str) -> tuple[int, str, str]:
    """Authorize at the provider, open the callback URL, and return the status, location and body."""
    reply = browser.client.get(
        f"/oidc/{world.provider}/callback", query_string=world.server.authorize(address)
    )
    return reply.status_code, reply.headers.get("Location", ""), reply.get_data(as_text=True)
