"""Step-up for users who have only single sign-on: reauthenticating at the provider and enrolling a factor."""

import re
from dataclasses import replace
from datetime import UTC, datetime
from html import unescape
from urllib.parse import parse_qs, urlsplit

import pytest

from portal import db
from portal.core.actor import Factor, FactorKind
from portal.core.errors import NotFound
from portal.core.ids import new_id
from portal.identity.mfa.service import store_recovery_codes
from portal.identity.mfa.totp import new_recovery_codes
from portal.identity.models import Passkey
from portal.identity.sessions import load_session
from tests.support.actors import make_anonymous_actor
from tests.support.sessions import AccountBrowser
from tests.support.sso.mock_provider import ProviderFaults
from tests.support.sso.portal import finish_flow
from tests.support.sso.world import (
    age_sessions,
    assert_rejected,
    finish_reauthentication,
    reauthenticate,
    signed_in,
    start_reauthentication,
)


@pytest.mark.variation
@pytest.mark.asvs("6.8.4", "7.5.3")
def test_sso_reauthentication_forces_login_and_rotates_session_token(world) -> None:
    actor, token = signed_in(world, minutes=20)
    query = parse_qs(urlsplit(start_reauthentication(world, actor)).query)
    assert (query["prompt"], query["max_age"]) == (["login"], ["300"])
    result = reauthenticate(world, actor, token)
    assert result.again
    assert result.entered.token != token
    old, new = (
        db.read(
            lambda session, actor, value=value: load_session(session, value, actor.at),
            make_anonymous_actor(),
        )
        for value in (token, result.entered.token)
    )
    assert old is None
    assert [factor.kind for factor in new.factors] == [FactorKind.oidc]
    assert not new.is_strong


@pytest.mark.asvs("6.8.4")
@pytest.mark.hostile("oidc")
@pytest.mark.parametrize(
    "seconds",
    [62, pytest.param(200, marks=pytest.mark.variation), pytest.param(3_600, marks=pytest.mark.variation)],
)
def test_reauthentication_rejects_earlier_provider_sign_in(world, seconds) -> None:
    """If “prompt=login” is removed from the URL, the provider reuses its session. The portal must notice."""
    actor, token = signed_in(world)
    world.server.faults = ProviderFaults(
        claims=lambda claims: {**claims, "auth_time": claims["auth_time"] - seconds}
    )
    assert_rejected("auth-time", reauthenticate, world, actor, token)


@pytest.mark.variation
@pytest.mark.asvs("6.8.4")
@pytest.mark.hostile("oidc")
def test_reauthentication_without_auth_time_is_rejected(world) -> None:
    actor, token = signed_in(world)
    world.server.faults = ProviderFaults(
        claims=lambda claims: {k: v for k, v in claims.items() if k != "auth_time"}
    )
    assert_rejected("auth-time", reauthenticate, world, actor, token)


@pytest.mark.hostile("oidc")
def test_reauthentication_as_different_subject_is_rejected(world) -> None:
    actor, token = signed_in(world)
    world.server.faults = ProviderFaults(claims=lambda claims: {**claims, "sub": "somebody-else"})
    assert_rejected("other-person", reauthenticate, world, actor, token)
    db.run(world._link, make_anonymous_actor(), person_id=world.aya, subject="somebody-else")
    assert_rejected("other-person", reauthenticate, world, actor, token)


@pytest.mark.hostile("oidc")
def test_reauthentication_is_rejected_if_portal_user_changed_meanwhile(world) -> None:
    actor, token = signed_in(world)
    response = world.server.authorize(start_reauthentication(world, actor))
    assert_rejected(
        "signed-in-as-other",
        finish_reauthentication,
        world,
        replace(actor, person_id=world.aya),
        token,
        response,
    )
    response = world.server.authorize(start_reauthentication(world, actor))
    assert_rejected(
        "signed-in-as-other", finish_reauthentication, world, make_anonymous_actor(), "", response
    )


def test_reauthentication_requires_provider_that_started_session(world) -> None:
    actor, _token = signed_in(world)
    for other in (make_anonymous_actor(), replace(actor, factors=(Factor(FactorKind.password, actor.at),))):
        with pytest.raises(NotFound):
            start_reauthentication(world, other)
    with pytest.raises(NotFound):
        start_reauthentication(world, actor, world.add_provider(world.other, client_id="another"))


# --- on the pages ---------------------------------------------------------------------------------


@pytest.fixture
def mina(sso_portal) -> AccountBrowser:
    """A browser signed in with single sign-on, for a user with no password or second factor."""
    browser = AccountBrowser(sso_portal.app)
    assert finish_flow(sso_portal, browser, browser.where(f"/oidc/{sso_portal.provider}/start"))[0] == 303
    with browser.client.session_transaction() as cookie:
        cookie["language"] = "en"
    return browser


def parse_form_fields(page: str) -> dict[str, str]:
    return {
        name: unescape(value)
        for name, value in re.findall(r'name="(csrf_token|next|kept|sealed|email)"[^>]*value="([^"]*)"', page)
    }


@pytest.mark.asvs("7.5.3")
def test_sensitive_action_prompts_sso_user_to_enrol_factor_and_retains_form(sso_portal, mina) -> None:
    from portal.identity.mfa import totp

    page = mina.get("/account/email")
    assert "Set up a passkey or authenticator app on the next page" in page
    setup_page = mina.post("/account/email", 403, email="mina@new.mizuki.example")
    assert "you do not need to re-enter them" in setup_page
    assert "mina@new.mizuki.example" in setup_page
    secret = re.search(r'<code class="secret">([A-Z2-7-]+)</code>', setup_page)[1].replace("-", "")
    code = totp.generate_code(secret, totp.get_time_step(datetime.now(UTC)))
    restored_page = mina.post("/account/second-factor", 200, **parse_form_fields(setup_page), new_code=code)
    assert "mina@new.mizuki.example" in restored_page
    restored_fields = parse_form_fields(restored_page)
    prompt = mina.post(
        "/account/email", 422, csrf_token=restored_fields["csrf_token"], email=restored_fields["email"]
    )
    assert 'name="code"' in prompt
    assert "mina@new.mizuki.example" in prompt


def test_sso_user_with_passkey_of_former_host_gives_recovery_code_then_enrols(sso_portal, mina) -> None:
    codes = new_recovery_codes()

    def enrol(session, actor) -> None:
        passkey = Passkey(
            id=new_id(),
            person_id=sso_portal.mina,
            user_handle="handle",
            credential_id="credential",
            public_key=b"none",
            sign_count=0,
            name="Phone",
            transports=[],
            backed_up=False,
            created_at=actor.at,
            host="old.mizuki.example",
        )
        session.add(passkey)
        store_recovery_codes(session, actor, person_id=sso_portal.mina, recovery=codes)

    db.run(enrol, make_anonymous_actor())
    prompt = mina.post("/account/email", 403, email="mina@new.mizuki.example")
    assert "Your passkey was created for old.mizuki.example" in prompt
    mina.post("/account/second-factor", 200, **{**parse_form_fields(prompt), "recovery": codes[0]})
    assert "Create passkey" in mina.post("/account/email", 403, email="mina@new.mizuki.example")


def test_stale_sso_session_must_reauthenticate_before_enrolling_first_factor(sso_portal, mina) -> None:
    age_sessions()
    page = mina.get("/account/second-factor")
    assert "opens in a new tab" in page
    assert (
        mina.client.post(
            "/account/second-factor", data={**parse_form_fields(page), "new_code": "000000"}
        ).status_code
        == 422
    )
    link = unescape(re.search(r'href="(/oidc/[^"]+/again)"', page)[1])
    status, location, _ = finish_flow(sso_portal, mina, mina.where(link))
    assert (status, location) == (303, "/account")
    assert "You have signed in again" in mina.get(location)
    assert "opens in a new tab" not in mina.get("/account/second-factor")
    assert mina.set_up_second_factor() == "/"


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_head_request_does_not_start_reauthentication(sso_portal, mina) -> None:
    response = mina.client.head(f"/oidc/{sso_portal.provider}/again")
    assert (response.status_code, response.headers["Location"]) == (
        303,
        sso_portal.server.issuer + "/authorize",
    )


@pytest.mark.variation
def test_password_session_is_not_offered_sso_reauthentication(sso_portal) -> None:
    from tests.support.sso.portal import signed_in as by_password

    browser = by_password(sso_portal, sso_portal.mina)
    assert "opens in a new tab" not in browser.get("/account/second-factor")
    browser.get(f"/oidc/{sso_portal.provider}/again", 404)
