"""When an external service fails, no work is marked as done or lost, and no caller waits long.

Each of five services goes through every failure in `FAILURES` and then recovers. Timeouts are shortened,
except with RENSHO_SOAK=yes.
"""

from datetime import UTC, datetime, timedelta
from unittest.mock import Mock
from urllib.parse import urlsplit

import pytest

from portal import db
from portal.api.webhooks import delivery
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.identity.sso import discovery
from portal.identity.sso.errors import OidcError
from portal.identity.sso.providers import SsoConfig
from portal.jobs.worker import Worker
from portal.letters.seal import timestamps
from portal.letters.seal.timestamps import TimestampAuthority, TimestampError
from portal.lib import http_client
from portal.lib.storage import s3 as buckets
from portal.lib.storage.backend import StorageUnavailableError
from portal.lib.storage.store import FileStore
from portal.notifications.delivery import deliver_due
from portal.notifications.smtp.transport import SmtpMailer
from tests.faults.fault_proxy import FAILURES, FaultProxy
from tests.letters.authorities import FakeAuthorities
from tests.lib.storage import s3
from tests.support.notifications.queue import enqueue_mail, use_backend
from tests.support.queued_mail import list_message_rows
from tests.support.sso import mock_provider
from tests.support.sso.world import EGRESS_POLICY, SsoWorld, count_sign_in_rows
from tests.support.tiers import SOAK
from tests.support.webhooks import KEY, accepts, registered, write

SHORT_TIMEOUT = 0.5
"""Seconds of each timeout outside the soak."""
NOW = datetime.now(UTC)
LATER = NOW + timedelta(hours=2)


class ExternalService:
    """A service under test. After `start`, each failure calls `prepare` and `assert_fails`.

    `assert_recovers` is called last. ``seconds`` is the real time allowed for detecting that the service does
    not respond, and ``limit`` the time allowed for the current failure.
    """

    seconds = limit = 0.0

    def prepare(self):
        """Do what is needed while the service still works, before each failure."""


class Mail(ExternalService):
    """A queued message is sent once the mail server accepts it."""

    seconds = SmtpMailer.timeout

    def __init__(self, request):
        request.getfixturevalue("inbox")
        self.server = request.getfixturevalue("smtp")
        self.upstream_port = self.server.port

    def start(self, port):
        self.url = f"smtps://localhost:{port}"
        enqueue_mail(at=NOW)

    def assert_fails(self, at):
        use_backend(SmtpMailer(self.url, timeout=self.limit))
        assert deliver_due(at) == 0
        (row,) = list_message_rows()
        assert (row.state.value, row.secret is not None, row.last_error is not None) == ("queued", True, True)

    def assert_recovers(self):
        use_backend(SmtpMailer(self.url))
        assert deliver_due(LATER) == 1
        assert len(self.server.envelopes) == 1


class Webhook(ExternalService):
    """An endpoint is notified of a log entry once it is reachable."""

    seconds = delivery.TIMEOUT

    def __init__(self, request):
        self.server = request.getfixturevalue("receiver")
        self.upstream_port = urlsplit(self.server.url).port
        self.worker = Worker({delivery.WEBHOOK_JOB: delivery.make_webhook_handler(KEY, loopback=True)})

    def start(self, port):
        self.secret = registered(f"https://localhost:{port}/hook", "letters:")
        db.run(write, system_actor(NOW))
        db.run(delivery.enqueue_webhooks, system_actor(NOW))

    def assert_fails(self, at):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(delivery, "TIMEOUT", self.limit)
            patch.setattr(delivery, "WEBHOOK_RETRY_DELAYS", [timedelta(minutes=1)] * len(FAILURES))
            assert self.worker.run_once(at)
            assert not self.worker.run_once(at), "the delivery was retried immediately"

    def assert_recovers(self):
        assert self.worker.run_once(LATER)
        assert not self.worker.run_once(LATER)
        ((headers, body),) = self.server.calls  # Delivered once, despite the earlier attempts.
        assert accepts(self.secret, headers, body, LATER)


class TimeStamp(ExternalService):
    """A failing timestamp authority is skipped. tests/letters/seal/test_timestamps.py covers sealing."""

    seconds = timestamps.TSA_TIMEOUT_SECONDS

    def __init__(self, request):
        self.server = FakeAuthorities()
        self.server.__enter__()
        request.addfinalizer(lambda: self.server.__exit__(None, None, None))
        self.upstream_port = urlsplit(self.server.url).port

    def start(self, port):
        self.url = f"https://localhost:{port}/tsa"

    def assert_fails(self, _at):
        authority = TimestampAuthority(self.url)
        authority.seconds = self.limit
        with pytest.raises(TimestampError):
            authority.fetch_certificate_status()

    def assert_recovers(self):
        TimestampAuthority(self.url).fetch_certificate_status()  # Raises unless the timestamp is valid.


class SignIn(ExternalService):
    """A failing identity provider signs nobody in, whether it fails at the start or at the callback."""

    seconds = 2 * discovery.REQUEST_TIMEOUT  # The callback and the start are both tried.

    def __init__(self, request):
        provider = mock_provider.run_mock_provider()
        self.server = provider.__enter__()
        request.addfinalizer(lambda: provider.__exit__(None, None, None))
        self.upstream_port = self.server.server_port

    def start(self, port):
        self.server.issuer = f"https://localhost:{port}"
        self.world = SsoWorld(self.server, SsoConfig("http://localhost:8000", "k" * 40, EGRESS_POLICY)).fill()

    def prepare(self):
        self.callback = self.server.authorize(self.world.begin())

    def assert_fails(self, _at):
        discovery._cache.pop(f"{self.server.issuer}/jwks", None)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(discovery, "REQUEST_TIMEOUT", self.limit / 2)
            with pytest.raises(OidcError, match="could not be reached, or its URL is not allowed"):
                self.world.back(self.callback)
            discovery._cache.clear()
            with pytest.raises(OidcError, match="could not be reached, or its URL is not allowed"):
                self.world.begin()
        assert count_sign_in_rows() == self.world.before

    def assert_recovers(self):
        self.world.sign_in()
        assert count_sign_in_rows()["session"] == self.world.before["session"] + 1


class Files(ExternalService):
    """A file is either stored or rejected, and an unreadable file is not reported as missing."""

    seconds = 25.0

    def __init__(self, request):
        running = s3.run_minio()
        self.upstream_port = urlsplit(running.__enter__()).port
        request.addfinalizer(lambda: running.__exit__(None, None, None))

    def start(self, port):
        self.address = f"https://localhost:{port}/{s3.BUCKET}"
        self.store = FileStore(s3.open_test_bucket(self.address))
        self.known = self.store.put(b"known")

    def assert_fails(self, _at):
        store = self.store
        if self.limit < self.seconds:  # A bucket's timeouts are set when it is opened.
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(buckets, "REQUEST_TIMEOUT", timedelta(seconds=self.limit / 2))
                patch.setattr(buckets, "RETRY_TIMEOUT", timedelta(seconds=self.limit / 2))
                store = FileStore(s3.open_test_bucket(self.address))
        with pytest.raises(StorageUnavailableError):
            store.put(b"new")

    def assert_recovers(self):
        assert self.store.get(self.known) == b"known"
        assert list(self.store.digests()) == [self.known]
        assert self.store.put(b"new") == digest_bytes(b"new")


@pytest.mark.integration
@pytest.mark.parametrize(
    "service_class", [Mail, Webhook, TimeStamp, SignIn, pytest.param(Files, marks=pytest.mark.integration)]
)
def test_external_service_failures_are_detected_in_time_and_work_resumes(
    service_class, request, sqlite_database, tmp_path, monkeypatch
):
    """Apply every failure in turn and then recover, without a restart in between."""
    service = service_class(request)
    with FaultProxy(service.upstream_port, tmp_path) as proxy:
        monkeypatch.setenv("SSL_CERT_FILE", str(proxy.trusted))
        service.start(proxy.port)
        for number, failure in enumerate(FAILURES):
            service.prepare()
            # Shorten only for silence. Otherwise a timeout could hide that a bad response was accepted.
            service.limit = SHORT_TIMEOUT if failure in {"silent", "slow"} and not SOAK else service.seconds
            proxy.set_failure(failure)
            service.assert_fails(NOW + number * timedelta(minutes=10))
            proxy.set_failure()
        service.assert_recovers()


@pytest.mark.integration
def test_http_timeout_covers_the_tls_handshake_and_response_together(tmp_path, monkeypatch):
    """A server that completes the handshake late and then stays silent does not restart the timeout."""
    with FaultProxy(0, tmp_path) as proxy:
        monkeypatch.setenv("SSL_CERT_FILE", str(proxy.trusted))
        proxy.set_failure("slow")
        clock, connect, timer = Mock(), http_client._connect, Mock(wraps=http_client.Timer)
        clock.monotonic.return_value = 0

        def connect_late(*arguments):
            connection = connect(*arguments)
            clock.monotonic.return_value = 59.75
            return connection

        monkeypatch.setattr(http_client, "time", clock)
        monkeypatch.setattr(http_client, "_connect", connect_late)
        monkeypatch.setattr(http_client, "Timer", timer)
        with pytest.raises(TimeoutError):
            http_client.send_request(
                "GET",
                f"https://localhost:{proxy.port}/",
                headers={},
                egress_policy=http_client.EgressPolicy(loopback=True),
                seconds=60,
            )
        assert timer.call_args.args[0] == 0.25
