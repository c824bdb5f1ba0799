"""A portal with the mock identity provider or npm's certified oidc-provider, and the steps of signing in."""

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from werkzeug.serving import make_server

from portal.config.settings import ROOT
from portal.core.permissions import Role
from portal.identity.models import Person
from portal.identity.people.passwords import hash_password
from portal.identity.sso import discovery
from portal.identity.sso.providers import build_sso_config
from tests.support.app import create_test_app
from tests.support.factories import PASSWORD, give_seat, make_account
from tests.support.loopback import serving
from tests.support.programs import NPM
from tests.support.rows import update
from tests.support.servers import free_port
from tests.support.sessions import AccountBrowser, encode_cookie, start_test_session
from tests.support.sso.mock_provider import run_mock_provider
from tests.support.sso.world import SsoWorld, count_sign_in_rows

CLIENT, SECRET = "portal", "a secret of the portal, at least 32 bytes long"
_FOLDER = ROOT / "tests" / "identity" / "sso"


@pytest.fixture
def sso_portal(database, mock_provider, tmp_path) -> SsoWorld:
    return open_sso_portal(tmp_path, mock_provider)


def signed_in(world: SsoWorld, person_id: str, seat: str | None = None) -> AccountBrowser:
    """Return a browser with a two-factor session for the user, who can step up with `PASSWORD`."""
    update(Person, Person.id == person_id, password_hash=hash_password(PASSWORD))
    browser, token = AccountBrowser(world.app), start_test_session(person_id, seat).token
    browser.client.set_cookie("rensho", encode_cookie(world.app, token, language="en"))
    return browser


def administrator(world: SsoWorld) -> AccountBrowser:
    """Create an administrator and return a browser in which she is signed in."""
    person = make_account("sakura@association.example", "Sakura", None)
    return signed_in(world, person.id, give_seat(person, None, Role.administrator, Role.case_manager).id)


def finish_flow(world: SsoWorld, browser: AccountBrowser, address: str) -> tuple[int, str, str]:
    """Authorize at the provider, open the callback URL, and return the status, location and body."""
    reply = browser.client.get(
        f"/oidc/{world.provider}/callback", query_string=world.server.authorize(address)
    )
    return reply.status_code, reply.headers.get("Location", ""), reply.get_data(as_text=True)


def open_sso_portal(folder, provider, url="http://localhost:8000") -> SsoWorld:
    app = create_test_app(folder, base_url=url, step_up=True)
    world = SsoWorld(provider, build_sso_config(app.extensions["rensho-settings"])).fill()
    world.app, world.url = app, url
    return world


@pytest.fixture
def certified_portal(sqlite_database, tmp_path) -> Iterator[SsoWorld]:
    """The portal, with Mizuki's provider running in a separate process on loopback."""
    portal_port, provider_port = free_port(), free_port()
    issuer = f"http://localhost:{provider_port}"
    with run_mock_provider() as unused:
        world = open_sso_portal(tmp_path / "portal", unused, f"http://localhost:{portal_port}")
    world.update("DELETE FROM oidc_identity")
    world.provider = world.add_provider(world.member, issuer, client_id=CLIENT, secret=SECRET)
    world.update("UPDATE oidc_provider SET disabled_at = created_at WHERE id <> :id", id=world.provider)
    world.before = count_sign_in_rows()
    discovery._cache.clear()
    redirect = world.setup.redirect_uri(world.provider)
    server = make_server("localhost", portal_port, world.app, threaded=True)
    with serving(server), run_certified_provider(provider_port, redirect):
        yield world


@contextmanager
def run_certified_provider(port, redirect_uri):
    if shutil.which("node") is None or not (_FOLDER / "node_modules" / "oidc-provider").is_dir():
        pytest.skip(NPM.missing)
    command = ["node", _FOLDER / "provider.mjs", str(port), CLIENT, SECRET, redirect_uri]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            assert process.stdout.readline() == b"up\n"
            yield
        finally:
            process.terminate()


def sign_in_at_provider(person, login):
    """Enter the name and password on the provider's pages, and give consent."""
    with person.page.expect_navigation():
        person.page.fill("input[name=login]", login)
        person.page.fill("input[name=password]", "x")
        person.page.click("button[type=submit]")
    person.page.click("button[type=submit]")
