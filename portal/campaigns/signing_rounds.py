"""Find out whether a round depends on a campaign's settings, and which of them it has frozen."""

from __future__ import annotations

from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.letter_options import load_letter_options
from portal.campaigns.models import Campaign
from portal.core import layouts
from portal.core.layouts import prints_lists_as_signed
from portal.db import Id, Instant, Json

# These tables belong to higher layers, whose models cannot be imported here. They are only read.
LETTERS: Final = sa.table(
    "letter",
    sa.column("id", Id),
    sa.column("campaign_id", Id),
    sa.column("number"),
    sa.column("supplements", Json),
)
ROUNDS: Final = sa.table(
    "round",
    sa.column("id", Id),
    sa.column("letter_id", Id),
    sa.column("number"),
    sa.column("state"),
    sa.column("frame", Json),
    sa.column("opened_at", Instant),
    sa.column("frozen_at", Instant),
)
_COUNTERSIGNINGS: Final = sa.table("countersigning", sa.column("round_id", Id), sa.column("state"))
_IS_SENT_BACK: Final = sa.exists().where(
    _COUNTERSIGNINGS.c.round_id == ROUNDS.c.id, _COUNTERSIGNINGS.c.state == "refused"
)


def has_live_round(session: Session, campaign_id: str) -> bool:
    """Return True if a letter is out for signature, or was approved and not sent back to drafting.

    An issued letter counts, because supplements reuse its frame. The caller locks the campaign.
    """
    is_live = sa.exists().where(
        LETTERS.c.campaign_id == campaign_id,
        ROUNDS.c.letter_id == LETTERS.c.id,
        ROUNDS.c.state.in_(("open", "carried")),
        ~_IS_SENT_BACK,
    )
    return bool(session.scalar(sa.select(is_live)))


def has_issued_letter(session: Session, campaign_id: str) -> bool:
    """Return True if a round of the campaign was frozen for issuing."""
    in_case = LETTERS.c.campaign_id == campaign_id, ROUNDS.c.letter_id == LETTERS.c.id
    return bool(session.scalar(sa.select(sa.exists().where(*in_case, ROUNDS.c.frozen_at.is_not(None)))))


def omits_disputed_works(session: Session, campaign_id: str) -> bool:
    """Return True if a letter awaits signatures or issue under the earlier rule, which omits open claims."""
    in_case = LETTERS.c.campaign_id == campaign_id, ROUNDS.c.letter_id == LETTERS.c.id
    is_pending = ROUNDS.c.state.in_(("open", "carried")), ROUNDS.c.frozen_at.is_(None), ~_IS_SENT_BACK
    frames = session.scalars(sa.select(ROUNDS.c.frame).where(*in_case, *is_pending)).all()
    return not all(map(prints_lists_as_signed, frames))


def prints_exhibits_as_shown(session: Session, campaign_id: str) -> bool:
    """Return False for a case first sent before layout 10, whose letters omit exhibits that have a secret."""
    used = (row.frame.get("layout", layouts.UNRECORDED) for row in _query_frames(session, campaign_id))
    return bool(min(used, default=layouts.CURRENT) >= 10)


def list_staying_exhibits(session: Session, campaign_id: str, frame: Any = None) -> list[Any]:
    """Return staff's exhibits that are printed whoever signs, from *frame* or from all the rounds."""
    frames = [frame] if frame else [row.frame for row in _query_frames(session, campaign_id)]
    # Only a member's evidence has a salt.
    exhibits = [exhibit for one in frames for exhibit in one.get("exhibits", ()) if "salt" not in exhibit]
    return exhibits if exhibits and prints_exhibits_as_shown(session, campaign_id) else []


def list_public_exhibits(session: Session, campaign_id: str) -> list[Any]:
    """Return the staying exhibits in the public editions of the case's numbered letters."""
    frames = (row.frame for row in _query_frames(session, campaign_id) if row.frozen_at)
    exhibits = (one for frame in frames for one in list_staying_exhibits(session, campaign_id, frame))
    return [exhibit for exhibit in exhibits if not exhibit.get("addressee_only")]


@db.prepared_query
def _query_frames(campaign_id: str) -> sa.Executable:
    return sa.select(ROUNDS.c.frame, ROUNDS.c.frozen_at).where(
        LETTERS.c.campaign_id == campaign_id, ROUNDS.c.letter_id == LETTERS.c.id
    )


def is_numbered(session: Session, letter_id: str) -> bool:
    """Return the ``numbered`` option of the letter's open or carried round, or else of its campaign.

    The caller must check access.
    """
    is_current = sa.and_(ROUNDS.c.letter_id == LETTERS.c.id, ROUNDS.c.state.in_(("open", "carried")))
    stored, frame = session.execute(
        sa.select(Campaign.letter_options, ROUNDS.c.frame)
        .join_from(Campaign, LETTERS, LETTERS.c.campaign_id == Campaign.id)
        .outerjoin(ROUNDS, is_current)
        .where(LETTERS.c.id == letter_id)
        .order_by(ROUNDS.c.number.desc())
        .limit(1)
    ).one()
    return load_letter_options(stored if frame is None else frame.get("presentation")).numbered
