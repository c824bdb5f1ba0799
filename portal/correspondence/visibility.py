"""Access control for a campaign's correspondence: who may see it, and in how much detail."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.correspondence.models import Delivery, DeliveryState, MemberAccess, MemberAccessSetting
from portal.members import service as members
from portal.signoffs.rounds.case_queries import has_declined


def require_participant(session: Session, act: Actor, campaign_id: str) -> None:
    """Raise `NotFound` unless the actor is staff or a member that currently takes part in the campaign."""
    campaigns.get_campaign(session, act, campaign_id)
    if act.member_id is not None and not campaigns.has_joined(session, campaign_id, act.member_id):
        raise NotFound


def is_delivered(session: Session, issue_id: str) -> bool:
    """Return True if the letter was sent to a recipient, other than as a copy, and that has not failed."""
    was_sent = Delivery.state.in_([DeliveryState.dispatched, DeliveryState.confirmed])
    exists = sa.exists().where(Delivery.issue_id == issue_id, Delivery.is_copy.is_not(True), was_sent)
    return bool(session.scalar(sa.select(exists)))


def get_member_access(session: Session, campaign_id: str) -> MemberAccess:
    """Return how much of the correspondence the campaign's members may see."""
    row = db.get_row(session, MemberAccessSetting, campaign_id)
    return row.sight if row else MemberAccess.summaries


def get_reader_access(session: Session, act: Actor, campaign_id: str) -> MemberAccess | None:
    """Return how much the actor may see, or None for a company whose last answer in the case declined."""
    if act.member_id is None:
        return MemberAccess.files
    if has_declined(session, campaign_id, members.list_represented_ids(session, act)):
        return None
    return get_member_access(session, campaign_id)


def set_member_access(session: Session, act: Actor, *, campaign_id: str, sight: MemberAccess) -> None:
    """Set what members may see, including of earlier correspondence. May raise `NotFound`."""
    require_permission(act, Permission.campaign_edit)
    campaigns.lock_campaign(session, campaign_id)
    session.merge(MemberAccessSetting(campaign_id=campaign_id, sight=sight))
    log.append(session, act, "correspondence:sight:set", campaign_id, {"sight": sight.value})
