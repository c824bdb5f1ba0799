"""Summarize an issued letter for the signing page of a company that was asked to sign it."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.permissions import Permission
from portal.letters import service, supplements
from portal.letters.models import IN_FORCE_STATES
from portal.letters.register import queries
from portal.signoffs.dto import RoundView


@dataclass(frozen=True)
class SignerSummary:
    """The stage of an issued letter. Times are UTC.

    A supplement ends with its letter, so ``ended_at``, ``end_reason`` and ``successor`` may be the letter's.
    ``edition`` is the fullest one that the company may read, or None if the reader has not been identified.
    """

    issue_id: str
    reference: str
    issued_at: datetime
    published_at: datetime | None
    ended_at: datetime | None
    end_reason: str | None
    successor: str | None
    edition: str | None = None
    can_remove_name: bool = False


def find_signer_summary(
    session: Session, act: Actor, *, round_: RoundView, for_member: bool
) -> SignerSummary | None:
    """Return the summary of the letter that was issued from this round, or None until it is sealed.

    With *for_member*, the actor must be on the roll. Without it, the summary holds only what the public
    register shows and does not depend on the actor.
    """
    row = queries.find_live_issue(session, round_.letter_id)
    if row is None or row.round_id != round_.id or row.sealed_at is None:
        return None
    original = service.build_issue_view(session, row).supplements if row.state in IN_FORCE_STATES else None
    ending = queries.get_issue_by_reference(session, original) if original else row
    reason = ending.end_reason if for_member or ending.published_at else None
    summary = SignerSummary(
        row.id, row.reference, row.reserved_at, row.published_at, ending.ended_at, reason, ending.successor
    )
    if not for_member:
        return summary
    return replace(
        summary,
        edition="addressee" if service.may_read_edition(session, act, row.id, "addressee") else "public",
        can_remove_name=act.may(Permission.name_withdraw)
        and supplements.is_named_publicly(session, act, issue_id=row.id),
    )
