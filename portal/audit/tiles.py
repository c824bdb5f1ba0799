"""Read the contents of the log's tiles (https://c2sp.org/tlog-tiles).

Tiles of an unsigned tree MUST NOT be served, so both queries raise `NotFound` beyond the latest checkpoint.
"""

from __future__ import annotations

from collections.abc import Sequence

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.audit.models import LogEntry, LogNode
from portal.core.errors import NotFound


def load_hashes(session: Session, *, level: int, first: int, width: int) -> Sequence[bytes]:
    """Return *width* hashes at height 8 × *level*, starting at index *first*."""
    signed = log.get_latest_checkpoint(session)
    height = 8 * level
    if signed is None or height > 62 or first + width > signed.size >> height:
        raise NotFound
    query = (
        sa.select(LogNode.hash)
        .where(LogNode.level == height, LogNode.place >= first, LogNode.place < first + width)
        .order_by(LogNode.place)
    )
    return list(session.scalars(query))


def load_entries(session: Session, *, first: int, width: int) -> Sequence[bytes]:
    """Return *width* entries, starting at position *first*."""
    signed = log.get_latest_checkpoint(session)
    if signed is None or first + width > signed.size:
        raise NotFound
    query = (
        sa.select(LogEntry.entry)
        .where(LogEntry.position >= first, LogEntry.position < first + width)
        .order_by(LogEntry.position)
    )
    return list(session.scalars(query))
