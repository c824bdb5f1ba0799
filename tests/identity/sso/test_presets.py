"""Entra ID, Google Workspace, Okta and Keycloak with the default settings, against mocks of each."""

from datetime import UTC, datetime
from urllib.parse import parse_qs, urlsplit

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import ValidationError
from portal.identity.sso import discovery, presets
from portal.identity.sso.diagnostics import ProviderTestResult, probe_provider
from portal.identity.sso.providers import disable_provider
from tests.identity.sso.vendors import TENANT, Entra, Google, Keycloak, Okta, Vendor
from tests.support.sessions import AccountBrowser
from tests.support.sso.mock_provider import ProviderFaults
from tests.support.sso.portal import administrator, finish_flow
from tests.support.sso.world import (
    SsoWorld,
    age_sessions,
    assert_rejected,
    count_sign_in_rows,
    reauthenticate,
    signed_in,
)

VENDORS = {Entra: presets.ENTRA, Google: presets.GOOGLE, Okta: presets.OKTA, Keycloak: presets.KEYCLOAK}


@pytest.fixture
def use_vendor(monkeypatch):
    def install(world: SsoWorld, kind: type[Vendor], **settings) -> Vendor:
        vendor = kind(world.server)
        vendor.install(monkeypatch)
        world.update("DELETE FROM oidc_identity")
        world.update("DELETE FROM oidc_provider")
        world.provider = world.add_provider(world.member, **settings)
        return vendor

    return install


def accept(world: SsoWorld, vendor: Vendor):
    """Invite the vendor's user and accept the invitation through single sign-on."""
    return world.sign_in(invitation=world.invite(vendor.email))


def probe(world: SsoWorld) -> ProviderTestResult:
    actor = system_actor(datetime.now(UTC))
    return probe_provider(actor, provider_id=world.provider, setup=world.setup)


def list_problems(world: SsoWorld) -> str:
    return " ".join(str(problem) for problem in probe(world).problems)


@pytest.mark.variation
@pytest.mark.parametrize("kind", VENDORS)
def test_vendor_preset_handles_invitation_sign_in_linking_and_reauthentication(
    world, use_vendor, kind
) -> None:
    vendor = use_vendor(world, kind)
    result = probe(world)
    assert (result.problems, result.metadata.preset) == ((), VENDORS[kind])
    assert VENDORS[kind].account_check in result.unconfirmed

    assert accept(world, vendor).accepted
    actor, token = signed_in(world, minutes=20)
    if kind is Google:
        assert_rejected("no-reauthentication", reauthenticate, world, actor, token)
    else:
        assert reauthenticate(world, actor, token).again

    vendor.subject, vendor.email = "aya", "aya@mizuki.example"
    world.link(world.aya)
    assert signed_in(world)[0].person_id == world.aya


@pytest.mark.parametrize("value", ["1", "true"])
def test_entra_may_send_its_verification_claim_as_a_string(world, use_vendor, value) -> None:
    vendor = use_vendor(world, Entra)
    vendor.overrides = {"xms_edov": value}
    assert accept(world, vendor).accepted


@pytest.mark.variation
@pytest.mark.parametrize(
    ("kind", "claims", "reason"),
    [
        (Entra, {"xms_edov": None}, "email-unverified"),
        (Entra, {"xms_edov": False}, "email-unverified"),
        (Entra, {"xms_edov": "0"}, "email-unverified"),
        (Entra, {"xms_edov": "false"}, "email-unverified"),
        (Entra, {"email_verified": False}, "email-unverified"),
        (Entra, {"auth_time": None}, "auth-time"),
        (Keycloak, {"email_verified": False}, "email-unverified"),  # Created by an administrator.
        (Google, {"hd": None}, "hosted-domain"),
        (Google, {"hd": "hoshi.example"}, "hosted-domain"),
    ],
)
def test_invitation_with_bad_claims_creates_nothing(world, use_vendor, kind, claims, reason) -> None:
    vendor = use_vendor(world, kind)
    vendor.overrides = claims
    assert_rejected(reason, accept, world, vendor)
    assert count_sign_in_rows() == world.before


@pytest.mark.variation
@pytest.mark.parametrize(
    ("userinfo", "reason"),
    [
        ({"sub": "another-user"}, "userinfo-sub"),
        ({"email_verified": False}, "email-unverified"),
        ({"email": "another@mizuki.example"}, "email-other"),
    ],
)
def test_okta_userinfo_must_verify_the_same_user_and_address(world, use_vendor, userinfo, reason) -> None:
    vendor = use_vendor(world, Okta)
    world.server.faults.userinfo = lambda _default: {**vendor.userinfo(), **userinfo}
    assert_rejected(reason, accept, world, vendor)


def test_personal_google_account_can_neither_link_nor_sign_in(world, use_vendor) -> None:
    vendor = use_vendor(world, Google)
    vendor.overrides = {"iss": world.server.issuer.removeprefix("http://")}
    assert accept(world, vendor).accepted
    vendor.overrides = {"hd": None}
    assert_rejected("hosted-domain", world.sign_in)
    vendor.subject = "aya"
    assert_rejected("hosted-domain", world.link, world.aya)


def test_google_max_age_is_enforced_and_fails_connection_test(world, use_vendor) -> None:
    vendor = use_vendor(world, Google)
    accept(world, vendor)
    assert parse_qs(urlsplit(world.begin()).query)["hd"] == ["mizuki.example"]
    world.update("UPDATE oidc_provider SET max_age = 7200")
    assert world.sign_in().entered is not None
    world.update("UPDATE oidc_provider SET max_age = 600")
    assert_rejected("auth-time", world.sign_in)
    assert "Google cannot ask" in list_problems(world)


def test_google_user_is_offered_another_way_to_confirm_identity(sso_portal, use_vendor) -> None:
    accept(sso_portal, use_vendor(sso_portal, Google))
    browser = AccountBrowser(sso_portal.app)
    assert finish_flow(sso_portal, browser, browser.where(f"/oidc/{sso_portal.provider}/start"))[0] == 303
    with browser.client.session_transaction() as cookie:
        cookie["language"] = "en"
    age_sessions()
    assert "set up a passkey" in browser.get(f"/oidc/{sso_portal.provider}/again", 403)
    assert browser.client.head(f"/oidc/{sso_portal.provider}/again").status_code == 403
    page = browser.get("/account/second-factor")
    assert ("/again" in page, "Sign out, sign back in" in page) == (False, True)


@pytest.mark.variation
@pytest.mark.parametrize("tenant", ["common", "organizations", "consumers"])
def test_shared_entra_endpoints_are_rejected(world, tenant) -> None:
    issuer = f"https://login.microsoftonline.com/{tenant}/v2.0"
    with pytest.raises(ValidationError) as caught:
        world.add_provider(world.member, issuer)
    assert "(tenant) ID" in str(caught.value.problems[0].message)
    assert "(tenant) ID" in str(discovery.read_metadata({}, issuer)[1][0])


@pytest.mark.parametrize(
    ("entered", "preset"),
    [
        (f"https://login.microsoftonline.com/{TENANT}/v2.0/.well-known/openid-configuration", presets.ENTRA),
        ("https://accounts.google.com/", presets.GOOGLE),
        ("https://mizuki.okta.com/oauth2/default", presets.OKTA),
        ("https://login.mizuki.example/realms/staff", presets.KEYCLOAK),
        ("https://accounts.google.com.mizuki.example", None),
    ],
)
def test_preset_is_recognized_from_the_issuer(entered, preset) -> None:
    issuer = presets.normalize_issuer(entered)
    assert (presets.find_preset(issuer), "well-known" in issuer) == (preset, False)


@pytest.mark.parametrize(
    ("kind", "settings", "problem"),
    [
        (Okta, {"secret": "mistyped"}, "client ID or secret"),
        (Keycloak, {"secret": "mistyped"}, "client ID or secret"),
        (Google, {"domains": ["gmail.com"]}, "Personal Google accounts"),
    ],
)
def test_connection_test_fails_for_wrong_settings(world, use_vendor, kind, settings, problem) -> None:
    use_vendor(world, kind, **settings)
    assert problem in list_problems(world)


def test_connection_test_reports_missing_claims_bad_endpoint_and_disabled_provider(world) -> None:
    for fields, problem in [
        ({"scopes_supported": ["openid"]}, "“email” scope"),
        ({"claims_supported": ["sub", "auth_time"]}, "list email"),
        ({"claims_supported": ["sub", "email"]}, "auth_time"),
    ]:
        world.server.faults = ProviderFaults(metadata=lambda document, fields=fields: document | fields)
        assert problem in list_problems(world)
    world.server.faults = ProviderFaults(status={"/token": 302})
    assert "token endpoint" in list_problems(world)
    db.run(disable_provider, system_actor(datetime.now(UTC)), provider_id=world.provider)
    assert "disabled" in list_problems(world)


def test_provider_pages_show_vendor_setup_steps(sso_portal, use_vendor) -> None:
    use_vendor(sso_portal, Keycloak)
    browser = administrator(sso_portal)
    page = browser.get(f"/members/{sso_portal.member}/sign-in/new")
    assert all(preset.issuer_example in page for preset in presets.PRESETS)
    page = browser.post(f"/oidc-providers/{sso_portal.provider}", 200, do="ask")
    for text in ("Standard flow", "off by default", f"/oidc/{sso_portal.provider}/callback"):
        assert text in page
