"""Find who proposed a company's name. A proposal no longer counts as the signer's confirmation."""

from __future__ import annotations

from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.members.models import Member


def find_proposer(session: Session, member_id: str, proposed_at: datetime) -> str | None:
    """Return the email address that proposed a name at that time, unless the contact has changed since."""
    return session.scalar(sa.select(Member.contact_email).filter_by(id=member_id, joined_at=proposed_at))
