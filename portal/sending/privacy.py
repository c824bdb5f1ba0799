"""Erase a person from the signer lists of unsent letters."""

from __future__ import annotations

from collections.abc import Collection

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.identity.people.email_addresses import address_key
from portal.sending.models import PlannedSigner


def erase_planned_signer(session: Session, emails: Collection[str]) -> None:
    """Blank the name and address in each list that has one of *emails*, so that staff must enter another.

    The caller must check permissions.
    """
    keys = set(map(address_key, emails))
    for row in session.scalars(sa.select(PlannedSigner)):
        if address_key(row.email) in keys:
            row.name = row.email = ""
    session.flush()
