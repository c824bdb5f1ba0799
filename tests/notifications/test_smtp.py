"""The SMTP transport and its settings: sessions, TLS, sign-in, addresses and diagnostics."""

import email
import email.policy
import json
import socket
import threading
import time
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl

import pytest

from portal import db
from portal.config.mail import read_mail_settings
from portal.config.variables import InvalidSettingError
from portal.core.actor import system_actor
from portal.core.errors import PortalError
from portal.lib.http_client import EgressPolicy
from portal.notifications import mailer, outbox
from portal.notifications.delivery import deliver_due
from portal.notifications.diagnostics import check_mail_server, send_test_email
from portal.notifications.smtp import connection, oauth, transport
from tests.support.factories import AT
from tests.support.notifications.queue import add_code, add_many, after, enqueue_mail
from tests.support.notifications.relay import HANG_UP, write_certificate
from tests.support.queued_mail import list_message_rows
from tests.support.tiers import PATIENCE

SENDER = "portal@alliance.example"
CLIENT = {"OAUTH_CLIENT_ID": "app", "OAUTH_CLIENT_SECRET": "hunter2"}


@pytest.fixture
def tls_relay(relay, tmp_path, monkeypatch):
    certificate = write_certificate(tmp_path / "relay.pem")
    relay.offer_tls(certificate)
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    return relay


@pytest.fixture
def token_server(monkeypatch):
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
            server.requests.append((self.path, form))
            token = {"access_token": f"token{len(server.requests)}", "expires_in": server.lifetime}
            self.send_response(401 if server.error else 200)
            self.end_headers()
            self.wfile.write(json.dumps(server.error or token).encode())

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.requests, server.error, server.lifetime = [], None, 3599
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        monkeypatch.setattr(oauth, "MICROSOFT_TOKEN_URL", url + "/{tenant}")
        monkeypatch.setattr(oauth, "GOOGLE_TOKEN_URL", url + "/google")
        monkeypatch.setattr(oauth, "EGRESS_POLICY", EgressPolicy(loopback=True))
        monkeypatch.setattr(oauth, "_tokens", {})
        yield server
        server.shutdown()


@pytest.mark.variation
@pytest.mark.parametrize("password", ["a/b#c?d@e", "合言葉"])
def test_consecutive_batches_authenticate_to_smtp_server_once(configure, tls_relay, password):
    assert password not in repr(configure(tls_relay.url, PASSWORD=password))
    add_many(2)
    assert deliver_due(AT) == 2
    enqueue_mail()
    assert deliver_due(AT) == 1
    assert tls_relay.credentials == [f"\0{SENDER}\0{password}"]


def test_a_code_and_an_attachment_share_a_rate_limited_connection(configure, tls_relay):
    configure(tls_relay.url, PASSWORD="hunter2", RATE="30")
    pdf = b"%PDF-1.7\n.\r\n" + bytes(range(256))
    attachment = outbox.MailAttachment("書簡.pdf", "application/pdf", mailer.get_mailer().files.put(pdf))
    db.run(
        outbox.enqueue_message,
        system_actor(AT),
        key="letter",
        to="aya@mizuki.example",
        language="ja",
        template="test",
        context={},
        attachments=[attachment],
    )
    add_code()
    assert [deliver_due(at) for at in (AT, AT, after(seconds=1))] == [1, 0, 1]
    code, letter = (
        email.message_from_bytes(data, policy=email.policy.default) for _, data in tls_relay.messages
    )
    assert "123456" in code.get_body(("plain",)).get_content()
    assert [(part.get_filename(), part.get_content()) for part in letter.iter_attachments()] == [
        ("書簡.pdf", pdf)
    ]
    assert tls_relay.connections == 1


@pytest.mark.variation
def test_idle_smtp_connection_is_closed(configure, tls_relay, monkeypatch):
    monkeypatch.setattr(transport, "IDLE_SECONDS", 0)
    configure(tls_relay.url, PASSWORD="hunter2")
    enqueue_mail()
    deliver_due(AT)
    for thread in threading.enumerate():
        if isinstance(thread, threading.Timer) and thread.interval == 0:
            thread.join(PATIENCE)
    assert tls_relay.commands[-1] == "QUIT "


@pytest.mark.variation
@pytest.mark.parametrize("reply", [HANG_UP, "421 4.7.0 too many messages in this session"])
def test_smtp_session_ended_by_server_is_reopened(configure, relay, reply):
    configure(relay.url)
    relay.session_limit = (2, reply)
    add_many(5)
    assert (deliver_due(AT), len(set(relay.recipients)), len(relay.messages), relay.connections) == (
        5,
        5,
        5,
        3,
    )


@pytest.mark.variation
@pytest.mark.parametrize(
    ("variables", "path", "grant"),
    [
        (
            {"OAUTH_TENANT": "contoso.example"},
            "/contoso.example",
            {"grant_type": "client_credentials", "scope": "https://outlook.office365.com/.default"},
        ),
        (
            {"OAUTH_REFRESH_TOKEN": "1//r"},
            "/google",
            {"grant_type": "refresh_token", "refresh_token": "1//r"},
        ),
    ],
)
def test_xoauth2_uses_a_cached_token(configure, tls_relay, token_server, variables, path, grant):
    settings = configure(tls_relay.url, **CLIENT, **variables)
    enqueue_mail()
    assert (check_mail_server(settings), deliver_due(AT)) == (None, 1)
    assert token_server.requests == [(path, {"client_id": "app", "client_secret": "hunter2", **grant})]
    assert tls_relay.credentials == [f"user={SENDER}\1auth=Bearer token1\1\1"] * 2


def test_rejected_or_expiring_oauth_token_is_replaced(configure, tls_relay, token_server):
    settings = configure(tls_relay.url, **CLIENT, OAUTH_REFRESH_TOKEN="1//r")
    tls_relay.replies = {"AUTH": "334 e30=", " ": "535 5.7.8 token1 not accepted"}
    assert "email server: 535 5.7.8 … not accepted. Check that the refresh" in str(
        check_mail_server(settings)
    )
    tls_relay.replies, token_server.lifetime = {}, 60
    assert (check_mail_server(settings), check_mail_server(settings), len(token_server.requests)) == (
        None,
        None,
        3,
    )


@pytest.mark.variation
def test_a_token_error_pauses_the_queue_and_quotes_no_secret(configure, tls_relay, token_server):
    configure(tls_relay.url, **CLIENT, OAUTH_TENANT="contoso.example")
    token_server.error = {
        "error": "invalid_client",
        "error_description": "AADSTS7000222: hunter2 has expired",
    }
    enqueue_mail()
    deliver_due(AT)
    assert list_message_rows()[0].last_error == "no OAuth token: status 401, invalid_client, AADSTS7000222"
    assert list_message_rows()[0].paused_since == AT


def test_self_signed_certificate_on_loopback_is_accepted_only_without_password(configure, relay, tmp_path):
    relay.offer_tls(write_certificate(tmp_path / "relay.pem"))
    assert check_mail_server(configure(relay.url)) is None
    assert "connect securely" in str(check_mail_server(configure(relay.url, PASSWORD="hunter2")))
    assert relay.credentials == []


@pytest.mark.parametrize("has_tls", [False, True])
def test_remote_relay_without_trusted_tls_requires_insecure_setting(
    configure, relay, monkeypatch, tmp_path, has_tls
):
    monkeypatch.setattr(transport, "LOOPBACK", frozenset())
    if has_tls:
        relay.offer_tls(write_certificate(tmp_path / "relay.pem"))
    assert "connect securely" in str(check_mail_server(configure(relay.url)))
    assert check_mail_server(configure(relay.url, INSECURE="yes")) is None


def test_mail_server_entered_in_browser_must_have_public_address(configure, relay, monkeypatch):
    settings = replace(configure(relay.url), is_mail_public_only=True)
    resolved = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", relay.port))]
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: resolved)
    assert "Use a public email server" in str(check_mail_server(settings))
    assert relay.connections == 0


@pytest.mark.variation
@pytest.mark.parametrize(
    ("domain", "encoded"),
    [
        ("日本語.jp", "xn--wgv71a119e.jp"),
        ("ｍｉｚｕｋｉ。example", "mizuki.example"),
        ("faß.example", "xn--fa-hia.example"),
    ],
)
def test_international_domains_and_names_are_sent_in_ascii(configure, relay, domain, encoded):
    configure(relay.url, FROM=f"日本動画連盟, 事務局 <portal@{domain}>")
    enqueue_mail(to=f"taro@{domain}")
    deliver_due(AT)
    ((recipient, content),) = relay.messages
    message = email.message_from_bytes(content, policy=email.policy.default)
    assert content.isascii()
    assert recipient == message["To"] == f"taro@{encoded}"
    assert message["From"].addresses[0].display_name == "日本動画連盟, 事務局"
    assert relay.commands[:2] == ["EHLO portal.alliance.example", f"MAIL FROM:<portal@{encoded}>"]
    assert message["Message-ID"].strip() == f"<{list_message_rows()[0].id}@{encoded}>"
    assert message["X-Rensho-Message-Id"] == list_message_rows()[0].id


def test_greeting_may_take_longer_than_connecting(configure, relay, monkeypatch):
    monkeypatch.setattr(connection, "CONNECT_SECONDS", 0.05)
    relay.delays["greeting"] = lambda: time.sleep(0.1)
    settings = configure(relay.url)
    assert check_mail_server(settings) is None
    send_test_email(settings, "aya@mizuki.example", "en")
    enqueue_mail()
    assert (deliver_due(AT), len(relay.messages)) == (1, 2)


@pytest.mark.variation
def test_email_whose_content_was_never_requested_has_no_unknown_outcome(configure, relay):
    configure(relay.url)
    relay.replies["DATA"] = HANG_UP
    enqueue_mail()
    assert [deliver_due(after(hours=hours)) for hours in range(3)] == [0] * 3
    relay.replies.clear()
    assert deliver_due(after(hours=3)) == 1


@pytest.mark.variation
def test_lines_that_start_with_a_dot_arrive_unchanged(relay):
    content = b"From: a@alliance.example\r\nTo: b@mizuki.example\r\n\r\n.\r\n..one\r\n.\r\n"
    transport.SmtpMailer(relay.url).send("x", email.message_from_bytes(content, policy=email.policy.SMTP))
    assert relay.messages == [("b@mizuki.example", content)]


def test_email_over_the_advertised_size_fails_permanently_without_being_sent(relay):
    content = b"From: a@alliance.example\r\nTo: b@mizuki.example\r\n\r\nHello\r\n"
    message = email.message_from_bytes(content, policy=email.policy.SMTP)
    for limit in ("", 0, len(content)):
        relay.replies["EHLO"] = f"250-relay\r\n250 SIZE {limit}"
        transport.SmtpMailer(relay.url).send("x", message)
    relay.replies["EHLO"] = f"250-relay\r\n250 SIZE {len(content) - 1}"
    with pytest.raises(mailer.PermanentMailError, match="too large"):
        transport.SmtpMailer(relay.url).send("x", message)
    assert len(relay.messages) == 3


def test_failed_connection_suggests_the_next_step(configure, relay, tmp_path):
    assert "Try STARTTLS" in str(check_mail_server(configure(relay.url.replace("smtp:", "smtps:"))))
    settings = configure(relay.url, PASSWORD="hunter2")
    assert "Try TLS" in str(check_mail_server(settings))
    relay.offer_tls(write_certificate(tmp_path / "relay.pem"))
    assert "name that is on its certificate" in str(check_mail_server(settings))
    relay.replies["EHLO"] = HANG_UP
    assert "blocks outgoing SMTP" in str(check_mail_server(settings))


@pytest.mark.parametrize(
    ("host", "advice"),
    [
        ("smtp.office365.com", "Connect Microsoft 365"),
        ("smtp.gmail.com", "app password"),
        ("mail.example", "username"),
    ],
)
def test_advice_for_a_rejected_password_depends_on_the_provider(configure, monkeypatch, host, advice):
    def reject(_self, _on_open):
        raise mailer.MailServerError("535 rejected", mailer.MailFailure.sign_in)

    monkeypatch.setattr(transport.SmtpMailer, "connect", reject)
    assert advice in str(check_mail_server(configure(f"smtp://{host}", PASSWORD="hunter2")))


def test_oauth_advice_depends_on_the_step_that_failed(configure, tls_relay, token_server, monkeypatch):
    microsoft = configure(tls_relay.url, **CLIENT, OAUTH_TENANT="tenant")
    google = configure(tls_relay.url, **CLIENT, OAUTH_REFRESH_TOKEN="1//r")
    tls_relay.replies["AUTH"] = "535 5.7.3 rejected"
    assert "SMTP.SendAsApp" in str(check_mail_server(microsoft))
    token_server.error = {"error": "invalid_client"}
    assert "unexpired client secret" in str(check_mail_server(microsoft))
    assert "new refresh token" in str(check_mail_server(google))
    monkeypatch.setattr(oauth, "EGRESS_POLICY", EgressPolicy(plain=True))
    assert "outgoing HTTPS" in str(check_mail_server(google))


def test_the_test_email_bypasses_the_queue_and_reports_the_cause(configure, relay):
    settings = configure(relay.url)
    send_test_email(settings, "aya@mizuki.example", "en")
    assert (relay.recipients, list_message_rows()) == (["aya@mizuki.example"], [])
    relay.replies["MAIL"] = "550 5.7.60 not allowed"
    with pytest.raises(PortalError, match="rejected the sender: 550"):
        send_test_email(settings, "aya@mizuki.example", "en")


@pytest.mark.parametrize(
    "variables",
    [
        {"": "smtp://user:hunter2/x@mail.example"},
        {"": "smtp://user:123/hunter2@mail.example"},
        {"": "smpt://user:hunter2@mail.example"},
        {"": "smtp://"},
        {"": "smtp://user:hunter2@mail.example", "PASSWORD": "hunter2"},
        {"PASSWORD": "hunter2", "INSECURE": "yes"},
        {"RATE": "fast"},
        {"FROM": "a@b.example\nBcc: c@d.example"},
        CLIENT,
        {**CLIENT, "OAUTH_TENANT": "../x"},
        {**CLIENT, "OAUTH_TENANT": "t", "OAUTH_REFRESH_TOKEN": "hunter2"},
    ],
)
def test_invalid_mail_settings_are_rejected_without_quoting_secrets(variables):
    env = {f"RENSHO_MAIL_{name}".rstrip("_"): value for name, value in variables.items()}
    with pytest.raises(InvalidSettingError, match="RENSHO_MAIL") as raised:
        read_mail_settings({"RENSHO_MAIL": "smtp://mail.example", **env})
    assert "hunter2" not in str(raised.value)
    assert raised.value.__context__ is None


def test_microsoft_365_gets_its_documented_rate_by_default():
    env = {"RENSHO_MAIL": "smtp://smtp.office365.com"}
    assert read_mail_settings(env)["mail_rate"] == 30
    assert read_mail_settings({**env, "RENSHO_MAIL_RATE": "0"})["mail_rate"] == 0


def test_google_gets_its_daily_limit_and_the_user_name_as_the_default_sender():
    settings = read_mail_settings({"RENSHO_MAIL": "smtp://office%40alliance.example@smtp.gmail.com"})
    assert (settings["mail_daily_limit"], settings["mail_from"]) == (2_000, "office@alliance.example")


def test_personal_gmail_account_gets_a_lower_daily_limit():
    env = {"RENSHO_MAIL": "smtp://x%40GMail.com@smtp.gmail.com"}
    assert read_mail_settings(env)["mail_daily_limit"] == 500
    assert read_mail_settings({**env, "RENSHO_MAIL_DAILY_LIMIT": "90"})["mail_daily_limit"] == 90
