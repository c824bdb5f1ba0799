"""Votes in figures, for whoever keeps the server: no name and no text is read."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.signoffs.models import Round, RoundState


def last_deadline(session: Session, _act: Actor) -> datetime | None:
    """When the last of the votes that are open ends (UTC); None where none is open."""
    return session.scalar(sa.select(sa.func.max(Round.deadline)).where(Round.state == RoundState.open))


def by_state(session: Session, _act: Actor) -> Mapping[str, int]:
    """How many votes are in each state; 0 is told too."""
    found = session.execute(sa.select(Round.state, sa.func.count()).group_by(Round.state))
    counts = {state.value: count for state, count in found}
    return {state.value: counts.get(state.value, 0) for state in RoundState}
