"""Who has a letter's working copy open, so that two editors know of each other."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.drafting.models import Editor

OPEN_FOR: Final = timedelta(minutes=5)
"""How long after its last sign a page counts as open: without script it gives one only when it is loaded."""


@dataclass(frozen=True)
class Beside:
    """Somebody else who has the working copy open; ``seen_at`` (UTC) is the last sign of it."""

    name: str
    seen_at: datetime


def present(session: Session, act: Actor, *, letter_id: str) -> tuple[Beside, ...]:
    """Note that the acting person has the working copy open; who else has, whoever came last first.

    Like a session's last-seen it is noted by a GET, is in no log, and is gone after some minutes.
    """
    require_permission(act, Permission.text_edit)
    session.execute(sa.delete(Editor).where(Editor.seen_at < act.at - OPEN_FOR))
    mine = db.insert(session, Editor).values(
        letter_id=letter_id, person_id=act.person_id, name=act.person_name, seen_at=act.at
    )
    now = {"name": mine.excluded.name, "seen_at": mine.excluded.seen_at}
    session.execute(mine.on_conflict_do_update(index_elements=["letter_id", "person_id"], set_=now))
    others = sa.select(Editor.name, Editor.seen_at).where(
        Editor.letter_id == letter_id, Editor.person_id != act.person_id
    )
    return tuple(Beside(*row) for row in session.execute(others.order_by(Editor.seen_at.desc())))
