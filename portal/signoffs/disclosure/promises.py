"""Read what a signer was told about the passages that mention it. The caller checks access.

Up to layout 7, a signer was promised that the letter would not be issued with a name or title that it
withholds. Now it is shown the passage and told that it will stay, and its evidence lists those ``passages``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.digest import digest_of
from portal.members.member_merge import map_merged_ids
from portal.signoffs.dto import SignoffView
from portal.signoffs.models import APPROVALS, Round, Signoff
from portal.signoffs.requests.models import select_case_letters


def uses_frozen_search(letter: Mapping[str, Any]) -> bool:
    """Return True if a frame or record has a layout whose omissions the frozen `Matcher` decides."""
    return bool(letter.get("layout", 0) < 8)


def was_shown(signoff: SignoffView | None, passage: str) -> bool:
    """Return True if the signer was told that *passage* will stay in the letter."""
    return signoff is not None and digest_of(passage) in signoff.act.get("passages", ())


def list_promised_ids(session: Session, campaign_id: str) -> set[str]:
    """Return the companies whose last signature in the case was given under the earlier promise."""
    rounds = sa.select(Round.id, Round.frame).where(Round.letter_id.in_(select_case_letters(campaign_id)))
    is_old = {row.id: uses_frozen_search(row.frame) for row in session.execute(rounds)}
    if not any(is_old.values()):
        return set()
    approvals = (
        sa.select(Signoff.member_id, Signoff.round_id, Signoff.act)
        .where(Signoff.round_id.in_(is_old), Signoff.decision.in_(APPROVALS))
        .order_by(Signoff.at, Signoff.sequence)
    )
    merged = map_merged_ids(session)
    last = {merged.get(row.member_id, row.member_id): row for row in session.execute(approvals)}
    promised = {key for key, row in last.items() if is_old[row.round_id] and "passages" not in row.act}
    return promised | {key for key, into_id in merged.items() if into_id in promised}
