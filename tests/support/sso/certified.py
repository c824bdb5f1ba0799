"""Run npm's certified oidc-provider on loopback, and a portal that uses it."""

import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from werkzeug.serving import make_server

from portal.config.settings import ROOT
from portal.identity.sso import discovery
from portal.identity.sso.providers import build_sso_config
from tests.support.app import create_test_app
from tests.support.loopback import serving
from tests.support.programs import NPM
from tests.support.servers import free_port
from tests.support.sso.mock_provider import run_mock_provider
from tests.support.sso.world import SsoWorld, count_sign_in_rows

CLIENT, SECRET = "portal", "a secret of the portal, at least 32 bytes long"
_FOLDER = ROOT / "tests" / "identity" / "sso"


@pytest.fixture
def certified_portal(sqlite_database, sso_config, tmp_path) -> Iterator[SsoWorld]:
    """The portal, with Mizuki's provider running in a separate process on loopback."""
    portal_port, provider_port = free_port(), free_port()
    issuer = f"http://localhost:{provider_port}"
    with run_mock_provider() as unused:
        app = create_test_app(tmp_path / "portal", base_url=f"http://localhost:{portal_port}", step_up=True)
        world = SsoWorld(unused, build_sso_config(app.extensions["rensho-settings"])).fill()
    world.app, world.url = app, f"http://localhost:{portal_port}"  # type: ignore[attr-defined]
    world.update("DELETE FROM oidc_identity")
    world.provider = world.add_provider(world.member, issuer, client_id=CLIENT, secret=SECRET)
    world.update("UPDATE oidc_provider SET disabled_at = created_at WHERE id <> :id", id=world.provider)
    world.before = count_sign_in_rows()
    discovery._cache.clear()
    redirect = world.setup.redirect_uri(world.provider)
    server = make_server("localhost", portal_port, app, threaded=True)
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
