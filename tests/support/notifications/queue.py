"""Queue emails, deliver them to a fake backend or a local server, and build their bounces."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from email.utils import format_datetime
from types import SimpleNamespace

import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.notifications import mailer, outbox
from portal.notifications.delivery import can_deliver, deliver_due
from portal.notifications.models import Message, MessageState
from portal.ops.settings import store
from tests.support.factories import AT
from tests.support.rows import execute

CONTEXT = {
    "name": "水城 彩",
    "member_names": {"en": "Mizuki Music Publishing Inc.", "ja": "水城音楽出版株式会社"},
    "association_names": {"en": "Fictional Content Alliance", "ja": "架空コンテンツ連合会"},
    "contact": "secretariat@alliance.example",
    "invited_by": "雲野 さくら",
    "expires_at": "2026-12-04T09:00:00+00:00",
}
MAIL = SimpleNamespace(base_url="https://portal.association.example", timezone="Asia/Tokyo")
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


def after(**delta):
    return AT + timedelta(**delta)


def add_many(count):
    """Enqueue *count* invitation emails, each to a different recipient."""
    for number in range(count):
        enqueue_mail(str(number), to=f"m{number}@mizuki.example")


def add_code(key="code"):
    """Enqueue an email with a one-time code."""
    context = {"reader": "Aya", "member": {"en": "Mizuki"}, "minutes": 10}
    enqueue_mail(key, f"{key}@mizuki.example", context, "signoffs/code", secret={"code": "123456"})


def enqueue_mail(
    key="k",
    to="aya@mizuki.example",
    context=CONTEXT,
    template="invitation",
    language="en",
    at=AT,
    secret=None,
):
    if template in outbox.SECRET_LINK_TEMPLATES:
        secret = secret or {"path": "/invitation/abc123"}
    content = {"language": language, "template": template, "context": context, "secret": secret}
    db.run(outbox.enqueue_message, system_actor(at), key=key, to=to, **content)


class Backend:
    """A mail backend that raises the given errors in order, then succeeds. ``sent`` records every attempt."""

    def __init__(self, *outcomes):
        self.outcomes, self.sent = list(outcomes), []

    def send(self, name, message):
        self.sent.append((name, message))
        outcome = self.outcomes.pop(0) if self.outcomes else None
        if outcome is not None:
            raise outcome


class GraphBackend(Backend):
    """A `Backend` that the queue treats as Microsoft Graph."""

    is_graph = True


def use_backend(backend):
    mailer.configure_mailer(replace(mailer.get_mailer(), backend=backend))
    return backend


def fail(*templates, error="550 5.4.5 Daily user sending limit exceeded", **values):
    """Fail the queued emails of these templates, and deliver the others."""
    queued = sa.update(Message).where(Message.state == MessageState.queued).values(secret=None)
    values = {"state": MessageState.failed, "last_error": error, "next_at": datetime.now(UTC), **values}
    execute(queued.where(Message.template.in_(templates)).values(**values))
    execute(queued.values(state=MessageState.sent))


def enter_server(app, port, **values):
    values |= {"RENSHO_MAIL": f"smtp://127.0.0.1:{port}", "RENSHO_MAIL_FROM": "letters@ha.example"}
    with db.transaction() as session:
        store.write_section(session, store.Section.mail, values, app.extensions["rensho-settings"].secrets)


def deliver_all(at):
    while can_deliver(system_actor(at)):
        deliver_due(at)


def make_report(
    name="<none@alliance.example>",
    to="aya@mizuki.example",
    action="failed",
    diagnostic="550 5.1.1 no such user",
):
    return REPORT.format(name=name, to=to, action=action, diagnostic=diagnostic).encode()


def with_date(data, at):
    return f"Date: {format_datetime(at)}\n".encode() + data
