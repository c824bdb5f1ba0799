"""Read queued emails."""

import re

import sqlalchemy as sa

from portal import db
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message


def list_message_rows(*conditions) -> list[Message]:
    """Return the emails that meet the *conditions*, oldest first."""
    query = sa.select(Message).where(*conditions).order_by(Message.id)
    return db.fetch(lambda session: list(session.scalars(query)))


def get_values(row: Message) -> dict:
    """Return the values for the email's template, with its secret unless that has been wiped."""
    return row.context | (mailer.get_mailer().decrypt(row.secret) if row.secret else {})


def render(row: Message, language: str = "") -> tuple[str, str]:
    """Return the email's subject and text, by default in its own language."""
    return render_email(row.template, language or row.language, get_values(row), mailer.get_mailer())


def list_mail(template):
    """Return the (recipient, context) of each queued email with this template."""
    query = sa.select(Message.recipient, Message.context).where(Message.template == template)
    return db.fetch(lambda session: session.execute(query).all())


def read_mail(address):
    """Return the subject and text of each queued email to the address, oldest first."""
    rows = list_message_rows(Message.recipient == address, Message.state == "queued")
    return ["\n".join(render(row)) for row in rows]


def read_emails(template):
    """Return the English subject and text of each queued email of this kind, oldest first."""
    rows = sorted(list_message_rows(Message.template == template), key=lambda row: row.created_at)
    return ["\n".join(render(row, "en")) for row in rows]


def find_last(address, pattern):
    return re.findall(pattern, "\n".join(read_mail(address)))[-1]


def read_secret(template):
    """Return the secret of the newest queued email of this kind."""
    return mailer.get_mailer().decrypt(list_message_rows(Message.template == template)[-1].secret)
