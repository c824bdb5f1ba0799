"""Sending through Microsoft Graph: the sign-in, the queue's outcomes, token rotation and idle renewal."""

import logging
import socket
import threading
import time
from base64 import urlsafe_b64encode
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from urllib.parse import parse_qs, urlsplit

import pytest

from portal import db
from portal.audit.log import get_log_size
from portal.config.mail import read_mail_settings
from portal.config.variables import InvalidSettingError
from portal.core.actor import system_actor
from portal.core.errors import Conflict, DatabaseBusyError
from portal.core.permissions import Role
from portal.jobs.registry import JobRegistry, Lane
from portal.members.registry.service import set_association
from portal.notifications import delivery, diagnostics, outbox
from portal.notifications.content.mime import OutgoingEmail
from portal.notifications.graph import sign_in, transport
from portal.notifications.mailer import MailServerError, PermanentMailError, UnknownOutcomeError
from portal.notifications.models import Message, MessageState
from portal.notifications.queue_status import get_queue_status
from portal.ops import alerts, jobs
from portal.ops.monitoring import checks
from portal.ops.settings import store
from tests.support.factories import ASSOCIATION, add_staff
from tests.support.microsoft import use_microsoft
from tests.support.queued_mail import list_message_rows

pytestmark = pytest.mark.app(migrated=True)

CALLBACK = "https://portal.example/callback"
VERIFIER = "v" * 50
TOKEN = "RENSHO_MAIL_OAUTH_REFRESH_TOKEN"
START = datetime.now(UTC)


def after(**delay):
    return system_actor(START + timedelta(**delay))


@pytest.fixture
def microsoft(monkeypatch):
    with use_microsoft(monkeypatch) as mock:
        mock.redirect_uris.append(CALLBACK)
        yield mock


@pytest.fixture
def installation(app, sqlite_database, microsoft):
    installation = app.extensions["rensho-installation"]
    save(installation, microsoft.connected_settings())
    return installation


@pytest.fixture
def closed_url():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"


def save(installation, values):
    secrets = installation.settings.secrets
    db.run(lambda session, _: store.write_section(session, store.Section.mail, values, secrets), after())


def stored(installation):
    return db.fetch(store.load_sections)[store.Section.mail].decrypt(installation.settings.secrets)


def backend(installation):
    return transport.create_graph_mailer(installation.current().settings)


def enqueue(to="aya@member.example", language="en"):
    return db.run(
        outbox.enqueue_message, after(), key=to, to=to, language=language, template="test", context={}
    )


def load(message_id):
    return db.fetch(lambda session: session.get(Message, message_id))


def deliver(**delay):
    return delivery.deliver_due(after(**delay).at)


def compose():
    message = OutgoingEmail()
    message["To"], message["Subject"], message["Message-ID"] = "aya@member.example", "申入書", "<1@a.example>"
    message.set_content("本文")
    return message


def report(installation, actor):
    findings = checks.run_quick_checks(installation, actor, for_operator=True)
    return " ".join(str(finding.message) for finding in findings if finding.level is checks.Level.error)


def list_alerts(installation, actor):
    return [
        str(alert.message)
        for alert in alerts.list_alerts(installation, actor)
        if alert.kind == "mail_sign_in"
    ]


def run_jobs(installation, actor):
    registry = JobRegistry()
    jobs.register_jobs(registry, installation)
    registry.create_worker(Lane.webhooks).run_once(actor.at)


def connect(microsoft, verifier=VERIFIER):
    app = sign_in.Application(microsoft.tenant, microsoft.client_id.upper(), microsoft.client_secret)
    url = sign_in.build_sign_in_url(app, redirect_uri=CALLBACK, state="s", code_verifier=VERIFIER)
    code = parse_qs(urlsplit(microsoft.sign_in(url)).query)["code"][0]
    return sign_in.redeem_code(app, redirect_uri=CALLBACK, code=code, code_verifier=verifier)


# --- Signing in ---


@pytest.mark.parametrize(("email", "address"), [(None, "letters"), ("", "desk")])
def test_sign_in_names_the_mailbox_or_else_the_username(microsoft, email, address):
    microsoft.email, microsoft.username, microsoft.name = email, "desk@association.example", "事務局"
    mailbox = connect(microsoft)
    assert (mailbox.address, mailbox.name) == (f"{address}@association.example", "事務局")
    assert mailbox.refresh_token in microsoft.refresh_tokens
    assert mailbox.refresh_token not in repr(mailbox)


def test_code_needs_its_own_verifier(microsoft):
    with pytest.raises(MailServerError, match="AADSTS501481"):
        connect(microsoft, "w" * 50)


@pytest.mark.parametrize(
    ("scopes", "reason"),
    [
        ("openid email offline_access", "Mail.Send was not granted"),
        ("openid email Mail.Send", "offline_access was not granted"),
        ("openid offline_access Mail.Send", "names no mailbox"),
    ],
)
def test_incomplete_grant_is_rejected(microsoft, monkeypatch, scopes, reason):
    monkeypatch.setattr(sign_in, "_SCOPES", scopes)
    with pytest.raises(MailServerError, match=reason) as caught:
        connect(microsoft)
    assert sign_in.describe_failure(str(caught.value))


def test_id_token_for_another_application_is_rejected(microsoft, monkeypatch):
    claims = urlsafe_b64encode(b'{"aud": "another", "email": "aya@member.example"}').decode()
    monkeypatch.setattr(microsoft, "_id_token", lambda *_: f"e30.{claims}.")
    with pytest.raises(MailServerError, match="names no mailbox"):
        connect(microsoft)


def test_graph_is_accepted_only_from_the_store_complete_and_without_imap(microsoft):
    values = microsoft.connected_settings()
    fields = read_mail_settings(values, is_stored=True)
    assert (fields["mail_rate"], fields["mail_daily_limit"]) == (30, 10_000)
    with pytest.raises(InvalidSettingError, match="must be inbox"):
        read_mail_settings(values)
    for change in ({TOKEN: ""}, {"RENSHO_MAIL_IMAP": "imap.example"}, {"RENSHO_MAIL": "graph://a@b.example"}):
        with pytest.raises(InvalidSettingError):
            read_mail_settings(values | change, is_stored=True)


# --- Sending ---


def test_queued_email_arrives_and_is_not_kept(installation, microsoft):
    message_id = enqueue(language="ja")
    assert deliver() == 1
    (mail,) = microsoft.mail_to("aya@member.example")
    assert mail.body_type == "html"
    assert "テスト" in mail.subject
    assert mail.headers["X-Rensho-Message-Id"] == message_id
    assert mail.json["internetMessageId"] == load(message_id).accepted_as
    assert not microsoft.sent_items


def test_letter_whose_reply_is_lost_arrives_once_and_is_kept(installation, microsoft):
    message = compose()
    message.envelope_recipient = "aya@member.example"
    microsoft.lose_next_reply()
    with pytest.raises(UnknownOutcomeError):
        backend(installation).send("1", message)
    assert microsoft.sent_items == microsoft.mail_to("aya@member.example")
    assert len(microsoft.sent_items) == 1
    assert b"saveToSentItems" not in microsoft.send_requests[0]
    assert delivery.create_mailer(installation.current().settings).uses_graph


def test_copies_reply_address_logo_and_attachments_arrive_intact(installation, microsoft):
    message = compose()
    message["Cc"], message["Reply-To"] = "ken@member.example, mio@member.example", "office@a.example"
    message.add_alternative("<p>拝啓</p>", subtype="html")
    message.get_body(("html",)).add_related(b"logo", "image", "png", cid="<logo>", disposition="inline")
    message.attach_file(bytes(range(256)), "application/pdf", "申入書.pdf")
    message.add_attachment(b"a\nb\r\n", "text", "plain", filename="note.txt")
    backend(installation).send("1", message)
    (mail,) = microsoft.mail_to("mio@member.example")
    assert (mail.subject, mail.body.strip(), mail.reply_to) == ("申入書", "<p>拝啓</p>", ["office@a.example"])
    assert (mail.to, mail.cc) == (["aya@member.example"], ["ken@member.example", "mio@member.example"])
    files = {file.name: file.content for file in mail.attachments}
    assert files == {"image.png": b"logo", "申入書.pdf": bytes(range(256)), "note.txt": b"a\nb\r\n"}
    assert [file.get("contentId") for file in mail.json["attachments"]] == ["logo", None, None]


def test_oversized_request_is_not_transmitted(installation, microsoft):
    message = compose()
    message.attach_file(bytes(3_200_000), "application/pdf", "letter.pdf")
    with pytest.raises(PermanentMailError, match="too large"):
        backend(installation).send("1", message)
    assert not microsoft.send_requests


@pytest.mark.parametrize(
    ("status", "code", "reason"),
    [(413, "", "too large"), (400, "ErrorInvalidRecipients", "InvalidRecipients"), (422, "", "status 422")],
)
def test_rejected_email_fails_without_pausing_the_queue(installation, microsoft, status, code, reason):
    message_id = enqueue()
    microsoft.answer_next_send(status, code=code)
    assert deliver() == 0
    assert load(message_id).state is MessageState.failed
    assert reason in load(message_id).last_error
    assert db.read(get_queue_status, after()).paused_since is None


@pytest.mark.parametrize("status", [429, 503])
def test_queue_waits_as_long_as_microsoft_asks(installation, microsoft, status):
    enqueue()
    microsoft.answer_next_send(status, {"Retry-After": "120"})
    assert [deliver(seconds=seconds) for seconds in (0, 119, 121)] == [0, 0, 1]
    assert len(microsoft.send_requests) == 2


@pytest.mark.variation
@pytest.mark.parametrize(
    ("status", "code", "advice"),
    [
        (503, "", "status 503"),
        (403, "ErrorAccessDenied", "grant consent"),
        (404, "MailboxNotEnabledForRESTAPI", "licence"),
        (507, "ErrorQuotaExceeded", "mailbox is full"),
        (507, "quotaLimitReached", "mailbox is full"),
    ],
)
def test_unusable_mailbox_pauses_the_queue(installation, microsoft, status, code, advice):
    enqueue()
    microsoft.answer_next_send(status, code=code)
    assert deliver() == 0
    assert advice in report(installation, after())
    assert deliver(minutes=1) == 1


@pytest.mark.variation
@pytest.mark.parametrize("status", [500, 502, 504])
def test_server_error_has_an_unknown_outcome_and_loses_no_email(installation, microsoft, status):
    enqueue()
    microsoft.answer_next_send(status)
    microsoft.answer_next_send(status)
    with pytest.raises(UnknownOutcomeError):
        backend(installation).send("1", compose())
    assert [deliver(), deliver(hours=1)] == [0, 1]


@pytest.mark.variation
@pytest.mark.parametrize("hang", [0, 30])
def test_lost_reply_has_an_unknown_outcome(installation, microsoft, monkeypatch, hang):
    monkeypatch.setattr(transport, "_TIMEOUT", 1)
    microsoft.lose_next_reply(hang=hang)
    with pytest.raises(UnknownOutcomeError):
        backend(installation).send("1", compose())
    assert len(microsoft.delivered) == 1


def test_failure_to_connect_is_certain(installation, monkeypatch, closed_url):
    monkeypatch.setattr(sign_in, "GRAPH_URL", closed_url)
    with pytest.raises(MailServerError, match="cannot reach"):
        backend(installation).send("1", compose())


def test_rejected_access_token_is_replaced_once(installation, microsoft):
    backend(installation).refresh()
    microsoft.expire_access_tokens()
    backend(installation).send("1", compose())
    assert (len(microsoft.send_requests), len(microsoft.delivered)) == (2, 1)
    microsoft.answer_next_send(401)
    microsoft.answer_next_send(401)
    with pytest.raises(MailServerError, match="status 401"):
        backend(installation).send("1", compose())


@pytest.mark.parametrize(
    ("event", "advice"),
    [
        ("expire_secret", "secret has expired"),
        ("withdraw_consent", "grant consent"),
        ("revoke_tokens", "was revoked"),
    ],
)
def test_lost_sign_in_is_explained_and_loses_no_email(installation, microsoft, caplog, event, advice):
    caplog.set_level(logging.DEBUG)
    settings, message_id = installation.current().settings, enqueue()
    getattr(microsoft, event)()
    assert deliver() == 0
    assert advice in report(installation, after())
    assert advice in str(diagnostics.check_mail_server(settings))
    with pytest.raises(Conflict, match=advice):
        diagnostics.send_test_email(settings, "aya@member.example", "en")
    shown = f"{load(message_id).last_error} {settings!r} {backend(installation)!r}"

    microsoft.client_secret = "a-new-secret"
    save(installation, microsoft.connected_settings())
    assert deliver(minutes=1) == 1
    shown += repr([vars(record) for record in caplog.records])
    for secret in (settings.mail_oauth_client_secret, "a-new-secret", "access-", *microsoft.refresh_tokens):
        assert secret not in shown


@pytest.mark.parametrize("code", [50105, 53000, 530035])
def test_account_that_a_policy_blocks_is_referred_to_the_administrator(installation, microsoft, code):
    microsoft.refuse_tokens("invalid_grant", code)
    assert "does not allow this account" in str(
        diagnostics.check_mail_server(installation.current().settings)
    )


@pytest.mark.variation
@pytest.mark.parametrize(("error", "code"), [("temporarily_unavailable", 90000), ("invalid_request", 90024)])
def test_busy_sign_in_service_is_not_reported_as_a_lost_sign_in(installation, microsoft, error, code):
    microsoft.refuse_tokens(error, code)
    run_jobs(installation, after())
    assert not list_alerts(installation, after())
    assert "try again later" in str(diagnostics.check_mail_server(installation.current().settings))


# --- Rotation ---


def test_rotated_token_is_stored_silently_and_causes_no_further_refresh(installation, microsoft):
    before, log_size = stored(installation), db.fetch(get_log_size)
    for minute in range(3):
        enqueue(f"{minute}@member.example")
        assert deliver(minutes=minute) == 1
    assert len(microsoft.token_requests) == 1
    assert stored(installation) == before | {TOKEN: list(microsoft.refresh_tokens)[1]}
    assert db.fetch(get_log_size) == log_size


def test_test_email_and_check_store_the_token_too(installation, microsoft):
    diagnostics.send_test_email(installation.current().settings, "aya@member.example", "en")
    assert diagnostics.check_mail_server(installation.current().settings) is None
    assert stored(installation)[TOKEN] == list(microsoft.refresh_tokens)[2]


def test_rotation_does_not_overwrite_a_newer_connection(installation, microsoft):
    stale, newer = backend(installation), microsoft.connected_settings()
    save(installation, newer)
    stale.refresh()
    assert stored(installation) == newer


def test_two_workers_refreshing_at_once_both_send_and_leave_a_working_token(installation, microsoft):
    original, both_refreshed = backend(installation), threading.Barrier(2, timeout=20)

    def rotate_together(old, new):
        both_refreshed.wait()
        original.on_rotation(old, new)

    def work(_):
        worker = replace(original, on_rotation=rotate_together)
        worker.refresh()
        worker.send("1", compose())

    with ThreadPoolExecutor(2) as pool:
        list(pool.map(work, range(2)))
    assert len(microsoft.delivered) == 2
    assert stored(installation)[TOKEN] in list(microsoft.refresh_tokens)[1:]


def test_busy_database_does_not_stop_an_email(installation, microsoft, monkeypatch):
    def fail(*_):
        raise DatabaseBusyError

    monkeypatch.setattr(store, "replace_refresh_token", fail)
    backend(installation).send("1", compose())
    assert len(microsoft.delivered) == 1


def test_idle_sign_in_is_renewed_daily_and_its_loss_is_reported_until_repaired(installation, microsoft):
    for days in (0, 0, 1):
        run_jobs(installation, after(days=days))
    assert len(microsoft.token_requests) == 2
    assert stored(installation)[TOKEN] == list(microsoft.refresh_tokens)[2]
    assert not list_alerts(installation, after(days=1))

    microsoft.expire_secret()
    run_jobs(installation, after(days=2))
    assert "secret has expired" in list_alerts(installation, after(days=2))[0]
    assert "secret has expired" in report(installation, after(days=2))
    microsoft.client_secret = "a-new-secret"
    save(installation, microsoft.connected_settings())
    assert not list_alerts(installation, after(days=2))


def test_lost_sign_in_is_not_emailed(installation, microsoft):
    db.run(set_association, after(), **ASSOCIATION, language="en")
    add_staff("hana@alliance.example", Role.administrator)
    microsoft.expire_secret()
    run_jobs(installation, after())
    assert alerts.send_alerts(installation, after())
    assert list_alerts(installation, after())
    assert not [row for row in list_message_rows() if row.key.startswith("alert:mail_sign_in")]


def test_outage_is_reported_only_if_it_recurs(installation, monkeypatch, closed_url):
    monkeypatch.setattr(sign_in, "LOGIN_URL", closed_url)
    run_jobs(installation, after())
    assert not list_alerts(installation, after())
    run_jobs(installation, after(days=1))
    assert "outgoing HTTPS" in list_alerts(installation, after(days=1))[0]


# --- SMTP ---


@pytest.mark.variation
@pytest.mark.parametrize(("scheme", "drip"), [("smtp", b""), ("smtp", b"220-wait\r\n"), ("smtps", b"")])
def test_check_gives_up_on_a_server_that_never_finishes(installation, monkeypatch, scheme, drip):
    def serve():
        with suppress(OSError), server.accept()[0] as connection:
            while not stopped.wait(0.02) and time.monotonic() < started + 8:
                connection.sendall(drip)

    monkeypatch.setattr(diagnostics, "_CHECK_SECONDS", 0.3)
    stopped, started = threading.Event(), time.monotonic()
    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=serve, daemon=True).start()
        url = f"{scheme}://127.0.0.1:{server.getsockname()[1]}"
        problem = diagnostics.check_mail_server(
            replace(installation.settings, mail=url, mail_from="a@b.example")
        )
    stopped.set()
    assert "timed out" in str(problem)
    assert time.monotonic() - started < 6
