"""Erase a person's name and address from signature requests."""

from __future__ import annotations

from collections.abc import Collection

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.identity.people.email_addresses import address_key
from portal.signoffs.requests.models import SignatureRequest


def erase_signer(session: Session, act: Actor, *, emails: Collection[str], name: str, instead: str) -> None:
    """Revoke the requests to these addresses, and replace name and address with *name* and *instead*.

    A sign-off keeps its own copy as evidence. The caller must check permissions.
    """
    query = sa.select(SignatureRequest).where(SignatureRequest.email_key.in_(map(address_key, emails)))
    for row in session.scalars(query.with_for_update()):
        row.name, row.email, row.email_key = name, instead, instead
        row.title = row.message = ""
        row.revoked_at, row.code_hash = row.revoked_at or act.at, None
    session.flush()
