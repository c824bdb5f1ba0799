"""Through the certified provider of npm (oidc-provider), by an HTTP client and in Chromium."""

import re
import shutil
import subprocess
import threading
from collections.abc import Iterator
from html import unescape
from http.cookiejar import CookieJar
from pathlib import Path
from urllib.parse import urlencode, urljoin, urlsplit
from urllib.request import HTTPCookieProcessor, HTTPRedirectHandler, Request, build_opener

import pytest
from werkzeug.serving import make_server

from portal.identity import service as identity
from portal.identity.sso import discovery
from tests.identity.pages import Browser, small_app
from tests.identity.sso.mock_provider import run_mock_provider
from tests.identity.sso.test_views import PASSWORD, signed_in
from tests.identity.sso.world import TOKEN, SsoWorld, count_sign_in_rows
from tests.support.programs import NPM
from tests.support.servers import free_port, launch_browser
from tests.support.sessions import restore_step_up

HERE = Path(__file__).parent
CLIENT, SECRET = "portal", "a secret of the portal, at least 32 bytes long"


@pytest.fixture
def portal(sqlite_database, setup, tmp_path) -> Iterator[SsoWorld]:
    """The portal with Mizuki's provider, which runs on loopback as a program of its own; *mina* is linked."""
    if shutil.which("node") is None or not (HERE / "node_modules" / "oidc-provider").is_dir():
        pytest.skip(NPM.missing)
    own, theirs = free_port(), free_port()
    issuer = f"http://localhost:{theirs}"
    with run_mock_provider() as unused:
        app = small_app(tmp_path / "portal", base_url=f"http://localhost:{own}")
        restore_step_up(app)
        world = SsoWorld(unused, identity.build_sso_config(app.extensions["rensho-settings"])).fill()
    world.app, world.url = app, f"http://localhost:{own}"  # type: ignore[attr-defined]
    world.update("DELETE FROM oidc_identity")
    world.provider = world.add_provider(world.member, issuer, client_id=CLIENT, secret=SECRET)
    world.update("UPDATE oidc_provider SET disabled_at = created_at WHERE id <> :id", id=world.provider)
    world.before = count_sign_in_rows()
    discovery.clear_discovery_cache()
    redirect = world.setup.redirect_uri(world.provider)
    process = subprocess.Popen(
        ["node", HERE / "provider.mjs", str(theirs), CLIENT, SECRET, redirect], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    )  # fmt: skip
    server = make_server("localhost", own, app, threaded=True)
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    try:
        assert process.stdout is not None
        assert process.stdout.readline() == b"up\n"
        yield world
    finally:
        process.terminate()
        process.wait(10)
        server.shutdown()
        thread.join(5)


class _Stays(HTTPRedirectHandler):
    def redirect_request(self, *_: object) -> None:
        return None


class Visitor:
    """An HTTP client at the provider: follows it, signs in, agrees."""

    def __init__(self) -> None:
        self.opener = build_opener(_Stays, HTTPCookieProcessor(CookieJar()))

    def ask(self, address: str, **form: str) -> tuple[str, str]:
        """Where the answer leads, and its text."""
        data = urlencode(form).encode() if form else None
        try:
            answer = self.opener.open(Request(address, data), timeout=10)
        except OSError as error:
            answer = error
        return urljoin(address, answer.headers.get("Location") or ""), answer.read().decode()

    def sign_in(self, address: str, who: str, until: str) -> str:
        """The address with which the provider sends the browser back."""
        for _ in range(12):
            to, text = self.ask(address)
            form = re.search(r'<form[^>]*action="([^"]+)"', text)
            if form is not None:
                prompt = re.search(r'name="prompt" value="(\w+)"', text)
                given = {"login": who, "password": "x"} if prompt and prompt[1] == "login" else {}
                to, _text = self.ask(
                    urljoin(address, unescape(form[1])), prompt=prompt[1] if prompt else "", **given
                )
            if to.startswith(until):
                return to
            address = to
        raise AssertionError(f"stuck at {address}")


def through(world: SsoWorld, browser: Browser, address: str, who: str) -> tuple[int, str, str]:
    """To the provider, signed in there, and back: status, location, text."""
    back = Visitor().sign_in(address, who, world.url)  # type: ignore[attr-defined]
    parts = urlsplit(back)
    answer = browser.client.get(f"{parts.path}?{parts.query}")
    return answer.status_code, answer.headers.get("Location", ""), answer.get_data(as_text=True)


def linked(world: SsoWorld, who: str) -> None:
    """Aya's account here is linked to an account there."""
    browser = signed_in(world, world.aya)
    page = "/account/company"
    text = browser.post(f"{page}/{world.provider}/link", 200, page=page, password=PASSWORD)
    address = unescape(re.search(r'href="(http://localhost:[^"]+/auth[^"]*)"', text)[1])
    assert through(world, browser, address, who)[:2] == (303, page)


@pytest.mark.integration
def test_it_is_understood(portal: SsoWorld) -> None:
    from datetime import UTC, datetime

    from portal.core.actor import system_actor

    asked = identity.probe_provider(
        system_actor(datetime.now(UTC)), provider_id=portal.provider, setup=portal.setup
    )
    assert asked.problems == ()
    assert asked.keys >= 1
    assert asked.metadata is not None
    assert asked.metadata.names_itself


@pytest.mark.integration
def test_linking_then_signing_in(portal: SsoWorld) -> None:
    linked(portal, "mina")
    browser = Browser(portal.app)  # type: ignore[attr-defined]
    start = browser.where(f"/oidc/{portal.provider}/start?next=/account")
    assert through(portal, browser, start, "mina")[:2] == (303, "/account")
    assert "aya@mizuki.example" in browser.get("/account")


@pytest.mark.integration
def test_nobody_gets_in_by_an_address(portal: SsoWorld) -> None:
    """mina@mizuki.example has an account here, and is verified there; without a link that opens nothing."""
    browser = Browser(portal.app)  # type: ignore[attr-defined]
    status, _, text = through(portal, browser, browser.where(f"/oidc/{portal.provider}/start"), "mina")
    assert (status, "unknown" in text) == (403, True)
    assert count_sign_in_rows() == portal.before


@pytest.mark.integration
@pytest.mark.parametrize(
    ("who", "invited", "reason"),
    [
        ("una", "una@mizuki.example", "email-unverified"),
        ("mallory", "mina2@mizuki.example", "email-domain"),
        ("mina", "mina2@mizuki.example", "email-other"),
    ],
)
def test_an_invitation_that_is_not_theirs(portal: SsoWorld, who: str, invited: str, reason: str) -> None:
    portal.invite(invited)
    browser = Browser(portal.app)  # type: ignore[attr-defined]
    start = browser.where(f"/oidc/{portal.provider}/start?invitation={TOKEN}")
    status, _, text = through(portal, browser, start, who)
    assert (status, reason in text) == (403, True)
    assert count_sign_in_rows() == portal.before


@pytest.mark.browser
def test_an_invitation_is_accepted_in_a_browser(portal: SsoWorld) -> None:
    """From the link in the mail to the portal, with nothing typed but the name at the provider."""
    portal.update("DELETE FROM seat WHERE person_id = :id", id=portal.mina)
    portal.update("DELETE FROM person WHERE id = :id", id=portal.mina)
    portal.invite("mina@mizuki.example")
    with launch_browser() as chromium:
        page = chromium.new_page()
        page.goto(f"{portal.url}/invitation/{TOKEN}")  # type: ignore[attr-defined]
        page.locator("main a[href*='/start']").click()
        page.fill("input[name=login]", "mina")
        page.fill("input[name=password]", "x")
        page.click("button[type=submit]")
        page.click("button[type=submit]")
        page.wait_for_url(f"{portal.url}/**")  # type: ignore[attr-defined]
        page.goto(f"{portal.url}/account")  # type: ignore[attr-defined]
        assert "mina@mizuki.example" in page.content()
    after = count_sign_in_rows()
    assert after["accepted"] == 1
    assert after["oidc_identity"] == 1
