"""Build delivery status notifications."""

from email.utils import format_datetime

REPORT = """From: MAILER-DAEMON@relay.example
To: portal@alliance.example
Subject: Undelivered Mail Returned to Sender
MIME-Version: 1.0
Content-Type: multipart/report; report-type=delivery-status; boundary="b1"

--b1
Content-Type: text/plain

I am sorry.
--b1
Content-Type: message/delivery-status

Reporting-MTA: dns; relay.example

Original-Recipient: rfc822;{to}
Final-Recipient: rfc822; {to}
Action: {action}
Status: 5.1.1
Diagnostic-Code: smtp; {diagnostic}

--b1
Content-Type: text/rfc822-headers

Message-ID: {name}
To: {to}
Subject: invitation

--b1--
"""


def make_report(
    name="<none@alliance.example>",
    to="aya@mizuki.example",
    action="failed",
    diagnostic="550 5.1.1 no such user",
):
    return REPORT.format(name=name, to=to, action=action, diagnostic=diagnostic).encode()


def with_date(data, at):
    return f"Date: {format_datetime(at)}\n".encode() + data
