"""Who signs in by a company's account alone: asked to sign in there anew, and led to a factor of their own."""

import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from html import unescape
from urllib.parse import parse_qs, urlsplit

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import Factor, FactorKind
from portal.core.errors import NotFound
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.identity.models import SignInSession
from portal.identity.sso.errors import OidcError
from portal.members.invitations.sso_adapter import SsoRegistryAdapter
from tests.identity.pages import Browser
from tests.identity.sso.mock_provider import ProviderFaults
from tests.identity.sso.test_views import away, back
from tests.identity.sso.test_views import world as pages
from tests.identity.sso.world import BROWSER, SsoWorld, make_anonymous_actor

__all__ = ["pages"]


def signed_in(world: SsoWorld, person_id: str = "", *, minutes: int = 0):
    """An act of somebody who came by the provider, *minutes* ago; and the session's token."""
    came = world.come()
    assert came.entered is not None
    at = datetime.now(UTC) - timedelta(minutes=minutes)
    view = db.read(
        lambda session, act: identity.load_session(session, came.entered.token, act.at),
        make_anonymous_actor(),
    )
    factors = tuple(replace(one, at=at) for one in view.factors)
    act = make_anonymous_actor(
        person_id=person_id or view.person_id, member_id=world.member, roles=frozenset({Role.viewer}),
        factors=factors,
    )  # fmt: skip
    return act, came.entered.token


def begin(world: SsoWorld, act, provider: str = "") -> str:
    return identity.start_sso_reauthentication(
        act, provider_id=provider or world.provider, browser=BROWSER, setup=world.setup
    )


def finish(world: SsoWorld, act, token: str, response):
    return identity.complete_sso_flow(
        act, provider_id=world.provider, response=identity.AuthorizationResponse(**response), browser=BROWSER,
        setup=world.setup, registry=SsoRegistryAdapter(), token=token,
    )  # fmt: skip


def again(world: SsoWorld, act, token: str):
    return finish(world, act, token, world.server.authorize(begin(world, act)))


def refused(reason: str, call, *given) -> None:
    with pytest.raises(OidcError) as caught:
        call(*given)
    assert caught.value.reason == reason


@pytest.mark.asvs("6.8.4", "7.5.3")
def test_the_session_goes_on_under_another_token_with_a_sign_in_of_now(world) -> None:
    act, token = signed_in(world, minutes=20)
    asked = parse_qs(urlsplit(begin(world, act)).query)
    assert (asked["prompt"], asked["max_age"]) == (["login"], ["300"])
    came = again(world, act, token)
    assert came.again
    assert came.entered.token != token
    old, new = (
        db.read(
            lambda session, act, one=one: identity.load_session(session, one, act.at), make_anonymous_actor()
        )
        for one in (token, came.entered.token)
    )
    assert old is None
    assert [one.kind for one in new.factors] == [FactorKind.oidc]
    assert not new.is_strong


@pytest.mark.asvs("6.8.4")
@pytest.mark.hostile("oidc")
@pytest.mark.parametrize("seconds", [62, 200, 3_600])
def test_a_sign_in_that_was_there_before_is_none(world, seconds) -> None:
    """Whoever sits at the browser takes “prompt=login” out of the address: the provider remembers, we do not."""
    act, token = signed_in(world)
    world.server.lies = ProviderFaults(
        claims=lambda claims: {**claims, "auth_time": claims["auth_time"] - seconds}
    )
    refused("auth-time", again, world, act, token)


@pytest.mark.asvs("6.8.4")
@pytest.mark.hostile("oidc")
def test_a_provider_that_tells_no_time_is_not_enough(world) -> None:
    act, token = signed_in(world)
    world.server.lies = ProviderFaults(
        claims=lambda claims: {k: v for k, v in claims.items() if k != "auth_time"}
    )
    refused("auth-time", again, world, act, token)


@pytest.mark.hostile("oidc")
def test_somebody_else_who_signs_in_there_takes_nothing_over(world) -> None:
    act, token = signed_in(world)
    world.server.lies = ProviderFaults(claims=lambda claims: {**claims, "sub": "somebody-else"})
    refused("other-person", again, world, act, token)
    db.run(world._link, make_anonymous_actor(), person_id=world.aya, subject="somebody-else")
    refused("other-person", again, world, act, token)


@pytest.mark.hostile("oidc")
def test_another_who_is_signed_in_by_then_gets_nothing(world) -> None:
    act, token = signed_in(world)
    response = world.server.authorize(begin(world, act))
    refused("signed-in-as-other", finish, world, replace(act, person_id=world.aya), token, response)
    response = world.server.authorize(begin(world, act))
    refused("signed-in-as-other", finish, world, make_anonymous_actor(), "", response)


def test_only_with_the_provider_of_the_session(world) -> None:
    act, _token = signed_in(world)
    for one in (make_anonymous_actor(), replace(act, factors=(Factor(FactorKind.password, act.at),))):
        with pytest.raises(NotFound):
            begin(world, one)
    with pytest.raises(NotFound):
        begin(world, act, world.add_provider(world.other, client_id="another"))


# --- on the pages ---------------------------------------------------------------------------------


@pytest.fixture
def mina(pages) -> Browser:
    """Signed in by the company's account, with no password and no factor of her own."""
    browser = Browser(pages.app)
    assert back(pages, browser, away(browser, f"/oidc/{pages.provider}/start"))[0] == 303
    with browser.client.session_transaction() as cookie:
        cookie["language"] = "en"
    return browser


def a_while_later() -> None:
    """The sign-in was half an hour ago, by what its session says."""
    old = (datetime.now(UTC) - timedelta(minutes=30)).isoformat()

    def age(session, _act) -> None:
        for row in session.scalars(sa.select(SignInSession)):
            row.factors = [{**one, "at": old} for one in row.factors]

    db.run(age, make_anonymous_actor())


def fields(page: str) -> dict[str, str]:
    return {
        name: unescape(value)
        for name, value in re.findall(r'name="(csrf_token|next|kept|sealed|email)"[^>]*value="([^"]*)"', page)
    }


@pytest.mark.asvs("7.5.3")
def test_an_act_that_binds_leads_to_a_factor_and_nothing_is_lost(pages, mina) -> None:
    from portal.identity.mfa import totp

    page = mina.get("/account/email")
    assert "Set up a passkey or authenticator app on the next page" in page
    led = mina.post("/account/email", 403, email="mina@new.mizuki.example")
    assert "you do not need to re-enter them" in led
    assert "mina@new.mizuki.example" in led
    secret = re.search(r'<code class="secret">([A-Z2-7-]+)</code>', led)[1].replace("-", "")
    code = totp.generate_code(secret, totp.get_time_step(datetime.now(UTC)))
    offered = mina.sent("/account/second-factor", 200, **fields(led), new_code=code)
    assert "mina@new.mizuki.example" in offered
    kept = fields(offered)
    asked = mina.sent("/account/email", 422, csrf_token=kept["csrf_token"], email=kept["email"])
    assert 'name="code"' in asked
    assert "mina@new.mizuki.example" in asked


def test_a_sign_in_of_long_ago_is_renewed_at_the_company_before_the_first_factor(pages, mina) -> None:
    a_while_later()
    page = mina.get("/account/second-factor")
    assert "opens in a new tab" in page
    assert (
        mina.client.post("/account/second-factor", data={**fields(page), "new_code": "000000"}).status_code
        == 422
    )
    link = unescape(re.search(r'href="(/oidc/[^"]+/again)"', page)[1])
    status, where, _ = back(pages, mina, away(mina, link))
    assert (status, where) == (303, "/account/second-factor")
    assert "You have signed in again" in mina.get(where)
    assert "opens in a new tab" not in mina.get(where)
    assert mina.sets_up_a_second_factor() == "/"


@pytest.mark.hostile("oidc")
def test_a_head_signs_nobody_in_again(pages, mina) -> None:
    answer = mina.client.head(f"/oidc/{pages.provider}/again")
    assert (answer.status_code, answer.headers["Location"]) == (303, pages.server.issuer + "/authorize")


def test_with_a_password_the_company_is_not_asked(pages) -> None:
    from tests.identity.sso.test_views import signed_in as by_password

    browser = by_password(pages, pages.mina)
    assert "opens in a new tab" not in browser.get("/account/second-factor")
    browser.get(f"/oidc/{pages.provider}/again", 404)
