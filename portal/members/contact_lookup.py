"""Find members by their contact's email address. The caller checks access."""

from __future__ import annotations

import sqlalchemy as sa

from portal import db
from portal.members.models import Member


@db.prepared_query
def query_contacts(email: str) -> sa.Executable:
    """Select the id, contact address and contact name of the current members with this lower-case address."""
    query = sa.select(Member.id, Member.contact_email, Member.contact_name)
    return query.where(sa.func.lower(Member.contact_email) == email, Member.left_at.is_(None))
