"""Choosing an email service, connecting Microsoft 365, and testing settings when they are saved."""

import logging
import re
from datetime import UTC, datetime, timedelta
from html import unescape
from urllib.parse import parse_qs, urlsplit

import pytest
import sqlalchemy as sa
from lxml import html

from portal import db
from portal.audit import log
from portal.core.errors import Conflict
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.notifications import delivery, outbox
from portal.notifications.models import Message
from portal.ops.settings import changes, mail_check, store, views
from portal.ops.settings.microsoft import service
from portal.ops.settings.store import Section
from portal.ops.system.records import get_records
from tests.support.actors import system_now
from tests.support.client import read_form
from tests.support.factories import PASSWORD, add_staff, create_association
from tests.support.microsoft import use_microsoft
from tests.support.notifications.relay import MailServer, running_mail_server
from tests.support.ops.settings_pages import sign_in_as_administrator
from tests.support.servers import free_port
from tests.support.sessions import AccountBrowser, restore_step_up

pytestmark = pytest.mark.app(trusted_proxies=1, private_servers=True)

ADMIN = "hana@alliance.example"
PAGE = "/settings/email"
MICROSOFT = f"{PAGE}?service=microsoft"
CONFIRM = f"{PAGE}/microsoft/confirm"
SERVER = {"host": "127.0.0.1", "sender": "office@alliance.example"}
EXPIRED = "This sign-in has expired"


@pytest.fixture
def staffed_app(app, sqlite_database):
    create_association(language="en", settings={"assurance": "standard"})
    add_staff(ADMIN, Role.administrator, Role.case_manager, password=PASSWORD)
    return app


@pytest.fixture
def settings(staffed_app):
    return staffed_app.extensions["rensho-installation"].settings


@pytest.fixture
def browser(staffed_app) -> AccountBrowser:
    return sign_in_as_administrator(staffed_app)


@pytest.fixture
def microsoft(monkeypatch, settings):
    with use_microsoft(monkeypatch) as mock:
        mock.redirect_uris.append(f"{settings.base_url}{PAGE}/microsoft/callback")
        yield mock


def load_stored(settings):
    return db.fetch(changes.load_values, settings, Section.mail)


def store_values(settings, values) -> None:
    db.run(
        lambda session, _actor: store.write_section(session, Section.mail, values, settings.secrets),
        system_now(),
    )


def is_done(browser) -> bool:
    page = browser.get("/")
    assert "Set up an email server" in page
    return ">Set up an email server</a>" not in page


def send_email() -> int:
    values = {"to": "aya@mizuki.example", "language": "en", "template": "test", "context": {}}
    db.run(outbox.enqueue_message, system_now(), key="test:1", **values)
    return delivery.deliver_due(datetime.now(UTC))


def enter_application(browser, microsoft, status=303, **changed) -> str:
    fields = {name: getattr(microsoft, name) for name in ("tenant", "client_id", "client_secret")}
    return browser.post(MICROSOFT, status, **fields | changed)


def get_callback(browser, microsoft, *, accept=True) -> str:
    link = re.search(f'href="({microsoft.url}[^"]+)"', browser.get(MICROSOFT))[1]
    url = urlsplit(microsoft.sign_in(unescape(link), accept=accept))
    return f"{url.path}?{url.query}"


def follow(browser, callback: str) -> str:
    return browser.get(browser.where(callback))


def get_state(page: str) -> str:
    return re.search(r'name="state" value="([^"]+)"', page)[1]


def connect(browser, microsoft, **changed) -> None:
    enter_application(browser, microsoft, **changed)
    page = follow(browser, get_callback(browser, microsoft))
    assert browser.post(CONFIRM, page=PAGE, state=get_state(page)) == PAGE


@pytest.mark.variation
def test_page_shows_only_the_chosen_services_fields(browser):
    def list_fields(query):
        page = browser.get(PAGE + query)
        return [name for name in ("host", "user", "tenant") if f'name="{name}"' in page]

    assert list_fields("") == list_fields("?service=unknown") == []
    assert list_fields("?service=microsoft") == ["tenant"]
    assert list_fields("?service=google") == ["user"]
    assert list_fields("?service=other") == ["host", "user"]


def test_google_needs_only_an_address_and_an_app_password(browser, settings, monkeypatch):
    monkeypatch.setattr(views, "send_test_email", lambda *_args: None)
    assert "Enter one email address" in browser.post(
        f"{PAGE}?service=google", 422, user="a", smtp_password="p"
    )
    browser.post(f"{PAGE}?service=google", user="a@alliance.example", smtp_password="ab cd\xa0ef ", sender="")
    stored = load_stored(settings)
    assert stored["RENSHO_MAIL_PASSWORD"] == "abcdef"
    assert stored["RENSHO_MAIL"] == "smtp://a%40alliance.example@smtp.gmail.com:587"
    assert stored["RENSHO_MAIL_FROM"] == "a@alliance.example"
    assert "App password" in browser.get(PAGE)


@pytest.mark.parametrize(
    ("service_name", "server", "credentials"),
    [
        ("google", "smtps://a%40b.example@smtp.gmail.com:465", {"PASSWORD": "p", "IMAP": "imap.gmail.com"}),
        ("google", "smtp://a%40b.example@smtp.gmail.com:587", {"OAUTH_REFRESH_TOKEN": "r"}),
        ("other", "smtp://a%40b.example@smtp.office365.com:587", {"OAUTH_TENANT": "t"}),
    ],
)
def test_earlier_settings_are_saved_again_unchanged(
    browser, settings, monkeypatch, service_name, server, credentials
):
    monkeypatch.setattr(views, "send_test_email", lambda *_args: None)
    if "PASSWORD" not in credentials:
        credentials = credentials | {"OAUTH_CLIENT_ID": "c", "OAUTH_CLIENT_SECRET": "s"}
    values = credentials | {"FROM": "Office <o@b.example>", "RATE": "5", "DAILY_LIMIT": ""}
    values = {"RENSHO_MAIL": server} | {f"RENSHO_MAIL_{name}": value for name, value in values.items()}
    store_values(settings, values)
    [form] = html.fromstring(browser.get(PAGE)).xpath("//form[@class='stack']")
    assert form.action == f"{PAGE}?service={service_name}"
    browser.post(form.action, **read_form(form))
    assert load_stored(settings) == values


def test_failing_settings_are_saved_but_not_done_until_they_work(browser, settings):
    location = browser.post(f"{PAGE}?setup=1", **SERVER, port=free_port())
    assert "do not work. Could not connect" in browser.get(location)
    assert load_stored(settings)
    assert not is_done(browser)
    with running_mail_server() as smtp:
        assert browser.post(f"{PAGE}?setup=1", **SERVER, port=smtp.port) == "/"
        assert [envelope.rcpt_tos for envelope in smtp.envelopes] == [[ADMIN]]
        assert is_done(browser)
    browser.post(f"{PAGE}/test", 422, page=PAGE)
    assert not is_done(browser)


def test_settings_are_not_done_if_the_server_refuses_the_sender(browser, monkeypatch):
    async def refuse(*_args):
        return "553 5.7.1 Sender not allowed"

    monkeypatch.setattr(MailServer, "handle_MAIL", refuse, raising=False)
    with running_mail_server() as smtp:
        location = browser.post(f"{PAGE}?setup=1", **SERVER, port=smtp.port)
    assert "rejected the sender" in browser.get(location)
    assert not is_done(browser)


@pytest.mark.variation
def test_settings_are_saved_untested_over_the_rate_limit(browser, monkeypatch):
    tested = []

    def refuse(*args):
        tested.append(args)
        raise Conflict(msg("No email server is in use."))

    monkeypatch.setattr(views, "send_test_email", refuse)
    for port in range(1, 23):
        browser.post(PAGE, **SERVER, port=port)
        if len(tested) < port:
            break
    page = browser.get(PAGE)
    assert "not tested" in page
    assert f'value="{port}"' in page
    assert not is_done(browser)


@pytest.mark.variation
@pytest.mark.parametrize("is_test_email", [True, False])
def test_an_email_shows_that_untested_settings_work(browser, settings, is_test_email):
    with running_mail_server() as smtp:
        server = f"smtp://127.0.0.1:{smtp.port}"
        store_values(settings, {"RENSHO_MAIL": server, "RENSHO_MAIL_FROM": ADMIN, "RENSHO_MAIL_RATE": ""})
        assert not is_done(browser)
        assert browser.post(f"{PAGE}/test", page=PAGE) if is_test_email else send_email()
    assert is_done(browser)
    db.run(mail_check.record_evidence, system_now())
    db.run(lambda session, _actor: session.execute(sa.delete(Message)), system_now())
    assert is_done(browser)


@pytest.mark.variation
def test_results_of_former_settings_do_not_count(browser):
    with running_mail_server() as smtp:
        browser.post(PAGE, **SERVER, port=smtp.port)
        assert send_email()
    earlier = system_now()
    browser.post(PAGE, **SERVER, port=free_port())
    db.run(mail_check.record_result, earlier, has_passed=True)
    db.run(mail_check.record_evidence, system_now())
    assert not is_done(browser)


def test_mailbox_is_used_only_once_confirmed(staffed_app, browser, microsoft, settings, caplog):
    caplog.set_level(logging.INFO)
    enter_application(browser, microsoft)
    restore_step_up(staffed_app)
    callback = get_callback(browser, microsoft)
    page = follow(browser, callback)
    assert microsoft.address in page
    assert not load_stored(settings)
    visible = f"{page}{caplog.text}{db.read(get_records, system_now())}"
    [request] = microsoft.token_requests
    for secret in (
        microsoft.client_secret,
        request["code"],
        request["code_verifier"],
        *microsoft.refresh_tokens,
    ):
        assert secret not in visible

    browser.post(CONFIRM, page=PAGE, state=get_state(page))
    assert len(db.read(log.list_log_entries, system_now(), kind="ops:settings:saved")) == 1
    assert not db.read(service.is_connection_held, system_now())
    assert is_done(browser)
    page = browser.get(PAGE)
    assert "Bounces arrive in that mailbox" in page
    assert "Sent folder" not in page
    assert microsoft.mail_to(ADMIN)


@pytest.mark.variation
def test_account_without_a_mailbox_is_not_done_until_it_works(browser, microsoft):
    connect(browser, microsoft)
    microsoft.has_licence = False
    enter_application(browser, microsoft)
    page = follow(browser, get_callback(browser, microsoft))
    assert "no active Exchange Online mailbox" in browser.get(
        browser.post(CONFIRM, page=PAGE, state=get_state(page))
    )
    assert not is_done(browser)
    microsoft.has_licence = True
    browser.post(f"{PAGE}/test", page=PAGE)
    assert is_done(browser)


def test_entering_the_application_requires_a_step_up(staffed_app, browser, microsoft):
    restore_step_up(staffed_app)
    assert microsoft.tenant in enter_application(browser, microsoft, 422)
    assert not db.read(service.is_connection_held, system_now())


def test_forged_replayed_and_other_sessions_callbacks_are_rejected(staffed_app, browser, microsoft):
    enter_application(browser, microsoft)
    callback = get_callback(browser, microsoft)
    for state in ("", "forged", "偽"):
        assert EXPIRED in follow(browser, re.sub(r"state=[^&]+", f"state={state}", callback))
    other_page = follow(sign_in_as_administrator(staffed_app), callback)
    assert EXPIRED in other_page
    assert microsoft.url not in other_page
    assert microsoft.token_requests == []
    assert microsoft.address in follow(browser, callback)
    assert EXPIRED in follow(browser, callback)
    assert len(microsoft.token_requests) == 1


def test_expired_sign_in_is_rejected_and_keeps_the_application(browser, microsoft, settings, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(service, "_LIFETIME", timedelta(0))
        enter_application(browser, microsoft)
    state = db.read(service.find_connection, system_now(), settings=settings).state
    page = follow(browser, f"{PAGE}/microsoft/callback?code=x&state={state}")
    assert EXPIRED in page
    assert microsoft.client_id in page
    connect(browser, microsoft, client_secret="")


def test_only_the_mailbox_shown_in_this_session_can_be_confirmed(staffed_app, browser, microsoft, settings):
    enter_application(browser, microsoft)
    callback = get_callback(browser, microsoft)
    browser.post(CONFIRM, page=PAGE, state=parse_qs(urlsplit(callback).query)["state"][0])
    first = get_state(follow(browser, callback))
    microsoft.address = "other@association.example"
    second = get_state(follow(browser, get_callback(browser, microsoft)))
    browser.post(CONFIRM, page=PAGE, state=first)
    sign_in_as_administrator(staffed_app).post(CONFIRM, page=PAGE, state=second)
    assert not load_stored(settings)
    browser.post(CONFIRM, page=PAGE, state=second)
    assert load_stored(settings)["RENSHO_MAIL_FROM"] == microsoft.address


@pytest.mark.variation
def test_failed_sign_in_names_its_cause_and_can_be_repeated(browser, microsoft):
    enter_application(browser, microsoft, client_secret="wrong")
    assert "accept the request" in follow(browser, get_callback(browser, microsoft, accept=False))
    page = follow(browser, get_callback(browser, microsoft))
    assert "rejected the client secret" in page
    assert microsoft.client_id in page
    connect(browser, microsoft)


def test_reconnecting_keeps_the_secret_only_for_the_same_application(browser, microsoft, settings):
    store_values(settings, microsoft.connected_settings())
    microsoft.revoke_tokens()
    for change in ({"tenant": "other.example"}, {"client_id": "other"}):
        assert "client secret." in enter_application(browser, microsoft, 422, client_secret="", **change)
    connect(browser, microsoft, client_secret="")
    microsoft.expire_secret()
    microsoft.client_secret = "new secret"
    connect(browser, microsoft)
    browser.post(f"{PAGE}/test", page=PAGE)
    assert microsoft.mail_to(ADMIN)


def test_unconfirmed_connection_is_deleted(browser, microsoft, settings):
    def expire(**later):
        db.run(service.expire_connection, system_now(**later), settings=settings)
        return db.read(service.find_connection, system_now(), settings=settings)

    enter_application(browser, microsoft)
    follow(browser, get_callback(browser, microsoft))
    assert expire().refresh_token
    expired = expire(hours=1)
    assert (expired.address, expired.name, expired.refresh_token) == ("", "", "")
    assert expire(days=8) is None
    enter_application(browser, microsoft)
    browser.post(f"{PAGE}/microsoft/cancel", page=PAGE)
    assert expire() is None
