"""Find out whether a letter's draft has been sent to the signers for comments."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.signoffs.requests.models import SignatureRequest


@dataclass(frozen=True)
class Circulation:
    """A request for comments. ``due`` is None if staff gave no date."""

    due: datetime | None = None


def find_circulation(session: Session, letter_id: str, *, since: datetime) -> Circulation | None:
    """Return the letter's latest request for comments from *since* on. The caller checks access."""
    query = sa.select(SignatureRequest.comments_due).where(
        SignatureRequest.letter_id == letter_id,
        SignatureRequest.round_id.is_(None),
        SignatureRequest.revoked_at.is_(None),
        ~SignatureRequest.for_works,
        SignatureRequest.sent_at >= since,
    )
    row = session.execute(query.order_by(SignatureRequest.sent_at.desc()).limit(1)).first()
    return None if row is None else Circulation(row.comments_due)
