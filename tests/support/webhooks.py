"""A local webhook receiver, and an endpoint that is registered for it."""

import base64
import hmac
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from urllib.parse import urljoin

import pytest

from portal import db
from portal.api.webhooks import service as webhooks
from portal.audit import log
from portal.core.actor import Actor, system_actor
from portal.core.permissions import Role
from tests.support.actors import make_actor
from tests.support.loopback import MockServer, QuietHandler
from tests.support.rows import insert_actors

KEY = "k" * 32
SYSTEM = system_actor(datetime(2026, 11, 21, 3, 4, 5, tzinfo=UTC))


class Receiver(MockServer):
    """A loopback endpoint that records requests and responds with *status*."""

    def __init__(self) -> None:
        self.calls: list[tuple[dict[str, str], bytes]] = []
        self.status, self.retry_after = 204, ""

    def _post(self, request: QuietHandler, body: bytes) -> None:
        self.calls.append(({key.lower(): value for key, value in request.headers.items()}, body))
        request.send_response(self.status)
        if self.retry_after:
            request.send_header("Retry-After", self.retry_after)
        if self.status == 302:
            request.send_header("Location", urljoin(self.url, "/elsewhere"))
        request.end_headers()


@pytest.fixture
def receiver() -> Iterator[Receiver]:
    with Receiver() as server:
        server.url += "hook?x=1"
        yield server


def accepts(secret: str, headers: dict[str, str], body: bytes, now: datetime) -> bool:
    """Verify as the specification requires: a timestamp within five minutes and one valid signature."""
    sent_at = datetime.fromtimestamp(int(headers["webhook-timestamp"]), UTC)
    if abs(now - sent_at) > timedelta(minutes=5):
        return False
    content = b".".join([headers["webhook-id"].encode(), headers["webhook-timestamp"].encode(), body])
    key = base64.b64decode(secret.removeprefix("whsec_"))
    expected = base64.b64encode(hmac.new(key, content, sha256).digest()).decode()
    return any(
        hmac.compare_digest(f"v1,{expected}", signature)
        for signature in headers["webhook-signature"].split(" ")
    )


def actor_with(role: Role = Role.administrator, **kw) -> Actor:
    return make_actor(role, at=SYSTEM.at, **kw)


def registered(url: str, *kinds: str) -> str:
    """Register an endpoint for the log entry *kinds*, and return its signing secret."""
    admin = actor_with()
    insert_actors(admin)
    return db.run(webhooks.register_endpoint, admin, url=url, kinds=kinds, secret_key=KEY, loopback=True)


def write(session, actor: Actor, *, kind: str = "letters:letter:issued") -> None:
    """Append one log entry of *kind*."""
    log.append(session, actor, kind, "abc", {"reference": "FCA-2026-0001", "名": "髙橋"})
