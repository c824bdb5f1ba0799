"""The pages for the mail server, the seal certificate and time stamps."""

import io
import socket
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import log
from portal.cli.keys import renew
from portal.config.environment import from_environment
from portal.jobs.models import Job
from portal.notifications import delivery, mailer, outbox
from portal.notifications.queue_status import get_queue_status
from portal.ops.settings import store, views
from portal.ops.settings.models import StoredSetting
from portal.ops.settings.store import Section
from tests.letters.authorities import FakeAuthorities
from tests.support.factories import ASSOCIATION, PASSWORD, create_association
from tests.support.ops.seals import PASSPHRASE, make_certificate_file
from tests.support.ops.settings_pages import ACCOUNT, ADMIN, MAIL, SECRET, SYSTEM, get_current
from tests.support.servers import free_port
from tests.support.sessions import AccountBrowser, restore_step_up


def list_rows() -> list:
    return db.read(lambda session, _actor: session.execute(sa.select(StoredSetting.__table__)).all(), SYSTEM)


def upload(browser: AccountBrowser, data: bytes, status: int = 303, passphrase: str = PASSPHRASE) -> str:
    file = (io.BytesIO(data), "seal.p12")
    return browser.post("/settings/seal", status, page="/settings", file=file, file_password=passphrase)


def queue_email() -> None:
    db.run(
        outbox.enqueue_message,
        SYSTEM,
        key="test:1",
        to="aya@mizuki.example",
        language="en",
        template="test",
        context={},
    )


def deliver(seconds: int = 0) -> int:
    return delivery.deliver_due(datetime.now(UTC) + timedelta(seconds=seconds))


def get_pause_reason() -> str | None:
    return db.read(get_queue_status, SYSTEM).reason


@pytest.mark.variation
def test_saved_mail_server_sends_test_email_and_disables_test_inbox(administrator, smtp):
    assert "No email server is in use" in administrator.post(
        "/settings/email/test", 422, page="/settings/email"
    )
    administrator.get("/inbox")
    administrator.post("/settings/email", **{**MAIL, "port": smtp.port})
    administrator.post("/settings/email/test", page="/settings/email", to="other@example.org")
    assert [(sent.mail_from, sent.rcpt_tos) for sent in smtp.envelopes] == [
        ("office@alliance.example", [ADMIN])
    ] * 2
    assert b"Open the portal" in smtp.envelopes[0].content
    assert "Members cannot open your links" in administrator.get("/settings/email")
    assert administrator.client.get("/inbox").status_code == 404
    assert "Test inbox" not in administrator.get("/settings")


@pytest.mark.variation
def test_the_email_page_warns_that_open_requests_are_sent_once_a_server_is_saved(administrator):
    assert "are sent to their real addresses" in administrator.get("/settings/email")


def test_email_page_warns_about_the_sent_folder_and_saves_the_daily_limit(administrator):
    administrator.post("/settings/email", **MAIL, daily_limit="500")
    page = administrator.get("/settings/email")
    assert "Sent folder" in page
    assert 'value="500"' in page
    assert mailer.refresh_mailer().daily_limit == 500


@pytest.mark.variation
def test_email_log_does_not_call_an_email_in_the_test_inbox_sent(administrator, smtp):
    queue_email()
    deliver()
    administrator.post("/settings/email", **{**MAIL, "port": smtp.port})
    assert "In test inbox" in administrator.get("/messages")


@pytest.mark.variation
def test_saving_email_settings_resumes_a_paused_queue_with_the_new_server(administrator, smtp):
    administrator.post("/settings/email", **{**MAIL, "port": free_port()})
    queue_email()
    assert deliver() == 0
    assert get_pause_reason()
    administrator.post("/settings/email", **{**MAIL, "port": smtp.port, "rate": "120"})
    assert deliver() >= 1
    assert len(smtp.envelopes) > 1  # The first is the test email.
    assert mailer.get_mailer().rate == 120


@pytest.mark.variation
def test_smtp_password_is_encrypted_and_never_shown_or_logged(administrator):
    assert SECRET not in administrator.post("/settings/email", 422, **{**ACCOUNT, "sender": "nobody"})
    administrator.post("/settings/email", **ACCOUNT)
    page = administrator.get("/settings/email")
    assert "Leave blank to keep" in page
    [entry] = db.read(log.list_log_entries, SYSTEM, kind="ops:settings:saved")
    assert (entry.subject, entry.content["payload"]) == ("mail", {})
    assert SECRET not in f"{page}{list_rows()}{get_current(administrator)!r}"


@pytest.mark.integration
def test_blank_smtp_password_keeps_the_stored_one_only_for_the_same_account(administrator):
    blank = {**ACCOUNT, "smtp_password": ""}
    assert "This field is required" in administrator.post("/settings/email", 422, **blank)
    administrator.post("/settings/email", **ACCOUNT)
    administrator.post("/settings/email", **{**blank, "sender": "news@alliance.example", "rate": "5"})
    assert get_current(administrator).settings.mail_password == SECRET
    for change in ({"host": "localhost"}, {"port": "25"}, {"encryption": "smtps"}, {"user": "other"}):
        assert "Enter this again" in administrator.post("/settings/email", 422, **{**blank, **change})
    administrator.post("/settings/email", **MAIL, user="")
    assert get_current(administrator).settings.mail_password == ""


@pytest.mark.parametrize(
    "extra",
    [{"method": "microsoft", "tenant": "alliance.example"}, {"method": "google", "refresh_token": SECRET}],
)
def test_oauth_secrets_are_kept_only_for_the_same_server(administrator, extra, monkeypatch):
    monkeypatch.setattr(views, "send_test_email", lambda *_args: None)
    fields = {**MAIL, "user": "office@alliance.example", "client_id": "portal", **extra}
    administrator.post("/settings/email", **fields, client_secret=SECRET)
    assert SECRET not in administrator.get("/settings/email")
    fields.pop("refresh_token", None)
    administrator.post("/settings/email", **fields)
    assert get_current(administrator).settings.mail_oauth_client_secret == SECRET
    assert "Enter this again" in administrator.post("/settings/email", 422, **{**fields, "host": "localhost"})


def test_invalid_email_hosts_and_time_stamp_urls_are_rejected(administrator):
    for host in ("a:b@localhost", "localhost/x", "smtp://localhost", "a..b"):
        assert "only the host name" in administrator.post("/settings/email", 422, **{**MAIL, "host": host})
    for url in (
        "file:///etc/hosts",
        "http://localhost/ http://localhost/b",
        f"https://me:{SECRET}@localhost/",
    ):
        assert SECRET not in administrator.post("/settings/timestamps", 422, url=url)
    assert list_rows() == []


@pytest.mark.variation
def test_changing_system_settings_requires_step_up_authentication(administrator):
    restore_step_up(administrator.client.application)
    administrator.post("/settings/email", 422, **MAIL)
    administrator.post("/settings/timestamps", 422, url="http://localhost/")
    administrator.post("/settings/seal/remove", 422)
    administrator.post("/settings/seal/replace", 422)
    assert "Confirm your identity to continue" in upload(administrator, b"not opened", 422)
    assert list_rows() == []
    administrator.post("/settings/email", **MAIL, password=PASSWORD)
    # The step-up authentication above covers only the email settings.
    administrator.post("/settings/timestamps", 422, url="http://localhost/")


@pytest.mark.variation
def test_environment_overrides_stored_settings_and_its_secrets_are_not_shown(open_portal):
    browser = open_portal(mail=f"smtp://me:{SECRET}@localhost:2525", tsa_urls=(f"http://localhost/{SECRET}",))
    settings = get_current(browser).settings
    values = {"RENSHO_MAIL": "smtp://[::1]", "RENSHO_MAIL_FROM": ADMIN, "RENSHO_MAIL_RATE": ""}
    db.run(
        lambda session, _actor: store.write_section(session, Section.mail, values, settings.secrets),
        SYSTEM,
    )
    assert get_current(browser).settings == settings
    for path, fields in (("/settings/email", MAIL), ("/settings/timestamps", {"url": "http://localhost/"})):
        page = browser.get(path)
        assert "environment variables" in page
        assert SECRET not in page
        browser.post(path, 409, **fields)


def test_any_mail_environment_variable_disables_stored_email_settings(tmp_path):
    def accepts(**env) -> bool:
        return from_environment({"RENSHO_DATA": str(tmp_path), **env}).accepts_stored_mail

    assert accepts()
    assert accepts(RENSHO_MAIL_RATE="")
    assert not accepts(RENSHO_MAIL="inbox")
    assert not accepts(RENSHO_MAIL_FROM="office@alliance.example")


@pytest.mark.variation
@pytest.mark.parametrize("mode", ["demo", "rehearsal"])
def test_demo_or_rehearsal_ignores_a_stored_email_server(open_portal, smtp, mode):
    browser = open_portal(**{mode: True})
    values = {
        "RENSHO_MAIL": f"smtp://127.0.0.1:{smtp.port}",
        "RENSHO_MAIL_FROM": ADMIN,
        "RENSHO_MAIL_RATE": "",
    }
    secrets = get_current(browser).settings.secrets
    db.run(lambda session, _actor: store.write_section(session, Section.mail, values, secrets), SYSTEM)
    browser.post("/settings/email", 409, **MAIL)
    browser.post("/settings/email/test", 422, page="/settings")
    queue_email()
    assert deliver() >= 1
    assert smtp.envelopes == []


def test_stored_server_on_a_private_network_needs_the_operators_permission(open_portal, smtp):
    browser = open_portal(trusted_proxies=1)
    assert ">Set up an email server</a>" in browser.get("/")
    browser.post("/settings/email", **{**MAIL, "port": smtp.port})
    assert ">Set up an email server</a>" in browser.get("/")
    assert "Use a public email server" in browser.post("/settings/email/test", 422, page="/settings")
    queue_email()
    assert deliver() == 0
    assert smtp.envelopes == []
    with FakeAuthorities() as authorities:
        browser.post("/settings/timestamps", url=authorities.url + "tsa")
        assert "not on the public internet" in browser.post(
            "/settings/timestamps/test", 422, page="/settings"
        )
    installation = browser.client.application.extensions["rensho-installation"]
    allowed = replace(installation, settings=replace(installation.settings, private_servers=True)).current()
    assert not allowed.settings.is_mail_public_only
    assert not allowed.settings.is_tsa_public_only


@pytest.mark.variation
def test_link_local_mail_server_is_rejected_without_connecting(administrator, monkeypatch):
    monkeypatch.setattr(
        socket, "getaddrinfo", lambda *_args, **_kwargs: [(2, 1, 6, "", ("169.254.0.1", 587))]
    )
    monkeypatch.setattr(socket.socket, "connect", lambda *_args: pytest.fail("tried to connect"))
    administrator.post("/settings/email", **{**MAIL, "host": "relay.example"})
    assert "Use a public email server" in administrator.post("/settings/email/test", 422, page="/settings")


@pytest.mark.variation
def test_test_emails_are_rate_limited(administrator):
    token = administrator.token("/settings")
    statuses = [
        administrator.client.post("/settings/email/test", data={"csrf_token": token}).status_code
        for _ in range(13)
    ]
    assert statuses[:10] == [422] * 10
    assert 429 in statuses


@pytest.mark.variation
def test_a_time_stamp_authority_is_saved_tested_and_removed(administrator):
    with FakeAuthorities() as authorities:
        account = {"url": authorities.url + "tsa", "user": "office"}
        administrator.post("/settings/timestamps", **account, tsa_password=SECRET)
        administrator.post("/settings/timestamps", **account)
        assert get_current(administrator).settings.tsa_account.password == SECRET
        administrator.post("/settings/timestamps/test", page="/settings")
    assert "Enter this again" in administrator.post(
        "/settings/timestamps", 422, url="http://localhost/", user="office"
    )
    administrator.post("/settings/timestamps/remove")
    assert get_current(administrator).settings.tsa_urls == ()


@pytest.mark.integration
def test_uploaded_seal_certificate_is_validated_shown_and_removed(administrator):
    self_signed = administrator.client.get("/verify/seal.pem").text
    assert "passphrase is correct" in upload(administrator, make_certificate_file(), 422, "wrong")
    assert "expired" in upload(administrator, make_certificate_file(days_left=-1), 422)
    assert "too large" in upload(administrator, bytes(300_000), 422)
    assert list_rows() == []

    upload(administrator, make_certificate_file(days_left=20))
    page = administrator.get("/settings/seal")
    for text in ("CN=Alliance Seal", "CN=Example Root CA", "expires within 30 days"):
        assert text in page
    assert PASSPHRASE not in f"{page}{list_rows()}"
    assert (
        administrator.client.get("/verify/seal.pem").text
        == get_current(administrator).sealer.pem()
        != self_signed
    )

    administrator.post("/settings/seal/remove")
    assert administrator.client.get("/verify/seal.pem").text == self_signed


@pytest.mark.integration
def test_unreadable_settings_are_reported_and_never_replaced_by_defaults(administrator):
    administrator.post("/settings/email", **MAIL)
    upload(administrator, make_certificate_file())
    published = administrator.client.get("/verify/seal.pem").text
    db.run(
        lambda session, _actor: session.execute(sa.update(StoredSetting).values(secret=b"other key")), SYSTEM
    )

    assert set(get_current(administrator).unreadable_settings) == {"mail", "seal"}
    assert "cannot be read" in str(get_current(administrator).sealer.problem(SYSTEM.at))
    assert administrator.client.get("/verify/seal.pem").text == published
    for path in ("/settings/email", "/settings/seal"):
        assert "cannot be read" in administrator.get(path)
    assert administrator.client.get("/inbox").status_code == 404
    queue_email()
    assert deliver() == 0
    assert "cannot be read" in get_pause_reason()

    administrator.post("/settings/email", **MAIL)
    upload(administrator, make_certificate_file())
    assert get_current(administrator).unreadable_settings == {}


@pytest.mark.variation
def test_readyz_fails_seal_check_if_uploaded_certificate_cannot_be_decrypted(administrator):
    upload(administrator, make_certificate_file())
    db.run(
        lambda session, _actor: session.execute(sa.update(StoredSetting).values(secret=b"other key")), SYSTEM
    )
    assert "seal: not ok" in administrator.client.get("/readyz").text


@pytest.mark.variation
def test_stored_settings_survive_a_new_secret_key(administrator):
    administrator.post("/settings/email", **ACCOUNT)
    installation = administrator.client.application.extensions["rensho-installation"]
    db.run(renew, SYSTEM, secrets=("n" * 40, installation.settings.secret_key))
    rotated = replace(installation, settings=replace(installation.settings, secret_key="n" * 40))
    assert rotated.current().settings.mail_password == SECRET


@pytest.mark.variation
def test_existing_seal_is_kept_until_it_is_replaced(administrator):
    create_association(language="en", with_seal=True)
    assert db.fetch(lambda session: session.scalars(sa.select(Job).filter_by(kind="seal.create")).all()) == []
    assert "/settings/seal/replace" in administrator.get("/settings/seal")

    administrator.post("/settings/seal/replace")
    first = get_current(administrator).sealer
    assert first.subject.startswith(f"CN={ASSOCIATION['names']['en']},OU=Self-signed seal,")
    administrator.post("/settings/seal/replace")
    assert (
        administrator.client.get("/verify/seal.pem").text
        == get_current(administrator).sealer.pem()
        != first.pem()
    )
