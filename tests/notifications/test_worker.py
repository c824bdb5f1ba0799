"""A delivery tick is time-limited, so email never delays the worker's other tasks for long."""

from datetime import timedelta
from types import SimpleNamespace

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.notifications import delivery
from portal.notifications.delivery import deliver_due
from portal.notifications.leases import has_due_message
from portal.notifications.mailer import TemporaryMailError
from portal.notifications.models import MessageState
from portal.notifications.smtp.transport import SmtpMailer
from tests.support.factories import AT
from tests.support.notifications.queue import Backend, enqueue_mail, use_backend
from tests.support.queued_mail import list_message_rows

pytestmark = pytest.mark.both_databases


def enqueue_many(count: int) -> None:
    for number in range(count):
        enqueue_mail(str(number))


@pytest.mark.variation
def test_deferred_email_does_not_end_delivery_tick(database, inbox):
    use_backend(Backend(TemporaryMailError("450 try later")))
    enqueue_many(3)
    assert deliver_due(AT) == 2
    assert [row.state for row in list_message_rows()] == [
        MessageState.queued,
        MessageState.sent,
        MessageState.sent,
    ]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("seconds_each", "expected_sent"), [(3, 2), (0.1, delivery.MIN_BATCH_SIZE), (0.015, 27), (0, 30)]
)
def test_delivery_tick_size_depends_on_sending_time(
    database, inbox, monkeypatch, seconds_each, expected_sent
):
    backend = use_backend(Backend())
    monkeypatch.setattr(delivery, "time", SimpleNamespace(monotonic=lambda: seconds_each * len(backend.sent)))
    enqueue_many(30)
    assert deliver_due(AT) == expected_sent
    assert (
        sum(row.attempts for row in list_message_rows()) == expected_sent
    )  # No message is leased without being sent.
    assert db.read(has_due_message, system_actor(AT)) == (expected_sent < 30)


def test_sent_time_comes_from_clock_rather_than_tick_start(database, inbox):
    hours = iter(range(1, 100))
    enqueue_mail()
    deliver_due(AT, clock=lambda: AT + timedelta(hours=next(hours)))
    assert list_message_rows()[0].sent_at > AT + timedelta(hours=3)


@pytest.mark.parametrize(("reply", "stops"), [("450 try later", False), ("421 closing", True)])
def test_smtp_421_reply_ends_delivery_tick_but_450_does_not(database, inbox, smtp, reply, stops):
    smtp.refuse = reply
    use_backend(SmtpMailer(smtp.url))
    enqueue_many(2)
    assert deliver_due(AT) == 0
    assert [row.attempts for row in list_message_rows()] == ([0, 0] if stops else [1, 1])


def test_smtp_554_greeting_leaves_email_queued(database, inbox):
    import socket
    import threading

    with socket.create_server(("127.0.0.1", 0)) as server:

        def reject_connection() -> None:
            connection, _ = server.accept()
            with connection:
                connection.sendall(b"554 no service here\r\n")
                connection.recv(100)

        thread = threading.Thread(target=reject_connection, daemon=True)
        thread.start()
        use_backend(SmtpMailer(f"smtp://127.0.0.1:{server.getsockname()[1]}", timeout=5))
        enqueue_mail()
        assert deliver_due(AT) == 0
        thread.join(5)
    (row,) = list_message_rows()
    assert row.state is MessageState.queued
    assert row.secret is not None
