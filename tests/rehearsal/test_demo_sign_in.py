"""Test the demo's sign-in buttons, the prefilled identity check and the guard on local-only pages."""

import re
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import lxml.html
import pytest
import sqlalchemy as sa
from flask import Flask
from flask.testing import FlaskClient
from werkzeug.test import TestResponse

from portal import db
from portal.core.actor import Actor, FactorKind
from portal.core.errors import NotFound
from portal.core.permissions import Role
from portal.identity import sessions
from portal.identity.accounts import disable_account
from portal.identity.mfa.demo_authenticator import issue_demo_code
from portal.identity.people.service import find_person
from portal.identity.sessions import SessionView
from portal.members.invitations.overview import get_join_statuses
from portal.members.seats.service import list_person_seats
from portal.rehearsal import demo, demo_letter, scenario
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.closing import close_round
from tests.support import html_checks
from tests.support.actors import make_actor, system_now
from tests.support.client import Browser, Page, submit
from tests.support.factories import NON_DEMO_PASSWORD, make_demo_account
from tests.support.rows import insert
from tests.support.sessions import client_for
from tests.support.stubs import replace_function

pytestmark = pytest.mark.app(step_up=True, demo=True)

USERS = [demo.STAFF_EMAIL, demo.OFFICER_EMAIL, *demo.FEATURED_EMAILS]
FORWARDING_HEADERS = [
    "Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP", "Via",
    "X-Original-Host", "True-Client-IP", "CF-Connecting-IP", "CDN-Loop",
]  # fmt: skip
INBOX = {"inbox", "inbox link"}
EVERYTHING = INBOX | {
    "buttons", "button route", "codes", "codes link on inbox", "codes link on second step", "ways in", "email",
}  # fmt: skip


def change_settings(app: Flask, **changes: Any) -> None:
    app.extensions["rensho-settings"] = replace(app.extensions["rensho-settings"], **changes)


def click_button(client: FlaskClient, email: str, **fields: str) -> TestResponse:
    return submit(client, "/sign-in/demo", on="/help", user=email, **fields)


def list_buttons(html: str) -> list[str | None]:
    return [
        button.get("value")
        for button in html_checks.page(html).iter("button")
        if button.get("name") == "user"
    ]


def load_session(client: FlaskClient) -> SessionView | None:
    with client.session_transaction() as cookie:
        token = cookie.get("_user_id", "")
    return db.read(lambda session, actor: sessions.load_session(session, token, actor.at), system_now())


def find_exposed(app: Flask, **request: Any) -> set[str]:
    """Return the local-only pages and links that such a request gets."""
    client = app.test_client()
    page = client.get("/sign-in", **request).text
    front_page, email = client.get("/", **request), client.get("/demo/email", **request)
    token = Page(page).find_form("email").values["csrf_token"]
    credentials = {"csrf_token": token, "email": demo.STAFF_EMAIL, "password": scenario.PASSWORD}
    second_step = client.post("/sign-in", data=credentials, **request)
    assert second_step.status_code == 200
    inbox, codes = client.get("/inbox", **request), client.get("/inbox/authenticator", **request)
    button = client.post("/sign-in/demo", data={"csrf_token": token, "user": demo.STAFF_EMAIL}, **request)
    assert {inbox.status_code, codes.status_code, button.status_code} <= {200, 303, 404}
    found = {
        "inbox": inbox.status_code == 200,
        "ways in": "/demo" in front_page.text,
        "email": email.status_code == 303,
        "inbox link": 'href="/inbox"' in page,
        "buttons": bool(list_buttons(page)),
        "button route": button.status_code == 303,
        "codes": codes.status_code == 200,
        "codes link on inbox": 'href="/inbox/authenticator"' in inbox.text,
        "codes link on second step": 'href="/inbox/authenticator"' in second_step.text,
    }
    return {name for name, is_exposed in found.items() if is_exposed}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, EVERYTHING),
        ({"mail": "smtp://mail.alliance.example"}, EVERYTHING),
        ({"demo": False}, INBOX),
        ({"demo": False, "mail": "smtp://mail.alliance.example"}, set()),
        ({"trusted_proxies": 1}, set()),
        ({"base_url": "http://portal.alliance.example"}, set()),
    ],
)
def test_settings_decide_which_local_only_pages_and_links_exist(app, changes, expected):
    make_demo_account(demo.STAFF_EMAIL)
    change_settings(app, **changes)
    assert find_exposed(app, base_url=app.extensions["rensho-settings"].base_url) == expected


@pytest.mark.integration
def test_forwarded_requests_cannot_reach_the_inbox_or_demo_sign_in(app):
    make_demo_account(demo.STAFF_EMAIL)
    exposed = {name: find_exposed(app, headers={name: "127.0.0.1"}) for name in FORWARDING_HEADERS}
    assert exposed == {name: set() for name in FORWARDING_HEADERS}


def test_remote_requests_cannot_reach_the_inbox_or_demo_sign_in(app):
    make_demo_account(demo.STAFF_EMAIL)
    assert find_exposed(app, environ_overrides={"REMOTE_ADDR": "192.0.2.7"}) == set()


@pytest.mark.variation
def test_inbox_explains_that_mail_goes_to_the_server(app):
    assert "sent through the email server" not in app.test_client().get("/inbox").text
    change_settings(app, mail="smtp://mail.alliance.example")
    assert "sent through the email server" in app.test_client().get("/inbox").text


@pytest.mark.variation
def test_demo_sign_in_needs_a_csrf_token(app):
    make_demo_account(demo.STAFF_EMAIL)
    client = app.test_client()
    assert client.post("/sign-in/demo", data={"user": demo.STAFF_EMAIL}).status_code == 400
    assert load_session(client) is None


@pytest.mark.variation
def test_only_the_listed_demo_accounts_can_be_used(app):
    make_demo_account(demo.STAFF_EMAIL, demo_authenticator=False)  # a real user with the same address
    make_demo_account(demo.OFFICER_EMAIL, password=NON_DEMO_PASSWORD)
    db.run(disable_account, system_now(), person_id=make_demo_account(demo.FEATURED_EMAILS[0]))
    make_demo_account(demo.FEATURED_EMAILS[1])
    make_demo_account("iris@alliance.example")  # a demo account without a button
    client = app.test_client()
    assert list_buttons(client.get("/sign-in").text) == [demo.FEATURED_EMAILS[1]]
    for email in (*USERS[:3], "iris@alliance.example", "nobody@alliance.example", ""):
        assert click_button(client, email).status_code == 404, email
    assert load_session(client) is None


def test_no_demo_code_is_issued_for_a_real_authenticator(database):
    person_id = make_demo_account("real@association.example", demo_authenticator=False)
    with pytest.raises(NotFound):
        db.run(issue_demo_code, system_now(), person_id=person_id)


@pytest.mark.integration
def test_switching_demo_users_quickly_is_not_rate_limited(app):
    for email in USERS[:2]:
        make_demo_account(email)
    client = app.test_client()
    for email in USERS[:2] * 7:  # more than the codes in one time window and the five free attempts
        assert click_button(client, email).status_code == 303
        session = load_session(client)
        assert session.email == email
        assert {factor.kind for factor in session.factors} == {FactorKind.password, FactorKind.totp}


@pytest.mark.variation
def test_demo_sign_in_fails_if_the_authenticator_code_is_wrong(app, monkeypatch):
    make_demo_account(demo.STAFF_EMAIL)
    replace_function(monkeypatch, issue_demo_code, lambda *_args, **_kwargs: "wrong")
    client = app.test_client()
    assert click_button(client, demo.STAFF_EMAIL).status_code == 422
    assert load_session(client) is None


@pytest.mark.variation
@pytest.mark.parametrize(("target", "expected"), [("/account", "/account"), ("//other.example/", "/")])
def test_demo_sign_in_keeps_the_language_and_redirects_only_to_local_paths(app, target, expected):
    make_demo_account(demo.STAFF_EMAIL)
    client = app.test_client()
    assert click_button(client, demo.STAFF_EMAIL, next=target).location == expected
    assert html_checks.page(client.get("/account").text).get("lang") == "en"


@pytest.mark.variation
def test_demo_sign_in_restores_a_form_sent_after_the_session_expired(app):
    make_demo_account(demo.STAFF_EMAIL)
    client = app.test_client()
    expired_page = submit(client, "/account", on="/help", name="Typed Name")
    assert expired_page.status_code == 401
    restored_page = client.post(
        "/sign-in/demo", data={**Page(expired_page.text).find_form("user").values, "user": demo.STAFF_EMAIL}
    )
    assert Page(restored_page.text).find_form("name").values["name"] == "Typed Name"


@pytest.mark.variation
def test_demo_password_is_prefilled_only_for_local_requests_after_demo_sign_in(app):
    person_id = make_demo_account(demo.STAFF_EMAIL)
    make_demo_account(demo.OFFICER_EMAIL)
    client = app.test_client()
    click_button(client, demo.STAFF_EMAIL)
    # With two sessions, the account page has a form that ends the other one after an identity check.
    ordinary_client = client_for(app, person_id)
    assert Page(ordinary_client.get("/account").text).find_form("password").values["password"] == ""
    assert scenario.PASSWORD in client.get("/account").text
    assert scenario.PASSWORD not in client.get("/account", headers={"Via": "1.1 proxy"}).text
    changed = submit(client, "/account/password", on="/account", old=scenario.PASSWORD, new=NON_DEMO_PASSWORD)
    assert changed.status_code == 303
    client_for(app, person_id)
    assert scenario.PASSWORD not in client.get("/account").text


def test_step_up_form_links_to_the_demo_codes_only_for_local_requests(app):
    make_demo_account(demo.STAFF_EMAIL)
    client = app.test_client()
    click_button(client, demo.STAFF_EMAIL)
    assert 'href="/inbox/authenticator"' in client.get("/account").text
    assert 'href="/inbox/authenticator"' not in client.get("/account", headers={"Via": "1.1 proxy"}).text


def act_as(email: str) -> Actor:
    seats = db.read(
        lambda session, _actor: list_person_seats(session, find_person(session, email).id),
        system_now(),
    )
    return scenario.actor_for_seat(seats[0], datetime.now(UTC))


@pytest.mark.integration
def test_demo_visitor_approves_countersigns_and_issues_without_typing_credentials(app):
    campaign_id = demo.create_demo_data(datetime.now(UTC), app.extensions["rensho-installation"])
    (vote,) = db.read(signoffs.list_campaign_rounds, make_actor(Role.case_manager), campaign_id=campaign_id)
    client = app.test_client()
    assert list_buttons(client.get("/sign-in").text) == USERS

    def confirm(email: str, path: str, page: str = "", **choices: str) -> None:
        click_button(client, email)
        fields = {**Page(client.get(page or path).text).find_form("password").values, **choices}
        assert client.post(path, data={**fields, "password": NON_DEMO_PASSWORD}).status_code == 422
        assert client.post(path, data=fields).status_code == 303

    consents = {"text": "y", "mandate": "y", "naming": "public", "listing": "public"}
    confirm(demo.FEATURED_EMAILS[1], f"/rounds/{vote.id}/sign", decision="approve", **consents)
    db.run(close_round, act_as(demo.STAFF_EMAIL), round_id=vote.id)
    click_button(client, demo.OFFICER_EMAIL)
    refusal_form = Page(client.get(f"/rounds/{vote.id}").text).find_form("refuse-password").values
    assert refusal_form["refuse-password"] == scenario.PASSWORD
    confirm(demo.OFFICER_EMAIL, f"/rounds/{vote.id}/issue", page=f"/rounds/{vote.id}")

    step_ups = sa.select(db.Base.metadata.tables["proof"].c.factors)
    recorded = db.read(lambda session, _actor: session.scalars(step_ups).all(), system_now())
    assert [[factor["kind"] for factor in factors] for factors in recorded] == [["password"]] * 2


@pytest.mark.parametrize(("is_demo", "expected"), [(True, "/"), (False, "/sign-in")])
def test_signing_out_leads_to_the_front_page_only_in_a_demo(app, is_demo, expected):
    client = client_for(app, make_demo_account(demo.STAFF_EMAIL))
    change_settings(app, demo=is_demo)
    assert submit(client, "/sign-out", on="/help").location == expected


def test_front_page_omits_demo_links_whose_data_is_missing(app):
    client = app.test_client()
    page = client.get("/").text
    assert "1. Sign the letter" in page
    assert [path for path in ("/sign-in/demo", "/demo/verify") if path in page] == []
    assert client.get("/demo/verify").status_code == 404
    assert client.get("/demo/email").location == "/inbox"


@pytest.mark.integration
def test_demo_front_page_links_to_member_sign_in_signer_email_and_verification(app):
    demo.ensure_demo_data(datetime.now(UTC), app.extensions["rensho-installation"])
    app.extensions["rensho-worker"]().drain()
    client = app.test_client()
    front_page = client.get("/").text
    assert 'href="/demo/email"' in front_page
    email = client.get("/demo/email", follow_redirects=True).text
    assert demo_letter.SIGNER_EMAIL in email
    assert "Request for advance notice of changes to store fees" in email
    link = re.search(r'href="http://[^/]+(/sign/[^"]+)"', email)[1]
    assert "Find the code in the test inbox" in submit(client, link, on=link, task="view").text

    assert 'href="/demo/verify"' in front_page
    assert "This file is genuine" in client.get("/demo/verify").text
    assert client.get("/demo/verify", headers={"Via": "1.1 proxy"}).status_code == 404

    client.post("/sign-in/demo", data=Page(front_page).find_form("user").values)
    assert load_session(client).email == demo.FEATURED_EMAILS[1]


def find_link(visitor: Browser, label: str) -> str:
    """Return the target of the page's only link whose text starts with *label*."""
    page = lxml.html.fromstring(visitor.response.text)
    (path,) = page.xpath("//main//a[starts-with(normalize-space(), $label)]/@href", label=label)
    return path


@pytest.mark.integration
def test_demo_visitor_signs_then_countersigns_and_downloads_the_same_letter(app):
    demo.ensure_demo_data(datetime.now(UTC), app.extensions["rensho-installation"])
    worker = app.extensions["rensho-worker"]()
    worker.drain()
    statuses = db.read(get_join_statuses, act_as(demo.STAFF_EMAIL)).values()
    assert {status.main.state for status in statuses} == {"not_invited", "invited", "expired", "joined"}

    member = Browser(app, "en").open("/").press("Sign in as a member")
    assert "Shota Kawahara" in member.text
    to_sign, to_download = find_link(member, "Review and sign"), find_link(member, "Download")
    assert "Approve and sign" in member.open(to_sign).text
    assert "Fable Video 2" in member.text
    assert 'type="password"' not in member.response.text
    member.press("Approve and sign", naming="public")
    assert "Your answer has been recorded." in member.text
    assert member.download(to_download).startswith(b"%PDF")

    visitor = member.open("/").press("Sign out")
    visitor.press("Sign in as the secretary")
    assert "Sakura Kumono" in visitor.text
    visitor.open(find_link(visitor, "Request concerning the use of our members’ works in Fable Video 2"))
    visitor.press("Close signing now")
    assert "Fable Video 2" in visitor.text
    visitor.press("Countersign and issue")
    worker.drain()
    visitor.open(visitor.response.request.path)  # A browser refreshes it automatically.
    assert visitor.download(find_link(visitor, "Download letter")).startswith(b"%PDF")


@pytest.mark.variation
def test_sign_in_page_offers_single_sign_on_only_if_a_provider_is_enabled(app):
    offered = []
    for disabled_at in (system_now().at, None):
        with db.transaction() as session:
            insert(session, "oidc_provider", disabled_at=disabled_at)
        offered.append("company account" in app.test_client().get("/sign-in").text)
    assert offered == [False, True]
