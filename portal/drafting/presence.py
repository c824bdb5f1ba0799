"""Editor presence: show who else has a letter's working copy open."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.drafting.models import EditorPresence

PRESENCE_TIMEOUT: Final = timedelta(minutes=5)
"""How long a page counts as open after its last request. Without JavaScript, it does not poll."""


@dataclass(frozen=True)
class ActiveEditor:
    """Another user who has the working copy open. ``seen_at`` is in UTC."""

    name: str
    seen_at: datetime


def record_presence(session: Session, act: Actor, *, letter_id: str) -> tuple[ActiveEditor, ...]:
    """Record that the actor has the working copy open. Return the other editors, most recent first.

    Like session activity, presence is written by GET requests and is not logged. It expires after
    `PRESENCE_TIMEOUT`.
    """
    require_permission(act, Permission.text_edit)
    session.execute(sa.delete(EditorPresence).where(EditorPresence.seen_at < act.at - PRESENCE_TIMEOUT))
    insert = db.dialect_insert(session, EditorPresence).values(
        letter_id=letter_id, person_id=act.person_id, name=act.person_name, seen_at=act.at
    )
    updates = {"name": insert.excluded.name, "seen_at": insert.excluded.seen_at}
    session.execute(insert.on_conflict_do_update(index_elements=["letter_id", "person_id"], set_=updates))
    others = sa.select(EditorPresence.name, EditorPresence.seen_at).where(
        EditorPresence.letter_id == letter_id, EditorPresence.person_id != act.person_id
    )
    return tuple(
        ActiveEditor(*row) for row in session.execute(others.order_by(EditorPresence.seen_at.desc()))
    )
