"""The sign-in and account pages."""

from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import select, update

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.models import SignInSession
from tests.identity.accounts import NEW_PASSWORD
from tests.support.factories import PASSWORD, give_seat, make_person
from tests.support.sessions import AccountBrowser


@pytest.fixture
def staffed_app(app):
    give_seat(make_person(password=PASSWORD), None, Role.administrator, Role.case_manager)
    return app


@pytest.fixture
def browser(staffed_app):
    return AccountBrowser(staffed_app)


@pytest.mark.variation
def test_sign_in_returns_to_requested_page_and_sign_out_invalidates_cookie(browser):
    assert "/sign-in?next=/account" in browser.where("/account")
    assert (
        browser.post("/sign-in", email="AYA@mizuki.example", password=PASSWORD, next="/account") == "/account"
    )
    assert "水城 彩" in browser.get("/account")
    copied = browser.client.get_cookie("rensho").value
    assert browser.post("/sign-out", page="/account") == "/sign-in"
    browser.client.set_cookie("rensho", copied)
    assert "/sign-in" in browser.where("/account")


@pytest.mark.variation
@pytest.mark.parametrize(
    "target",
    ["https://evil.example/", "//evil.example", "/\\evil.example", "javascript:alert(1)", "/\t/evil.example"],
)
def test_sign_in_ignores_external_redirect_target(browser, target):
    assert browser.post("/sign-in", email="aya@mizuki.example", password=PASSWORD, next=target) == "/"


@pytest.mark.variation
def test_failed_sign_in_page_is_same_for_known_and_unknown_accounts(browser):
    def page(email):
        text = browser.post("/sign-in", 422, email=email, password="wrong password")
        return [line for line in text.replace(email, "").splitlines() if "csrf" not in line]

    assert page("aya@mizuki.example") == page("bob@mizuki.example")


@pytest.mark.variation
def test_sign_in_returns_429_after_five_failures(browser):
    for _ in range(5):
        browser.post("/sign-in", 422, email="aya@mizuki.example", password="wrong")
    assert 'role="alert"' in browser.post("/sign-in", 429, email="aya@mizuki.example", password=PASSWORD)


def test_sign_in_invalidates_earlier_csrf_token(browser):
    before = browser.token("/sign-in")
    browser.sign_in("aya@mizuki.example", PASSWORD)
    assert (
        browser.client.post(
            "/account", data={"csrf_token": before, "name": "x", "language": "en"}
        ).status_code
        == 400
    )


@pytest.mark.variation
def test_account_page_saves_name_and_rejects_blank_name(browser):
    browser.sign_in("aya@mizuki.example", PASSWORD)
    assert browser.post("/account", name="水城 彩子", language="en") == "/account"
    assert "水城 彩子" in browser.get("/account")
    browser.post("/account", 422, name=" ", language="en")


@pytest.mark.asvs("6.2.2", "6.2.3")
def test_password_form_validates_input_and_signs_out_other_browsers(staffed_app, browser):
    other = AccountBrowser(staffed_app)
    for client in (browser, other):
        client.sign_in("aya@mizuki.example", PASSWORD)
    assert "error" in browser.post("/account/password", 422, page="/account", old="wrong", new=NEW_PASSWORD)
    assert "error" in browser.post("/account/password", 422, page="/account", old=PASSWORD, new="short")
    browser.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)
    browser.get("/account")
    assert "/sign-in" in other.where("/account")
    other.post("/sign-in", 422, email="aya@mizuki.example", password=PASSWORD)
    other.sign_in("aya@mizuki.example", NEW_PASSWORD)


@pytest.mark.variation
def test_user_revokes_other_and_current_session_on_account_page(staffed_app, browser):
    other = AccountBrowser(staffed_app)
    for client in (browser, other):
        client.sign_in("aya@mizuki.example", PASSWORD)
    rows = db.read(
        lambda s, a: [row.id for row in s.scalars(select(SignInSession).order_by(SignInSession.created_at))],
        system_actor(datetime.now(UTC)),
    )
    browser.post(f"/account/sessions/{rows[1]}/end", page="/account")
    assert "/sign-in" in other.where("/account")
    assert (
        browser.client.post(
            f"/account/sessions/{'0' * 64}/end", data={"csrf_token": browser.token("/account")}
        ).status_code
        == 404
    )
    assert browser.post(f"/account/sessions/{rows[0]}/end", page="/account") == "/sign-in"


@pytest.mark.variation
def test_idle_session_redirects_to_sign_in(browser):
    browser.sign_in("aya@mizuki.example", PASSWORD)
    past = datetime.now(UTC) - timedelta(minutes=31)
    db.run(
        lambda s, a: s.execute(update(SignInSession).values(last_seen_at=past)),
        system_actor(datetime.now(UTC)),
    )
    assert "/sign-in" in browser.where("/account")


@pytest.mark.variation
def test_sign_in_and_sign_out_require_csrf_token(browser):
    assert (
        browser.client.post(
            "/sign-in", data={"email": "aya@mizuki.example", "password": PASSWORD}
        ).status_code
        == 400
    )
    browser.sign_in("aya@mizuki.example", PASSWORD)
    assert browser.client.post("/sign-out").status_code == 400
