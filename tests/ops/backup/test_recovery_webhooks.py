"""A recovery reuses log positions, but no webhook ID."""

from datetime import UTC, datetime

import pytest
import sqlalchemy as sa

from portal import db
from portal.api.models import WebhookEndpoint
from portal.api.webhooks import delivery
from portal.api.webhooks import service as webhooks
from portal.audit import log
from portal.core.actor import system_actor
from portal.jobs.models import Job
from tests.support.ops.recovery import back_up, recover

KEY = "k" * 32
pytestmark = pytest.mark.integration


@pytest.fixture
def send_event(installation, make_scenario, monkeypatch):
    """Return a function that logs an event, delivers every queued one, and returns their IDs by position."""
    staff, sent = make_scenario(1, officers=1, at=datetime.now(UTC)).staff, []
    for number in range(1, 10):  # The scenario stores only its exhibits' digests.
        installation.files.put(str(number).encode())
    url = "http://127.0.0.1:9/"
    db.run(webhooks.register_endpoint, staff, url=url, kinds=("letters:",), secret_key=KEY, loopback=True)

    def send(_url, headers, _body, **_options):
        sent.append(headers["webhook-id"])
        return 204, "", None

    def send_event(count=1):
        actor = system_actor(datetime.now(UTC))
        for _ in range(count):
            db.run(log.append, actor, "letters:letter:issued", "abc", {})
        db.run(delivery.enqueue_webhooks, actor)
        query = sa.select(Job.payload).filter_by(kind=delivery.WEBHOOK_JOB)
        payloads = db.fetch(lambda session: session.scalars(query).all())
        sent.clear()
        for payload in payloads:
            delivery.make_webhook_handler(KEY, loopback=True)(actor, payload)
        return dict(zip((payload["position"] for payload in payloads), sent, strict=True))

    monkeypatch.setattr(delivery, "_send_webhook", send)
    return send_event


def test_only_events_in_the_backup_keep_their_ids(
    database,
    installation,
    create_migrated_installation,
    send_event,
    tmp_path,
):
    kept = send_event()
    backup = back_up(database, installation, tmp_path / "night.rensho")
    histories = [send_event(8)]
    for _ in range(2):
        recover(backup, create_migrated_installation("sqlite"))
        histories.append(send_event(2))
    assert histories[0].keys() > histories[1].keys() == histories[2].keys()
    assert all(history.items() >= kept.items() for history in histories)
    ids = [value for history in histories for position, value in history.items() if position not in kept]
    assert len(set(ids)) == len(ids) == 12

    # What 0.8 queued after a recovery of its own is retried under the ID that it had.
    first, second = sorted(histories[2].keys() - kept.keys())
    with db.transaction() as session:
        endpoint = session.scalars(sa.select(WebhookEndpoint)).one()
        endpoint.series_from, plain_id = second, f"msg_{endpoint.id}_{first}"
    assert send_event(0) == histories[2] | {first: plain_id}
