"""Read queued emails."""

import sqlalchemy as sa

from portal import db


def list_mail(template):
    """Return the (recipient, context) of each queued email with this template."""
    table = db.Base.metadata.tables["message"]
    query = sa.select(table.c.recipient, table.c.context).where(table.c.template == template)
    with db.get_database().readers() as session:
        return session.execute(query).all()
