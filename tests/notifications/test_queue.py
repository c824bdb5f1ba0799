"""The queue pauses during an outage, limits its rate, and sends urgent messages first."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.config.mail import DEFAULT_SENDER
from portal.core.actor import system_actor
from portal.notifications import leases, mailer, outbox
from portal.notifications.delivery import deliver_due
from portal.notifications.diagnostics import check_mail_server
from portal.notifications.failures.warning import get_mail_warning
from portal.notifications.mailer import MailFailure, MailServerError, UnknownOutcomeError
from portal.notifications.queue_status import MAX_PAUSE, get_queue_status, resume_queue
from portal.ops.monitoring.health import _check_mail
from portal.signoffs.requests.codes import CODE_LIFETIME
from tests.support.factories import AT
from tests.support.notifications.queue import (
    Backend,
    GraphBackend,
    add_code,
    add_many,
    after,
    enqueue_mail,
    use_backend,
)
from tests.support.notifications.relay import HANG_UP
from tests.support.queued_mail import list_message_rows

pytestmark = pytest.mark.both_databases


def status():
    return db.read(get_queue_status, system_actor(AT))


@pytest.mark.variation
@pytest.mark.parametrize(
    ("verb", "reply"),
    [
        ("MAIL", "553 5.7.1 not your address"),
        ("RCPT", "530 5.7.0 sign in first"),
        ("RCPT", "554 5.7.1 <m0@mizuki.example>: Relay access denied"),
        ("DATA", "550 5.4.5 Daily user sending quota exceeded."),
        (".", "554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException"),
        (".", "550 5.7.1 Email quota exceeded."),
        ("RCPT", "550 5.7.0 Mail Sending denied."),
        ("DATA", "550 5.7.1 Invalid credentials for relay [192.0.2.1]."),
        (".", "454 Throttling failure: Daily message quota exceeded."),
    ],
)
def test_smtp_error_about_sender_pauses_queue(configure, relay, verb, reply):
    configure(relay.url)
    relay.replies[verb] = reply
    add_many(3)
    assert (deliver_due(AT), deliver_due(after(seconds=5)), relay.connections) == (0, 0, 1)
    assert (status().paused_since, status().reason[:16], status().queued) == (AT, reply[:16], 3)
    relay.replies.clear()
    assert deliver_due(after(minutes=1)) == 3
    assert (status().paused_since, [row.attempts for row in list_message_rows()]) == (None, [1, 1, 1])


@pytest.mark.variation
@pytest.mark.parametrize(
    "reply", ["550 5.1.1 no such user", "552 5.2.2 mailbox over quota", "450 4.2.0 later"]
)
def test_smtp_error_about_one_recipient_does_not_pause_queue(configure, relay, reply):
    configure(relay.url)
    relay.replies["RCPT TO:<m0@mizuki.example>"] = reply
    add_many(3)
    assert (deliver_due(AT), relay.connections, status().paused_since) == (2, 1, None)
    assert status().failed == reply.startswith("5")


def test_a_message_that_looks_like_an_outage_does_not_block_the_others(configure, relay):
    configure(relay.url)
    relay.replies["RCPT TO:<m0@mizuki.example>"] = "554 5.7.1 Relay access denied"
    add_many(3)
    assert [deliver_due(after(minutes=minutes)) for minutes in (0, 1, 2)] == [0, 2, 0]
    assert (status().paused_since, status().queued, list_message_rows()[0].attempts) == (None, 1, 2)


def test_unconfirmed_email_pauses_the_queue_and_gets_two_attempts(configure, relay):
    configure(relay.url)
    relay.replies["."] = HANG_UP
    add_many(1)
    assert (deliver_due(AT), status().paused_since, relay.commands.count("DATA ")) == (0, AT, 1)
    for hours in range(1, 4):
        deliver_due(after(hours=hours))
    assert (relay.commands.count("DATA "), status().failed) == (2, 1)


def test_an_outage_is_retried_for_five_days(database, inbox):
    use_backend(Backend(*[OSError("down")] * 9))
    add_many(3)
    for at in (AT, after(days=2), after(days=4, hours=23)):
        deliver_due(at)
        assert (status().paused_since, status().queued) == (AT, 3)
        assert at < status().retry_at <= at + MAX_PAUSE
    deliver_due(after(days=5))
    assert {(row.state.value, row.secret, row.last_error) for row in list_message_rows()} == {
        ("failed", None, "OSError: down")
    }


@pytest.mark.variation
def test_resuming_paused_queue_retries_immediately(database, inbox):
    use_backend(Backend(OSError("down")))
    add_many(2)
    deliver_due(AT)
    db.run(resume_queue, system_actor(AT))
    assert deliver_due(AT) == 2


def test_paused_queue_leases_only_one_probe_message_at_a_time(database, inbox):
    use_backend(Backend(OSError("down")))
    add_many(2)
    deliver_due(AT)
    actor = system_actor(after(minutes=1))
    assert db.run(leases.lease_first_group, actor)
    db.run(resume_queue, actor)
    assert not db.run(leases.lease_first_group, actor)
    assert (status().paused_since, status().reason) == (AT, "OSError: down")


@pytest.mark.variation
def test_one_time_code_email_is_sent_first_even_while_queue_is_paused(database, inbox):
    backend = use_backend(Backend(OSError("down")))
    add_many(2)
    deliver_due(AT)
    add_code()
    assert deliver_due(AT) == 2
    assert backend.sent[1][1]["To"] == "code@mizuki.example"


@pytest.mark.variation
def test_one_time_code_email_is_sent_before_bulk_email(database, inbox):
    backend = use_backend(Backend())
    add_many(2)
    add_code()
    deliver_due(AT)
    assert backend.sent[0][1]["To"] == "code@mizuki.example"


@pytest.mark.variation
def test_an_expired_code_is_not_sent(database, inbox):
    add_code()
    enqueue_mail()
    assert deliver_due(AT + CODE_LIFETIME) == 1
    assert (list_message_rows()[0].last_error, list_message_rows()[0].secret) == (outbox.EXPIRED, None)


@pytest.mark.variation
def test_sending_rate_limit_is_shared_across_workers(database, inbox):
    mailer.configure_mailer(replace(mailer.get_mailer(), rate=2))
    add_many(5)
    with ThreadPoolExecutor(3) as pool:
        sent = [sum(pool.map(deliver_due, [after(seconds=second)] * 3)) for second in (0, 1, 2, 59, 60)]
    assert sent == [1, 1, 0, 0, 1]


def test_daily_limit_postpones_ordinary_emails_and_keeps_room_for_codes(configure, relay):
    configure(relay.url, DAILY_LIMIT="4")
    add_many(5)
    assert deliver_due(AT) == 3
    assert db.read(get_mail_warning, system_actor(AT)).is_over_daily_limit
    add_code()
    assert (deliver_due(after(minutes=1)), deliver_due(after(hours=23))) == (1, 0)
    assert deliver_due(after(hours=25)) == 2
    assert len(relay.recipients) == len(set(relay.recipients)) == 6
    assert not db.read(get_mail_warning, system_actor(AT)).is_over_daily_limit


def test_placeholder_sender_pauses_queue_and_fails_mail_server_check(configure, relay):
    settings = configure(relay.url, FROM=DEFAULT_SENDER)
    add_many(1)
    assert (deliver_due(AT), relay.connections, status().queued) == (0, 0, 1)
    assert "RENSHO_MAIL_FROM" in status().reason
    assert "real sender" in str(check_mail_server(settings))


def throttle(**delta):
    return MailServerError("429", MailFailure.throttled, timedelta(**delta))


def test_short_throttle_holds_urgent_messages_and_warns_nobody(inbox, database):
    use_backend(GraphBackend(throttle(seconds=90)))
    add_many(1)
    assert deliver_due(AT) == 0
    add_code()
    assert deliver_due(after(seconds=89)) == 0
    assert status().paused_since is db.read(get_mail_warning, system_actor(AT)).paused_since is None
    assert _check_mail(None, system_actor(AT)) is None
    assert deliver_due(after(seconds=90)) == 2


def test_long_throttle_is_reported_and_lasts_at_most_an_hour(inbox, database):
    use_backend(GraphBackend(throttle(days=30)))
    add_many(1)
    deliver_due(AT)
    assert (status().paused_since, status().retry_at) == (AT, after(hours=1))
    assert db.read(get_mail_warning, system_actor(AT)).paused_since == AT


def test_other_email_with_unknown_outcome_is_retried(inbox, database):
    use_backend(GraphBackend(UnknownOutcomeError("timed out")))
    add_many(1)
    assert deliver_due(AT) == 0
    assert (status().paused_since, status().reason) == (AT, "timed out")
    assert (deliver_due(after(minutes=1)), status().paused_since) == (1, None)


def test_two_unknown_outcomes_fail_an_email_and_the_pause_continues(inbox, database):
    backend = use_backend(GraphBackend(*[UnknownOutcomeError("504")] * 9))
    add_many(2)
    context = list_message_rows()[0].context
    for minutes in range(3):
        deliver_due(after(minutes=minutes))
    assert (status().paused_since, status().reason, status().retry_at) == (AT, "504", after(minutes=4))
    assert (status().queued, status().failed) == (1, 1)
    for hours in range(1, 4):
        deliver_due(after(hours=hours))
    assert len(backend.sent) == 4
    assert [(row.attempts, row.secret, row.context) for row in list_message_rows()] == [
        (2, None, context)
    ] * 2
    assert db.read(get_mail_warning, system_actor(after(hours=3))).failed == 2


def test_email_that_is_never_confirmed_does_not_block_others(inbox, database):
    use_backend(GraphBackend(UnknownOutcomeError("504"), None, UnknownOutcomeError("504")))
    add_many(2)
    assert (deliver_due(AT), deliver_due(after(minutes=1))) == (0, 1)
    assert (status().paused_since, status().queued, status().failed) == (None, 0, 1)


def test_waiting_codes_go_first_and_share_their_transactions(inbox, database, monkeypatch):
    backend, transactions = use_backend(Backend()), []
    add_many(1)
    for number in range(25):
        add_code(f"code{number}")
    monkeypatch.setattr("portal.notifications.delivery.SOFT_TIME_LIMIT", 0)
    monkeypatch.setattr("portal.notifications.delivery.HARD_TIME_LIMIT", float("inf"))
    monkeypatch.setattr("portal.db.transactions._observer", lambda *_: transactions.append(len(backend.sent)))
    assert deliver_due(AT) == 26
    assert transactions == [0, 25, 26]
    assert backend.sent[-1][1]["To"] == "m0@mizuki.example"
    assert {(row.state.value, row.attempts) for row in list_message_rows()} == {("sent", 1)}


def test_outage_is_described_without_the_error_number(inbox, database):
    use_backend(Backend(None, MailServerError(str(ConnectionRefusedError(111, "Connection refused")))))
    add_code("first")
    add_code("second")
    deliver_due(AT)
    assert status().reason == "Connection refused"


@pytest.mark.variation
def test_outage_releases_the_codes_that_were_leased_but_not_attempted(inbox, database):
    use_backend(Backend(None, ConnectionRefusedError()))
    for number in range(4):
        add_code(f"code{number}")
    assert deliver_due(AT) == 1
    assert [row.attempts for row in list_message_rows()] == [1, 0, 0, 0]
    assert status().paused_since == AT
    assert deliver_due(after(seconds=1)) == 2
