"""Find offline withdrawals that await confirmation. A letter is not issued while there is one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.errors import Conflict
from portal.core.i18n.messages import msg
from portal.signoffs import tally
from portal.signoffs.models import OfflineAnswer, OfflineAnswerOutcome


@dataclass(frozen=True)
class PendingWithdrawal:
    """An unconfirmed offline withdrawal. ``id`` is that of the offline answer."""

    id: str
    member_id: str
    names: Mapping[str, str]


def list_pending_withdrawals(session: Session, round_id: str) -> tuple[PendingWithdrawal, ...]:
    """Return the unconfirmed withdrawals of approvals that are still current, oldest first."""
    is_decided = sa.exists().where(OfflineAnswerOutcome.heard_id == OfflineAnswer.id)
    query = sa.select(OfflineAnswer).where(OfflineAnswer.round_id == round_id, ~is_decided)
    pending = []
    for row in session.scalars(query.order_by(OfflineAnswer.id)).all():
        if approval_id := row.content.get("withdraws"):
            latest = tally.list_signoff_history(session, round_id, row.member_id)[-1]
            if latest.id == approval_id:
                pending.append(PendingWithdrawal(row.id, row.member_id, latest.act["member"]["names"]))
    return tuple(pending)


def require_no_pending_withdrawal(session: Session, round_id: str) -> None:
    """Raise `Conflict` while a withdrawal awaits confirmation. The caller must hold the round's lock."""
    if list_pending_withdrawals(session, round_id):
        raise Conflict(
            msg("Staff must confirm or send back the pending withdrawal before the letter can be issued.")
        )
