"""Webhook delivery: Standard Webhooks signatures, retries, and protection against request forgery."""

import base64
import json
import runpy
import sqlite3
from contextlib import closing, nullcontext
from datetime import timedelta
from unittest.mock import Mock

import pytest
import sqlalchemy as sa
from standardwebhooks import Webhook, WebhookVerificationError

from portal import db
from portal.api.jobs import register_jobs
from portal.api.models import WebhookAttempt
from portal.api.webhooks import delivery
from portal.api.webhooks import service as webhooks
from portal.audit import log
from portal.config.settings import ROOT
from portal.core.actor import StepUpProof, system_actor
from portal.core.errors import Conflict, Forbidden, StepUpRequiredError
from portal.core.permissions import Role
from portal.jobs.models import Job
from portal.jobs.worker import Worker
from portal.lib.http_client import EgressPolicy
from tests.support.actors import system_now
from tests.support.loopback import fake_dns, serving
from tests.support.webhooks import KEY, SYSTEM, Receiver, accepts, actor_with, registered, write


def list_job_payloads() -> list[dict]:
    def query(session, _actor):
        rows = session.execute(
            sa.select(Job.key, Job.payload).where(Job.kind == delivery.WEBHOOK_JOB).order_by(Job.id)
        )
        return [payload for _key, payload in rows]

    return db.read(query, SYSTEM)


def list_attempts() -> list[tuple[int | None, str]]:
    def query(session, _actor):
        return [
            tuple(row)
            for row in session.execute(
                sa.select(WebhookAttempt.status, WebhookAttempt.detail).order_by(WebhookAttempt.id)
            )
        ]

    return db.read(query, SYSTEM)


def test_webhook_signature_matches_reference_test_vector() -> None:
    """The vector comes from the test suites of the Standard Webhooks reference libraries."""
    assert (
        webhooks.sign_webhook(
            "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw",
            "msg_p5jXN8AQM9LWM0D4loKWxJek",
            1614265330,
            b'{"test": 2432232314}',
        )
        == "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
    )


@pytest.mark.both_databases
def test_log_entry_is_delivered_once_with_valid_signature(database, receiver) -> None:
    db.run(write, SYSTEM)  # before any endpoint is registered
    secret = registered(receiver.url)
    db.run(write, SYSTEM)
    assert db.run(delivery.enqueue_webhooks, SYSTEM) == 2  # the registration itself is an entry too
    assert db.run(delivery.enqueue_webhooks, SYSTEM) == 0
    deliver = delivery.make_webhook_handler(KEY, loopback=True)
    for payload in list_job_payloads():
        deliver(SYSTEM, payload)
    kinds = [json.loads(body)["type"] for _, body in receiver.calls]
    assert kinds == ["api.webhook.registered", "letters.letter.issued"]
    headers, body = receiver.calls[1]
    assert accepts(secret, headers, body, SYSTEM.at)
    assert not accepts(secret, headers, body + b" ", SYSTEM.at)
    assert not accepts(secret, headers | {"webhook-id": "msg_other"}, body, SYSTEM.at)
    assert not accepts(secret, headers, body, SYSTEM.at + timedelta(minutes=6))
    assert "." not in headers["webhook-id"]
    assert json.loads(body) == {
        "type": "letters.letter.issued",
        "timestamp": SYSTEM.at.strftime("%Y-%m-%dT%H:%M:%S.%fZ"),
        "data": {"subject": "abc", "position": 2},
    }
    assert list_attempts() == [(204, ""), (204, "")]


@pytest.mark.both_databases
def test_webhook_is_enqueued_only_for_subscribed_kinds(database, receiver) -> None:
    registered(receiver.url, "letters:")
    db.run(write, SYSTEM, kind="members:seat:added")
    db.run(write, SYSTEM)
    assert db.run(delivery.enqueue_webhooks, SYSTEM) == 1


@pytest.mark.variation
@pytest.mark.parametrize("status", [302, 400, 429, 500])
def test_failed_webhook_is_retried_with_the_same_id(database, receiver, status) -> None:
    registered(receiver.url, "letters:")
    db.run(write, SYSTEM)
    db.run(delivery.enqueue_webhooks, SYSTEM)
    (payload,) = list_job_payloads()
    receiver.status = status
    deliver = delivery.make_webhook_handler(KEY, loopback=True)
    for _ in range(2):
        deliver(SYSTEM, payload)
    assert len(receiver.calls) == 2  # a redirect was not followed
    assert len({headers["webhook-id"] for headers, _ in receiver.calls}) == 1
    assert list_attempts() == [(status, "")] * 2


@pytest.mark.both_databases
def test_410_response_disables_webhook_endpoint(database, receiver) -> None:
    registered(receiver.url, "letters:")
    db.run(write, SYSTEM)
    db.run(delivery.enqueue_webhooks, SYSTEM)
    (payload,) = list_job_payloads()
    receiver.status = 410
    deliver = delivery.make_webhook_handler(KEY, loopback=True)
    deliver(SYSTEM, payload)
    deliver(SYSTEM, payload)  # the endpoint is now disabled
    assert db.read(log.list_log_entries, SYSTEM)[0].kind == "api:webhook:disabled"
    db.run(write, SYSTEM)
    assert db.run(delivery.enqueue_webhooks, SYSTEM) == 0
    assert len(receiver.calls) == 1


def test_disabled_webhook_endpoint_is_not_called(database, receiver) -> None:
    registered(receiver.url, "letters:")
    admin = actor_with()
    (endpoint,) = db.read(webhooks.list_endpoints, admin)
    db.run(write, SYSTEM)
    db.run(delivery.enqueue_webhooks, SYSTEM)
    db.run(webhooks.disable_endpoint, admin, endpoint_id=endpoint.id)
    for payload in list_job_payloads():
        delivery.make_webhook_handler(KEY, loopback=True)(SYSTEM, payload)
    assert receiver.calls == []
    with pytest.raises(Conflict):
        db.run(webhooks.disable_endpoint, admin, endpoint_id=endpoint.id)


def test_webhook_to_loopback_is_blocked_by_default(database, receiver) -> None:
    """The URL is checked again at delivery, in case a forbidden one reached the table."""
    registered(receiver.url, "letters:")
    db.run(write, SYSTEM)
    db.run(delivery.enqueue_webhooks, SYSTEM)
    delivery.make_webhook_handler(KEY)(SYSTEM, list_job_payloads()[0])
    assert receiver.calls == []
    assert list_attempts()[0][0] is None


def test_webhook_secret_is_not_stored_in_plain_text(database, receiver) -> None:
    secret = registered(receiver.url)
    stored = db.read(lambda s, _a: s.scalar(sa.text("SELECT secret FROM webhook_endpoint")), SYSTEM)
    assert secret.removeprefix("whsec_").encode() not in bytes(stored)
    assert base64.b64decode(secret.removeprefix("whsec_")) not in bytes(stored)


def test_registering_webhook_requires_administrator_and_recent_step_up(database) -> None:
    kwargs = {"url": "https://hooks.example/x", "kinds": (), "secret_key": KEY}
    with pytest.raises(Forbidden):
        db.run(webhooks.register_endpoint, actor_with(Role.case_manager), **kwargs)
    with pytest.raises(StepUpRequiredError):
        db.run(
            webhooks.register_endpoint,
            actor_with(proof=StepUpProof(None, "", SYSTEM.at - timedelta(minutes=6))),
            **kwargs,
        )


@pytest.mark.parametrize(("status", "header", "seconds"), [(429, "600", 600), (503, "90", 90), (429, "", 60)])
@pytest.mark.both_databases
def test_overloaded_receiver_is_not_called_until_retry_after(
    database, receiver, status, header, seconds
) -> None:
    registered(receiver.url, "letters.letter")
    db.run(write, SYSTEM)
    db.run(write, SYSTEM)
    db.run(delivery.enqueue_webhooks, SYSTEM)
    worker = Worker({delivery.WEBHOOK_JOB: delivery.make_webhook_handler(KEY, loopback=True)})
    receiver.status, receiver.retry_after = status, header
    assert worker.drain(SYSTEM.at) == 1
    receiver.status = 204
    assert worker.drain(SYSTEM.at + timedelta(seconds=seconds - 1)) == 0
    assert worker.drain(SYSTEM.at + timedelta(seconds=seconds)) == 1  # The retry is later, by its jitter.
    assert worker.drain(SYSTEM.at + timedelta(seconds=seconds * 1.1)) == 1


@pytest.mark.both_databases
def test_webhook_is_retried_for_three_days_and_can_then_be_replayed(database, receiver) -> None:
    registered(receiver.url, "letters.letter")
    db.run(write, SYSTEM)
    db.run(delivery.enqueue_webhooks, SYSTEM)
    target = {"endpoint_id": db.read(webhooks.list_endpoints, SYSTEM)[0].id}
    worker, at, receiver.status = (
        Worker({delivery.WEBHOOK_JOB: delivery.make_webhook_handler(KEY, loopback=True)}),
        SYSTEM.at,
        500,
    )
    while at:
        assert db.read(delivery.list_failed_positions, SYSTEM, **target) == []
        assert not worker.run_once(at - timedelta(seconds=1))
        assert worker.run_once(at)
        last = db.read(delivery.list_webhook_attempts, SYSTEM, **target).rows[0]
        at = last.again_at
    assert (len(receiver.calls), (last.at - SYSTEM.at).days) == (10, 3)
    receiver.status = 204
    for attempt_id in (None, last.id):
        assert db.run(delivery.replay_webhooks, SYSTEM, attempt_id=attempt_id, **target) == 1
        assert worker.run_once(last.at)
        assert db.read(delivery.list_failed_positions, SYSTEM, **target) == []
    assert len(receiver.calls) == 12
    assert len({(headers["webhook-id"], body) for headers, body in receiver.calls}) == 1


# --- verification by independent receivers ------------------------------------------------------------


def deliver_new_entry(receiver: Receiver, **ago: float) -> tuple[dict[str, str], bytes]:
    """Deliver a new log entry as if *ago* in the past, and return the webhook headers and body."""
    db.run(write, SYSTEM)
    db.run(delivery.enqueue_webhooks, SYSTEM)
    delivery.make_webhook_handler(KEY, loopback=True)(
        system_actor(system_now().at - timedelta(**ago)), list_job_payloads()[-1]
    )
    headers, body = receiver.calls[-1]
    return {name: value for name, value in headers.items() if name.startswith("webhook-")}, body


@pytest.mark.variation
def test_sample_receiver_accepts_once_and_rejects_altered_or_stale_calls(
    database, receiver, tmp_path
) -> None:
    secret, events = registered(receiver.url, "letters:"), []
    headers, body = deliver_new_entry(receiver)
    stale, stale_body = deliver_new_entry(receiver, minutes=6)
    sample = runpy.run_path(str(ROOT / "docs" / "webhook_receiver.py"))["receiver"]
    with serving(sample(secret, str(tmp_path / "seen.db"), events.append, port=0)) as server:
        url = f"http://localhost:{server.server_port}"
        for name, call, status in (
            ("altered", (headers, body.replace(b"issued", b"erased")), 401),
            ("genuine", (headers, body), 204),
            ("replayed", (headers, body), 208),
            ("replayed under another id", (headers | {"webhook-id": "msg_other"}, body), 401),
            ("stale", (stale, stale_body), 401),
            (
                "stale, with a new time",
                (stale | {"webhook-timestamp": headers["webhook-timestamp"]}, stale_body),
                401,
            ),
            ("unsigned", ({}, body), 401),
        ):
            assert delivery._send_webhook(url, *call, policy=EgressPolicy(loopback=True))[:2] == (
                status,
                "",
            ), name
    assert events == [json.loads(body)]


@pytest.mark.parametrize(
    ("hours", "at_once", "old_is_valid"), [(23, False, True), (25, False, False), (0, True, False)]
)
def test_rotated_secret_also_signs_for_one_day_unless_revoked_at_once(
    database, receiver, hours, at_once, old_is_valid
) -> None:
    old, actor = registered(receiver.url, "letters:"), system_actor(system_now().at - timedelta(hours=hours))
    (endpoint,) = db.read(webhooks.list_endpoints, actor)
    new = db.run(
        webhooks.rotate_endpoint_secret, actor, endpoint_id=endpoint.id, secret_key=KEY, at_once=at_once
    )
    headers, body = deliver_new_entry(receiver)
    assert Webhook(new).verify(body, headers)
    with nullcontext() if old_is_valid else pytest.raises(WebhookVerificationError):
        Webhook(old).verify(body, headers)


# --- server-side request forgery: tests/lib/test_http_client.py ---------------------------------------------


def test_blocked_or_failed_webhook_call_returns_the_reason(monkeypatch) -> None:
    connections = fake_dns(monkeypatch, "1.1.1.1", "169.254.169.254")
    status, detail, _pause = delivery._send_webhook("https://hooks.example/x", {}, b"", policy=EgressPolicy())
    assert (status, connections) == (None, [])
    assert "not public" in detail
    connections = fake_dns(monkeypatch, "1.1.1.1")
    status, detail, _pause = delivery._send_webhook(
        "https://hooks.example:8443/x", {}, b"", policy=EgressPolicy()
    )
    assert (status, connections) == (None, [("1.1.1.1", 8443)])
    assert "ConnectionRefusedError" in detail
    assert (
        delivery._send_webhook("http://hooks.example/x", {}, b"", policy=EgressPolicy())[1]
        == "the address is not allowed"
    )


@pytest.mark.parametrize("is_allowed", [False, True])
def test_worker_reaches_loopback_only_if_private_servers_are_allowed(database, receiver, is_allowed):
    registered(receiver.url, "letters:")
    db.run(write, SYSTEM)
    db.run(delivery.enqueue_webhooks, SYSTEM)
    jobs = Mock()
    register_jobs(jobs, Mock(settings=Mock(secrets=KEY, private_servers=is_allowed)))
    _lane, _kind, deliver = jobs.add_handler.call_args.args
    deliver(SYSTEM, *list_job_payloads())
    assert bool(receiver.calls) is is_allowed


@pytest.mark.integration
def test_upgrade_marks_the_webhooks_that_were_already_queued(tmp_path) -> None:
    path = tmp_path / "old.db"
    database = db.Database(f"sqlite:///{path}")
    db.run_migrations(database, "0114")
    with closing(sqlite3.connect(path, isolation_level=None)) as connection:
        connection.execute(
            "INSERT INTO webhook_endpoint (id, url, secret, kinds, sent_to, created_at) "
            "VALUES ('a', 'https://hooks.example', x'00', '[]', 41, '2026-11-21T03:04:05.000000Z')"
        )
        db.run_migrations(database)
        assert connection.execute("SELECT series_from FROM webhook_endpoint").fetchall() == [(41,)]
    database.dispose()
