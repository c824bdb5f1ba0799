"""Bounce processing: matching delivery reports to messages, and ignoring everything else in the mailbox."""

import base64
import io
import quopri
from datetime import timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import NotFound, PortalError
from portal.core.permissions import Role
from portal.notifications import bounces, dsn, outbox
from portal.notifications.delivery import deliver_due
from portal.notifications.models import MessageState
from portal.notifications.smtp.transport import SmtpMailer
from tests.support.actors import make_actor
from tests.support.factories import AT
from tests.support.notifications.queue import enqueue_mail, make_report, use_backend, with_date
from tests.support.queued_mail import list_message_rows


def send_message(key="k", to="aya@mizuki.example"):
    enqueue_mail(key, to=to)
    deliver_due(AT)
    return next(row for row in list_message_rows() if row.key == key)


def process(data):
    """Process a mailbox an hour after ``AT``, and return the counts as a dictionary."""
    return vars(bounces.process_bounces(system_actor(AT + timedelta(hours=1)), data))


@pytest.mark.variation
@pytest.mark.parametrize("header", ["<{id}@alliance.example>", "<none@elsewhere.example>", ""])
def test_bounce_is_matched_by_message_id_or_recipient(database, inbox, header):
    other = send_message("other", "b@mizuki.example")
    row = send_message()
    assert process(make_report(header.format(id=row.id))) == {
        "reports": 1,
        "marked": 1,
        "known": 0,
        "unknown": 0,
        "not_understood": 0,
    }
    states = {message.id: (message.state, message.last_error) for message in list_message_rows()}
    assert states[row.id] == (MessageState.bounced, "550 5.1.1 no such user")
    assert states[other.id][0] is MessageState.sent
    assert process(make_report(header.format(id=row.id)))["known"] == 1  # A repeated report changes nothing.
    assert db.read(outbox.list_messages, make_actor(Role.auditor), state="bounced")[1] == 1


def list_states():
    return [row.state.value for row in list_message_rows()]


def test_bounce_report_is_processed_once_even_if_mailbox_alters_it(database, inbox):
    data = make_report("<replaced@amazonses.example>")
    send_message("first")
    assert process(data)["marked"] == 1
    send_message("second")
    assert process(b"Status: RO\n" + data + b"\n\n")["known"] == 1
    assert list_states() == ["bounced", "sent"]
    assert process(make_report("<another@amazonses.example>"))["marked"] == 1


@pytest.mark.variation
def test_bounce_report_matches_only_earlier_message(database, inbox):
    send_message("first")
    enqueue_mail("second")
    deliver_due(AT + timedelta(minutes=10))
    assert process(with_date(make_report(), AT - timedelta(minutes=1)))["unknown"] == 1
    assert (
        process(with_date(make_report(), AT - timedelta(seconds=1)))["marked"] == 1
    )  # Dates are rounded down.
    assert list_states() == ["bounced", "sent"]


@pytest.mark.variation
@pytest.mark.parametrize("date", ["soon", "Fri, 31 Dec 9999 23:59:59 -2300", "20 Nov 2099 09:00 -0000"])
def test_bounce_report_with_unusable_date_is_treated_as_current(database, inbox, date):
    send_message()
    assert process(f"Date: {date}\n".encode() + make_report())["marked"] == 1


@pytest.mark.variation
@pytest.mark.parametrize("content_type", ["text/rfc822-headers", "message/rfc822", "message/global"])
def test_bounce_is_matched_by_custom_header_if_message_id_was_replaced(database, inbox, content_type):
    first = send_message("first")
    send_message("second")

    def build(message_id):
        data = make_report(f"<replaced@amazonses.example>\n{dsn.ID_HEADER}: {message_id}")
        return data.replace(b"text/rfc822-headers", content_type.encode())

    assert process(build("0" * 32))["unknown"] == 1
    assert process(build(first.id))["marked"] == 1
    assert list_states() == ["bounced", "sent"]


@pytest.mark.parametrize("newline", [b"\n", b"\r\n"])
@pytest.mark.parametrize(
    ("encoding", "encode"),
    [("8bit", bytes), ("base64", base64.encodebytes), ("quoted-printable", quopri.encodestring)],
)
def test_internationalized_bounce_report_is_parsed(encoding, encode, newline):
    reason = "550 宛先のメールボックスが見つかりません"
    status = (
        "Reporting-MTA: dns; relay.example\n\nFinal-Recipient: utf-8; 彩@水城.example\n"
        f"Action: failed\nStatus: 5.1.1\nDiagnostic-Code: smtp; {reason}\n"
    )
    headers = f"Subject: {'署名のお願い' * 9}\n{dsn.ID_HEADER}: {'a' * 32}\n"
    data = b"Content-Type: multipart/report; boundary=b\n\n"
    for kind, text in (("global-delivery-status", status), ("global-headers", headers)):
        data += f"--b\nContent-Type: message/{kind}\nContent-Transfer-Encoding: {encoding}\n\n".encode()
        data += encode(text.encode()) + b"\n"
    (bounce,) = dsn.parse_report((data + b"--b--\n").replace(b"\n", newline))
    assert (bounce.name, bounce.recipients, bounce.reason) == (
        "a" * 32,
        ("彩@水城.example",),
        f"5.1.1 {reason}",
    )


@pytest.mark.variation
def test_every_bounce_report_in_mbox_is_processed(database, inbox):
    first, second = send_message("a", "a@mizuki.example"), send_message("b", "b@mizuki.example")
    mailbox = b"".join(
        b"From MAILER-DAEMON Fri Nov 20 10:00:00 2026\n" + data + b"\n"
        for data in (
            make_report(f"<{first.id}@alliance.example>", "a@mizuki.example"),
            b"Subject: holiday\n\nI am away.\n",
            make_report(f"<{second.id}@alliance.example>", "b@mizuki.example"),
            make_report("<x@elsewhere.example>", "stranger@elsewhere.example"),
        )
    )
    assert process(mailbox) == {"reports": 3, "marked": 2, "known": 0, "unknown": 1, "not_understood": 0}


@pytest.mark.variation
@pytest.mark.parametrize("action", ["delayed", "delivered", "relayed", "expanded", ""])
def test_delivery_report_other_than_failure_is_ignored(database, inbox, action):
    row = send_message()
    assert process(make_report(f"<{row.id}@a.example>", action=action))["reports"] == 0
    assert list_message_rows()[0].state is MessageState.sent


@pytest.mark.variation
@pytest.mark.hostile("bounce")
@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"From ",
        b"From \n\n",
        b"\x00\xff" * 5_000,
        b"Content-Type: multipart/report\n\n",
        make_report().replace(b"b1", b""),
        make_report().replace(b"message/delivery-status", b"message/rfc822"),
        b"Content-Type: multipart/report; boundary=x\n\n" + b"--x\nContent-Type: text/plain\n\n" * 5_000,
        make_report(diagnostic="=?utf-8?B?////?= \udc80".encode("utf-8", "replace").decode()),
        make_report(name="<" + "9" * 5_000 + "@a>"),
        make_report(to="a" * 5_000 + "@b"),
        make_report(name="<' OR 1=1 --@a.example>", to="%@mizuki.example"),
    ],
    ids=range(12),
)
def test_malformed_bounce_does_not_mark_unrelated_message(database, inbox, data):
    send_message()
    report = data.replace(b"aya@mizuki.example", b"nobody@elsewhere.example")
    assert process(report)["marked"] == 0
    assert list_message_rows()[0].state is MessageState.sent


@pytest.mark.hostile("bounce")
def test_bounce_processing_enforces_size_limits_and_system_actor(database, inbox):
    nested = b"".join(b"Content-Type: multipart/report; boundary=%d\n\n--%d\n" % (n, n) for n in range(3_000))
    assert not dsn.parse_report(nested)
    blocks = b"".join(b"Final-Recipient: rfc822; u%d@a.example\nAction: failed\n\n" % n for n in range(300))
    many = make_report().replace(b"Original-Recipient", blocks + b"Original-Recipient", 1)
    assert sum(len(bounce.recipients) for bounce in dsn.parse_report(many)) == dsn.MAX_RECIPIENTS
    mailbox = b"From a\n\n" * 20_000
    assert sum(1 for _ in dsn.split_mailbox(mailbox)) <= dsn.MAX_MESSAGES
    with pytest.raises(PortalError):
        bounces.process_bounces(system_actor(AT), b"x" * (dsn.MAX_MAILBOX_BYTES + 1))
    with pytest.raises(NotFound):
        db.run(
            bounces.mark_bounced,
            make_actor(Role.administrator),
            returned=dsn.Bounce(name=None, recipients=(), reason=""),
        )


@pytest.mark.variation
@pytest.mark.hostile("bounce")
def test_link_token_quoted_in_bounce_is_redacted(database, inbox):
    token = "A-b_9" * 8 + "xyz"
    row = send_message()
    process(
        make_report(
            f"<{row.id}@a.example>", diagnostic=f"550 spam: http://localhost:8000/invitation/{token}. {token}"
        )
    )
    assert token not in list_message_rows()[0].last_error
    assert "550 spam" in list_message_rows()[0].last_error


@pytest.mark.variation
def test_rejected_recipient_fails_immediately_with_link_redacted(database, inbox, smtp):
    smtp.refuse = "550 5.1.1 no such user, see http://localhost:8000/invitation/abc123"
    use_backend(SmtpMailer(smtp.url))
    enqueue_mail()
    deliver_due(AT)
    (row,) = list_message_rows()
    assert (row.state, row.secret, row.attempts) == (MessageState.failed, None, 1)
    assert row.last_error.startswith("550 5.1.1 no such user")
    assert "abc123" not in row.last_error


@pytest.mark.variation
def test_bounces_command_marks_message_as_bounced(database, tmp_path, monkeypatch):
    from tests.support.app import create_test_app

    app = create_test_app(tmp_path / "data")
    row = send_message()
    db.set_database(database)
    monkeypatch.setattr("portal.cli.mail.require_database", lambda: None)  # The tables come from the models.
    result = app.test_cli_runner().invoke(
        args=["portal", "bounces", "-"], input=io.BytesIO(make_report(f"<{row.id}@a.example>"))
    )
    assert result.exit_code == 0, result.output
    assert "newly recorded: 1," in result.output
    assert list_message_rows()[0].state is MessageState.bounced


PLAIN = b"""From: mailer-daemon@relay.example
X-Failed-Recipients: aya@mizuki.example

Not delivered: 550 5.1.1 no such user

"""


@pytest.mark.variation
@pytest.mark.parametrize(
    "data",
    [
        PLAIN + b"X-Rensho-Message-Id: OURS\n",
        PLAIN.replace(b"X-Failed-Recipients", b"X-Other") + b"X-Rensho-Message-Id: OURS\n",
        PLAIN + b"> Message-ID:\n <OURS@a.example>\n",
        make_report("<OURS@a.example>").replace(b"multipart/report", b"multipart/mixed"),
        make_report("<OURS@a.example>").replace(b"Action:", b"Action :"),
        make_report("<OURS@a.example>", diagnostic="550 5.1.1 no such\0 user"),
    ],
    ids=["plain", "reply code", "quoted", "mixed", "spaced", "nul"],
)
def test_non_standard_report_marks_the_message_that_it_returns(database, inbox, data):
    first = send_message("first")
    send_message("second")
    process(data.replace(b"OURS", first.id.encode()))
    assert list_states() == ["bounced", "sent"]
    assert list_message_rows()[0].last_error == "550 5.1.1 no such user"


def test_only_mail_from_a_server_counts_as_not_understood():
    assert process(b"From: postmaster@relay.example\n\nUnzustellbar.\n")["not_understood"] == 1
    text = b"\n\nDelivery has failed\n[aya@mizuki.example]\n"
    assert dsn.parse_report(b"From: postmaster@relay.example" + text)
    assert dsn.parse_report(b"From: ken@mizuki.example" + text) == ()
    assert dsn.parse_report(make_report(action="delayed")) == ()
    assert dsn.parse_report(b"From: <>" + text + b"Action: delayed\n") == ()
    assert not dsn.parse_report(b"From: <>\n\nQueued.\nSubject: 550 jobs\nMessage-ID: <a@b.example>\n")


def test_strict_matching_ignores_bounces_of_other_mail_to_the_same_recipient(database, inbox):
    send_message()
    later = system_actor(AT + timedelta(days=8))
    others = [with_date(make_report(), AT), PLAIN, with_date(PLAIN, later.at)]
    assert bounces.process_messages(later, others, strict=True).unknown == 3
    assert bounces.process_messages(later, [with_date(PLAIN, AT)], strict=True).marked == 1


def test_newest_messages_of_an_overfull_mailbox_are_read():
    mailbox = b"From a\nold\n\n" * dsn.MAX_MESSAGES + b"From a\nnew"
    assert list(dsn.split_mailbox(mailbox))[-1] == b"new"


def test_bounces_behind_a_group_address_are_noted_once_and_leave_the_message_sent(database, inbox):
    name = f"<{send_message(to='legal@elm.example').id}@alliance.example>"
    reports = [make_report(name, f"{user}@elm.example") for user in ("kim", "lee", "kim")]
    assert [process(report)["marked"] for report in reports] == [1, 1, 0]
    assert list_states() == ["sent"]
    assert list_message_rows()[0].last_error.splitlines() == [
        f"{user}@elm.example (550 5.1.1 no such user)" for user in ("kim", "lee")
    ]
    process(make_report(name, "Legal@internal.elm.example"))
    assert list_states() == ["bounced"]
