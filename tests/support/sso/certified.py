"""A portal that uses the certified OpenID provider."""

import threading
from collections.abc import Iterator

import pytest
from werkzeug.serving import make_server

from portal.identity.sso import discovery
from portal.identity.sso.providers import build_sso_config
from tests.support.app import create_test_app
from tests.support.certified_provider import CLIENT, SECRET, run_certified_provider
from tests.support.servers import free_port
from tests.support.sessions import restore_step_up
from tests.support.sso.mock_provider import run_mock_provider
from tests.support.sso.world import SsoWorld, count_sign_in_rows


@pytest.fixture
def certified_portal(sqlite_database, sso_config, tmp_path) -> Iterator[SsoWorld]:
    """The portal, with Mizuki's provider running in a separate process on loopback."""
    portal_port, provider_port = free_port(), free_port()
    issuer = f"http://localhost:{provider_port}"
    with run_mock_provider() as unused:
        app = create_test_app(tmp_path / "portal", base_url=f"http://localhost:{portal_port}")
        restore_step_up(app)
        world = SsoWorld(unused, build_sso_config(app.extensions["rensho-settings"])).fill()
    world.app, world.url = app, f"http://localhost:{portal_port}"  # type: ignore[attr-defined]
    world.update("DELETE FROM oidc_identity")
    world.provider = world.add_provider(world.member, issuer, client_id=CLIENT, secret=SECRET)
    world.update("UPDATE oidc_provider SET disabled_at = created_at WHERE id <> :id", id=world.provider)
    world.before = count_sign_in_rows()
    discovery._cache.clear()
    redirect = world.setup.redirect_uri(world.provider)
    server = make_server("localhost", portal_port, app, threaded=True)
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    try:
        with run_certified_provider(provider_port, redirect):
            yield world
    finally:
        server.shutdown()
        thread.join(5)
