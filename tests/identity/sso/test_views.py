"""Single sign-on pages, tested against a mock provider on loopback."""

import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from html import unescape

import pytest
import sqlalchemy as sa

from portal import db
from portal.config.environment import from_environment
from portal.core.actor import StepUpProof, system_actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.identity.sso.linked_accounts import unlink_account
from portal.identity.sso.providers import build_sso_config, disable_provider
from tests.support.factories import PASSWORD
from tests.support.rows import insert
from tests.support.sessions import AccountBrowser
from tests.support.sso.mock_provider import ProviderFaults, with_callback, with_claims, with_token_response
from tests.support.sso.portal import administrator, finish_flow, signed_in
from tests.support.sso.world import TOKEN, count_sign_in_rows


@pytest.fixture
def browser(sso_portal) -> AccountBrowser:
    return AccountBrowser(sso_portal.app)


def test_sso_sign_in_returns_user_to_requested_page(sso_portal, browser) -> None:
    page = browser.post("/oidc", 200, address="mina@mizuki.example", next="/account")
    link = unescape(re.search(r'href="(/oidc/[^"]+/start[^"]*)"', page)[1])
    auth_url = browser.where(link)
    assert auth_url.startswith(sso_portal.server.issuer + "/authorize?")
    status, location, _ = finish_flow(sso_portal, browser, auth_url)
    assert (status, location) == (303, "/account")
    assert "mina@mizuki.example" in browser.get("/account")


@pytest.mark.variation
@pytest.mark.parametrize(
    "typed", ["mizuki.example", "MIZUKI.example", "anybody@mizuki.example", " x@mizuki.example "]
)
def test_provider_is_found_by_email_domain(browser, typed) -> None:
    assert "/start" in browser.post("/oidc", 200, address=typed)


@pytest.mark.integration
@pytest.mark.parametrize(
    "typed", ["hoshi.example", "mizuki.example.evil.example", "x", "@", "a b", "x@y@z", "."]
)
def test_unknown_or_malformed_domain_finds_no_provider(browser, typed) -> None:
    text = browser.post("/oidc", 200, address=typed)
    assert "/start" not in text
    assert 'role="status"' in text


@pytest.mark.variation
def test_provider_lookup_does_not_reveal_whether_account_exists(browser) -> None:
    def text(address: str) -> str:
        page = browser.post("/oidc", 200, address=address)
        return re.sub(r'value="[^"]*"', "", page.replace(address, ""))

    assert text("mina@mizuki.example") == text("nobody@mizuki.example")


@pytest.mark.integration
def test_provider_lookup_is_rate_limited(browser) -> None:
    statuses = {
        browser.client.post(
            "/oidc", data={"csrf_token": browser.token("/oidc"), "address": f"d{n}.example"}
        ).status_code
        for n in range(32)
    }
    assert statuses == {200, 429}


@pytest.mark.variation
@pytest.mark.hostile("oidc")
@pytest.mark.parametrize(
    "target", ["https://evil.example/", "//evil.example", "/\\evil.example", "javascript:alert(1)"]
)
def test_sso_sign_in_ignores_external_redirect_target(sso_portal, browser, target) -> None:
    auth_url = browser.where(f"/oidc/{sso_portal.provider}/start?next={target}")
    assert finish_flow(sso_portal, browser, auth_url)[:2] == (303, "/")


@pytest.mark.variation
@pytest.mark.hostile("oidc")
@pytest.mark.parametrize("method", ["head", "post", "options"])
def test_only_get_request_completes_sso_callback(sso_portal, browser, method) -> None:
    """A link scanner or a cross-site form does not consume the state."""
    params = sso_portal.server.authorize(browser.where(f"/oidc/{sso_portal.provider}/start"))
    path = f"/oidc/{sso_portal.provider}/callback"
    reply = getattr(browser.client, method)(path, query_string=params)
    assert reply.status_code == {"head": 403, "post": 405, "options": 200}[method]
    assert not reply.data or method != "head"
    assert count_sign_in_rows() == sso_portal.before
    assert browser.client.get(path, query_string=params).status_code == 303


@pytest.mark.hostile("oidc")
def test_head_request_does_not_start_sso_flow(sso_portal, browser) -> None:
    """It redirects to the provider without a state and sets no cookie."""
    reply = browser.client.head(f"/oidc/{sso_portal.provider}/start")
    assert (reply.status_code, reply.data) == (303, b"")
    assert reply.headers["Location"] == sso_portal.server.issuer + "/authorize"
    assert "Set-Cookie" not in reply.headers
    with db.get_database().read.connect() as connection:
        assert connection.scalar(sa.text("SELECT count(*) FROM challenge WHERE kind = 'oidc'")) == 0


@pytest.mark.variation
@pytest.mark.hostile("oidc")
@pytest.mark.parametrize("name", ["state", "code", "iss", "error"])
def test_duplicate_callback_parameter_is_rejected(sso_portal, browser, name) -> None:
    params = sso_portal.server.authorize(browser.where(f"/oidc/{sso_portal.provider}/start"))
    pairs = [*params.items(), (name, "x"), (name, params.get(name, "y"))]
    reply = browser.client.get(f"/oidc/{sso_portal.provider}/callback", query_string=pairs)
    assert reply.status_code == 403
    assert "parameters" in reply.text


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_callback_url_from_another_browser_does_not_sign_in(sso_portal, browser) -> None:
    """Login CSRF: the victim's browser follows a link whose sign-in the attacker began."""
    attacker = AccountBrowser(sso_portal.app)
    params = sso_portal.server.authorize(attacker.where(f"/oidc/{sso_portal.provider}/start"))
    reply = browser.client.get(f"/oidc/{sso_portal.provider}/callback", query_string=params)
    assert reply.status_code == 403
    assert "/sign-in" in browser.where("/account")


@pytest.mark.hostile("oidc")
def test_provider_error_description_is_escaped_and_truncated(sso_portal, browser) -> None:
    evil = "<script>alert(1)</script><img src=x>\x07\u202e" + "x" * 500
    sso_portal.server.faults = with_callback(error="server_error", error_description=evil)
    status, _, text = finish_flow(sso_portal, browser, browser.where(f"/oidc/{sso_portal.provider}/start"))
    assert status == 403
    assert "<script>alert" not in text
    assert "&lt;script&gt;" in text
    assert "\x07" not in text
    assert "\u202e" not in text
    main = text.partition("<main")[2].partition("</main>")[0]
    assert "x" * 200 not in main


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_provider_error_description_is_hidden_if_state_is_invalid(sso_portal, browser) -> None:
    """A crafted link must not put arbitrary text on the page."""
    reply = browser.client.get(
        f"/oidc/{sso_portal.provider}/callback?error=x&error_description=Call+0120-000-000&state=s"
    )
    assert reply.status_code == 403
    assert "0120" not in reply.text.partition("<main")[2].partition("</main>")[0]


@pytest.mark.variation
def test_sso_error_page_tells_unlinked_user_how_to_link(sso_portal, browser) -> None:
    sso_portal.server.faults = with_claims(sub="u-9")
    status, _, text = finish_flow(sso_portal, browser, browser.where(f"/oidc/{sso_portal.provider}/start"))
    assert status == 403
    assert "Sign in with your password, then link your company account" in unescape(text)
    assert "<h1>" in text


@pytest.mark.variation
@pytest.mark.asvs("V10.1.1")
def test_oidc_tokens_and_secret_are_absent_from_pages_cookies_and_database(sso_portal, browser) -> None:
    contents: list[str] = []
    sso_portal.server.faults = with_token_response(access_token="at-very-secret")
    status, _, text = finish_flow(sso_portal, browser, browser.where(f"/oidc/{sso_portal.provider}/start"))
    assert status == 303
    contents.append(text + browser.client.get_cookie("rensho").value + browser.get("/account"))
    with db.get_database().read.connect() as connection:
        for table in db.Base.metadata.sorted_tables:
            contents.append(repr(connection.execute(sa.select(table)).all()))
    combined = "\n".join(contents)
    for secret in ("at-very-secret", "s:ecret/with+signs"):
        assert secret not in combined
    assert not re.search(r"eyJ[\w-]{10}", combined)  # A JWT. Its first three letters occur in random bytes.


@pytest.mark.variation
@pytest.mark.asvs("V7.2.4")
def test_sso_sign_in_replaces_session_cookie(sso_portal, browser) -> None:
    auth_url = browser.where(f"/oidc/{sso_portal.provider}/start")
    before = browser.client.get_cookie("rensho").value
    finish_flow(sso_portal, browser, auth_url)
    assert browser.client.get_cookie("rensho").value != before
    with browser.client.session_transaction() as cookie:
        assert "oidc" not in cookie


def test_signed_in_user_cannot_start_another_sso_sign_in(sso_portal) -> None:
    browser = signed_in(sso_portal, sso_portal.aya)
    assert browser.where(f"/oidc/{sso_portal.provider}/start?next=/account") == "/account"
    assert browser.client.get(f"/oidc/{sso_portal.provider}/start?invitation=x").status_code == 403


@pytest.mark.variation
def test_unreachable_provider_shows_error_page(sso_portal, browser) -> None:
    sso_portal.server.faults = ProviderFaults(status={"/.well-known/openid-configuration": 500})
    text = browser.get(f"/oidc/{sso_portal.provider}/start", 403)
    assert "unreachable" in text


# --- invitations ----------------------------------------------------------------------------------


def test_invitation_page_allows_accepting_with_sso(sso_portal, browser) -> None:
    sso_portal.invite()
    page = browser.get(f"/invitation/{TOKEN}")
    link = unescape(re.search(r'href="(/oidc/[^"]+)"', page)[1])
    sso_portal.server.faults = with_claims(sub="u-7", email="mina2@mizuki.example")
    status, location, _ = finish_flow(sso_portal, browser, browser.where(link))
    assert (status, location) == (303, "/")
    assert "mina2@mizuki.example" in browser.get("/account")


@pytest.mark.variation
@pytest.mark.parametrize(
    ("email", "member"),
    [("x@elsewhere.example", ""), ("x@mizuki.example", "other"), ("aya@mizuki.example", "")],
)
def test_invitation_page_omits_sso_if_invitee_cannot_use_it(sso_portal, browser, email, member) -> None:
    sso_portal.invite(email, member=sso_portal.other if member else "")
    assert "/oidc/" not in browser.get(f"/invitation/{TOKEN}").partition("<main")[2]


# --- linked accounts ------------------------------------------------------------------------------


@pytest.mark.integration
def test_user_links_and_unlinks_company_account_with_step_up(sso_portal) -> None:
    browser = signed_in(sso_portal, sso_portal.aya)
    page = "/account/company"
    assert "Link account" in browser.get(page)
    link = f"/account/company/{sso_portal.provider}/link"
    browser.post(link, 401, page=page)
    browser.post(link, 422, page=page, password="wrong")
    text = browser.post(link, 200, page=page, password=PASSWORD)
    auth_url = unescape(re.search(r'href="(http://127[^"]+)"', text)[1])
    sso_portal.server.faults = with_claims(sub="u-5")
    assert finish_flow(sso_portal, browser, auth_url)[:2] == (303, page)
    unlink_path = re.search(r"/account/company/links/\w+/unlink", browser.get(page))[0]
    sso_browser = AccountBrowser(sso_portal.app)
    finish_flow(sso_portal, sso_browser, sso_browser.where(f"/oidc/{sso_portal.provider}/start"))
    sso_browser.get("/account")
    browser.post(unlink_path, 401, page=page)
    assert browser.post(unlink_path, page=page, password=PASSWORD) == page
    assert "/sign-in" in sso_browser.where("/account")  # Sessions started with the link end.
    assert "/unlink" not in browser.get(page)
    with db.get_database().read.connect() as connection:
        templates = connection.scalars(sa.text("SELECT template FROM message ORDER BY id")).all()
    assert [template for template in templates if "company" in template] == [
        "identity/company_linked",
        "identity/company_unlinked",
    ]


@pytest.mark.hostile("oidc")
def test_user_cannot_unlink_another_users_company_account(sso_portal) -> None:
    browser = signed_in(sso_portal, sso_portal.aya)
    with db.get_database().read.connect() as connection:
        link_id = connection.scalar(sa.text("SELECT id FROM oidc_identity"))
    fields = {"csrf_token": browser.token("/account/company"), "password": PASSWORD}
    assert browser.client.post(f"/account/company/links/{link_id}/unlink", data=fields).status_code == 404
    assert count_sign_in_rows()["oidc_identity"] == 1


@pytest.mark.hostile("oidc")
def test_only_sign_in_method_cannot_be_unlinked(sso_portal) -> None:
    browser = AccountBrowser(sso_portal.app)
    finish_flow(sso_portal, browser, browser.where(f"/oidc/{sso_portal.provider}/start"))
    with db.get_database().read.connect() as connection:
        link_id = connection.scalar(sa.text("SELECT id FROM oidc_identity"))
    actor = replace(sso_portal.signed_in(sso_portal.mina))
    from portal.core.errors import Conflict

    with pytest.raises(Conflict):
        db.run(unlink_account, actor, link_id=link_id)
    assert count_sign_in_rows()["oidc_identity"] == 1


# --- provider administration ----------------------------------------------------------------------


def test_administrator_adds_tests_edits_and_disables_provider(sso_portal) -> None:
    browser = administrator(sso_portal)
    assert "/sign-in" in browser.get(f"/members/{sso_portal.other}")
    page = f"/members/{sso_portal.other}/sign-in/new"
    fields = {
        "name": "Hoshi",
        "issuer": sso_portal.server.issuer,
        "client_id": "hoshi",
        "secret": "s" * 30,
        "domains": "hoshi.example\n@Hoshi-Music.example",
        "max_age": "8",
    }
    browser.post(page, 422, **fields)  # without step-up authentication
    assert "http://elsewhere" in browser.post(
        page, 422, **{**fields, "issuer": "http://elsewhere.example", "password": PASSWORD}
    )
    provider_page = browser.post(page, **fields)  # The step-up proof is valid for five minutes.
    text = browser.get(provider_page)
    assert "hoshi-music.example" in text
    assert f"{provider_page.rpartition('/')[2]}/callback" in text
    assert "s" * 30 not in text
    assert "Only a real sign-in can confirm" in browser.post(provider_page, 200, do="ask")
    sso_portal.server.faults = ProviderFaults(
        metadata=lambda fields: {**fields, "response_types_supported": [], "issuer": "https://other.example"}
    )
    text = browser.post(provider_page, 200, do="ask")
    assert "does not support the authorisation code flow" in text
    assert "https://other.example" in text
    changed = {**fields, "name": "Hoshi Music", "secret": "", "domains": "hoshi.example", "max_age": ""}
    browser.post(provider_page, 401, do="save", **changed)
    assert browser.post(provider_page, do="save", password=PASSWORD, **changed) == provider_page
    assert "Hoshi Music" in browser.get(f"/members/{sso_portal.other}/sign-in")
    browser.get("/association/sign-in")
    assert browser.post(provider_page, do="disable") == provider_page
    assert "Disabled since" in browser.get(provider_page)
    assert browser.post(provider_page, do="enable") == provider_page
    assert "Disabled since" not in browser.get(provider_page)


def test_disabling_provider_ends_sso_sessions_and_notifies_users(sso_portal, browser) -> None:
    finish_flow(sso_portal, browser, browser.where(f"/oidc/{sso_portal.provider}/start"))
    browser.get("/account")
    by_password = signed_in(sso_portal, sso_portal.mina)
    staff = administrator(sso_portal)
    staff.post(f"/oidc-providers/{sso_portal.provider}", do="disable", password=PASSWORD)
    assert "/sign-in" in browser.where("/account")
    by_password.get("/account")
    with db.get_database().read.connect() as connection:
        rows = connection.execute(
            sa.text("SELECT recipient FROM message WHERE template = 'identity/company_disabled'")
        ).all()
    assert [tuple(row) for row in rows] == [("mina@mizuki.example",)]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("role", "view_status", "manage_status"),
    [("case_manager", 200, 403), ("auditor", 200, 403), ("counsel", 403, 403)],
)
def test_non_administrator_staff_have_at_most_read_access_to_providers(
    sso_portal, role, view_status, manage_status
) -> None:
    def create_staff(session, actor):
        person = create_person(session, actor, email="r@association.example", name="R", language="en")
        return person.id, insert(
            session, "seat", id=new_id(), person_id=person.id, member_id=None, roles=[role]
        )["id"]

    browser = signed_in(sso_portal, *db.run(create_staff, system_actor(datetime.now(UTC))))
    for path in (
        f"/members/{sso_portal.member}/sign-in",
        "/association/sign-in",
        f"/oidc-providers/{sso_portal.provider}",
    ):
        browser.get(path, view_status)
    browser.get("/association/sign-in/new", manage_status)
    if view_status == 200:
        fields = {"csrf_token": browser.token("/account"), "do": "disable", "password": PASSWORD}
        assert browser.client.post(f"/oidc-providers/{sso_portal.provider}", data=fields).status_code in {
            401,
            403,
            422,
        }
    assert count_sign_in_rows()["oidc_identity"] == 1
    with db.get_database().read.connect() as connection:
        assert connection.scalar(sa.text("SELECT disabled_at FROM oidc_provider")) is None


@pytest.mark.variation
def test_member_user_cannot_view_provider_settings(sso_portal) -> None:
    browser = signed_in(sso_portal, sso_portal.aya)
    browser.get(f"/oidc-providers/{sso_portal.provider}", 404)
    browser.get(f"/members/{sso_portal.member}/sign-in", 403)


# --- provider validation --------------------------------------------------------------------------


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "changes"),
    [
        ("issuer", {"issuer": "http://login.mizuki.example"}),
        ("issuer", {"issuer": "https://login.mizuki.example/?a=b"}),
        ("issuer", {"issuer": "https://login.mizuki.example/#a"}),
        ("issuer", {"issuer": "https://u:p@login.mizuki.example"}),
        ("issuer", {"issuer": "login.mizuki.example"}),
        ("issuer", {"issuer": "https://" + "x" * 500}),
        ("domains", {"domains": []}),
        ("domains", {"domains": ["mizuki"]}),
        ("domains", {"domains": ["a@mizuki.example"]}),
        ("name", {"name": " "}),
        ("client_id", {"client_id": ""}),
        ("secret", {"secret": ""}),
        ("max_age", {"max_age": timedelta(seconds=1)}),
        ("max_age", {"max_age": timedelta(days=31)}),
    ],
)
def test_invalid_provider_setting_is_rejected_with_field_error(sso_portal, name, changes) -> None:
    from portal.core.errors import ValidationError

    with pytest.raises(ValidationError) as caught:
        sso_portal.add_provider(sso_portal.other, **changes)
    assert [problem.where for problem in caught.value.problems] == [name]


@pytest.mark.variation
def test_provider_domains_are_stored_as_lowercase_punycode(sso_portal) -> None:
    provider_id = sso_portal.add_provider(
        sso_portal.other, domains=["Mizuki.Example", "水城.example", "xn--1rwq6c.example"], client_id="x"
    )
    with db.get_database().read.connect() as connection:
        stored = connection.scalar(
            sa.text("SELECT domains FROM oidc_provider WHERE id = :id"), {"id": provider_id}
        )
    assert "mizuki.example" in stored
    assert stored.count("xn--") >= 1
    assert "水" not in stored


def test_http_issuer_is_rejected_outside_local_development(sso_portal) -> None:
    from portal.core.errors import ValidationError
    from portal.lib.http_client import EgressPolicy

    sso_portal.setup = replace(sso_portal.setup, egress_policy=EgressPolicy())
    with pytest.raises(ValidationError):
        sso_portal.add_provider(sso_portal.other)


def test_sso_egress_policy_follows_base_url_and_private_providers_setting(tmp_path) -> None:
    def policy(**env: str):
        return build_sso_config(from_environment({"RENSHO_DATA": str(tmp_path), **env})).egress_policy

    assert (policy().loopback, policy().private) == (True, False)
    production = {"RENSHO_BASE_URL": "https://portal.association.example"}
    assert (policy(**production).loopback, policy(**production).private) == (False, False)
    assert policy(**production, RENSHO_PRIVATE_PROVIDERS="yes").private


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_client_secret_is_not_stored_in_plain_text(sso_portal) -> None:
    with db.get_database().read.connect() as connection:
        stored = bytes(connection.scalar(sa.text("SELECT secret FROM oidc_provider")))
    assert b"s:ecret" not in stored


@pytest.mark.variation
@pytest.mark.hostile("oidc")
def test_disabling_provider_requires_step_up_for_that_provider(sso_portal) -> None:
    from portal.core.actor import step_up_binding
    from portal.core.errors import StepUpRequiredError
    from portal.core.permissions import Permission

    now = datetime.now(UTC)
    admin = sso_portal.signed_in(sso_portal.aya, member=None)
    for binding in ("", step_up_binding("0" * 32), step_up_binding("provider", sso_portal.member)):
        actor = replace(
            admin,
            roles=frozenset({Role.administrator}),
            proof=StepUpProof(Permission.provider_manage, binding, now),
        )
        with pytest.raises(StepUpRequiredError):
            db.run(disable_provider, actor, provider_id=sso_portal.provider)
