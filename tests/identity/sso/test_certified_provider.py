"""Single sign-on against npm's certified oidc-provider, with an HTTP client and with Chromium."""

import re
from html import unescape
from http.cookiejar import CookieJar
from urllib.parse import urlencode, urljoin, urlsplit
from urllib.request import HTTPCookieProcessor, HTTPRedirectHandler, Request, build_opener

import pytest

from portal.identity.sso.diagnostics import probe_provider
from tests.support.factories import PASSWORD
from tests.support.servers import launch_browser
from tests.support.sessions import AccountBrowser
from tests.support.sso.portal import signed_in
from tests.support.sso.world import TOKEN, SsoWorld, count_sign_in_rows


class _NoRedirects(HTTPRedirectHandler):
    def redirect_request(self, *_: object) -> None:
        return None


class ProviderClient:
    """An HTTP client that follows the provider's redirects, signs in and gives consent."""

    def __init__(self) -> None:
        self.opener = build_opener(_NoRedirects, HTTPCookieProcessor(CookieJar()))

    def request(self, address: str, **form: str) -> tuple[str, str]:
        """Return the redirect target and the body of the response."""
        data = urlencode(form).encode() if form else None
        try:
            response = self.opener.open(Request(address, data), timeout=10)
        except OSError as error:
            response = error
        return urljoin(address, response.headers.get("Location") or ""), response.read().decode()

    def sign_in(self, address: str, who: str, until: str) -> str:
        """Sign in and return the callback URL to which the provider redirects."""
        for _ in range(12):
            location, text = self.request(address)
            form = re.search(r'<form[^>]*action="([^"]+)"', text)
            if form is not None:
                prompt = re.search(r'name="prompt" value="(\w+)"', text)
                credentials = {"login": who, "password": "x"} if prompt and prompt[1] == "login" else {}
                location, _text = self.request(
                    urljoin(address, unescape(form[1])), prompt=prompt[1] if prompt else "", **credentials
                )
            if location.startswith(until):
                return location
            address = location
        raise AssertionError(f"stuck at {address}")


def complete_flow(world: SsoWorld, browser: AccountBrowser, address: str, login: str) -> tuple[int, str, str]:
    """Sign in at the provider, open the callback URL, and return the status, location and body."""
    callback_url = ProviderClient().sign_in(address, login, world.url)  # type: ignore[attr-defined]
    parts = urlsplit(callback_url)
    response = browser.client.get(f"{parts.path}?{parts.query}")
    return response.status_code, response.headers.get("Location", ""), response.get_data(as_text=True)


def link_account(world: SsoWorld, login: str) -> None:
    """Link Aya's portal account to an account at the provider."""
    browser = signed_in(world, world.aya)
    page = "/account/company"
    text = browser.post(f"{page}/{world.provider}/link", 200, page=page, password=PASSWORD)
    address = unescape(re.search(r'href="(http://localhost:[^"]+/auth[^"]*)"', text)[1])
    assert complete_flow(world, browser, address, login)[:2] == (303, page)


@pytest.mark.integration
def test_connection_test_passes_for_certified_provider(certified_portal: SsoWorld) -> None:
    from datetime import UTC, datetime

    from portal.core.actor import system_actor

    result = probe_provider(
        system_actor(datetime.now(UTC)), provider_id=certified_portal.provider, setup=certified_portal.setup
    )
    assert result.problems == ()
    assert result.keys >= 1
    assert result.metadata is not None
    assert result.metadata.names_itself


@pytest.mark.integration
def test_linked_user_signs_in_through_certified_provider(certified_portal: SsoWorld) -> None:
    link_account(certified_portal, "mina")
    browser = AccountBrowser(certified_portal.app)  # type: ignore[attr-defined]
    start = browser.where(f"/oidc/{certified_portal.provider}/start?next=/account")
    assert complete_flow(certified_portal, browser, start, "mina")[:2] == (303, "/account")
    assert "aya@mizuki.example" in browser.get("/account")


@pytest.mark.integration
def test_certified_provider_user_cannot_sign_in_without_link(certified_portal: SsoWorld) -> None:
    """mina@mizuki.example has a portal account and is verified at the provider, but that is not enough."""
    browser = AccountBrowser(certified_portal.app)  # type: ignore[attr-defined]
    status, _, text = complete_flow(
        certified_portal, browser, browser.where(f"/oidc/{certified_portal.provider}/start"), "mina"
    )
    assert (status, "unknown" in text) == (403, True)
    assert count_sign_in_rows() == certified_portal.before


@pytest.mark.integration
@pytest.mark.parametrize(
    ("login", "invited", "reason"),
    [
        ("una", "una@mizuki.example", "email-unverified"),
        ("mallory", "mina2@mizuki.example", "email-domain"),
        ("mina", "mina2@mizuki.example", "email-other"),
    ],
)
def test_certified_provider_user_cannot_accept_mismatched_invitation(
    certified_portal: SsoWorld, login: str, invited: str, reason: str
) -> None:
    certified_portal.invite(invited)
    browser = AccountBrowser(certified_portal.app)  # type: ignore[attr-defined]
    start = browser.where(f"/oidc/{certified_portal.provider}/start?invitation={TOKEN}")
    status, _, text = complete_flow(certified_portal, browser, start, login)
    assert (status, reason in text) == (403, True)
    assert count_sign_in_rows() == certified_portal.before


@pytest.mark.browser
def test_invitation_is_accepted_through_certified_provider_in_chromium(certified_portal: SsoWorld) -> None:
    """From the emailed link to the portal, the user types only the provider's credentials."""
    certified_portal.update("DELETE FROM seat WHERE person_id = :id", id=certified_portal.mina)
    certified_portal.update("DELETE FROM person WHERE id = :id", id=certified_portal.mina)
    certified_portal.invite("mina@mizuki.example")
    with launch_browser() as chromium:
        page = chromium.new_page()
        page.goto(f"{certified_portal.url}/invitation/{TOKEN}")  # type: ignore[attr-defined]
        page.locator("main a[href*='/start']").click()
        page.fill("input[name=login]", "mina")
        page.fill("input[name=password]", "x")
        page.click("button[type=submit]")
        page.click("button[type=submit]")
        page.wait_for_url(f"{certified_portal.url}/**")  # type: ignore[attr-defined]
        page.goto(f"{certified_portal.url}/account")  # type: ignore[attr-defined]
        assert "mina@mizuki.example" in page.content()
    after = count_sign_in_rows()
    assert after["accepted"] == 1
    assert after["oidc_identity"] == 1
