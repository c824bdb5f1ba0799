"""Read queued emails."""

import re

import sqlalchemy as sa

from portal import db
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from tests.support.actors import anonymous_actor


def list_mail(template):
    """Return the (recipient, context) of each queued email with this template."""
    table = db.Base.metadata.tables["message"]
    query = sa.select(table.c.recipient, table.c.context).where(table.c.template == template)
    with db.get_database().readers() as session:
        return session.execute(query).all()


def read_mail(address):
    """Return the subject and text of each queued email to the address, oldest first."""
    query = sa.select(Message).where(Message.recipient == address, Message.state == "queued")
    mail, texts = mailer.get_mailer(), []
    for row in db.read(
        lambda session, _actor: session.scalars(query.order_by(Message.id)).all(), anonymous_actor()
    ):
        values = {**row.context, **(mail.decrypt(row.secret) if row.secret else {})}
        texts.append("\n".join(render_email(row.template, row.language, values, mail)))
    return texts


def find_last(address, pattern):
    return re.findall(pattern, "\n".join(read_mail(address)))[-1]


def read_secret(template):
    """Return the secret of the newest queued email of this kind."""
    query = sa.select(Message.secret).where(Message.template == template).order_by(Message.id.desc())
    return mailer.get_mailer().decrypt(
        db.read(lambda session, _actor: session.scalar(query), anonymous_actor())
    )


def read_emails(template):
    """Return the subject and text of each queued email of this kind, oldest first."""
    query = sa.select(Message.context, Message.secret).where(Message.template == template)
    rows = db.read(
        lambda session, _actor: session.execute(query.order_by(Message.created_at, Message.id)).all(),
        anonymous_actor(),
    )
    sender = mailer.get_mailer()
    contexts = ({**context, **(sender.decrypt(secret) if secret else {})} for context, secret in rows)
    return ["\n".join(render_email(template, "en", context, sender)[:2]) for context in contexts]
