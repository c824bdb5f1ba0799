"""Who is told what follows a letter, and how much of it."""

from __future__ import annotations

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.correspondence.models import MemberAccess, MembersSight


def require_part(session: Session, act: Actor, campaign_id: str) -> None:
    """Staff, and members that take part; who did not join, or left, is not told what follows."""
    campaigns.get(session, act, campaign_id)
    if act.member_id is not None:
        part = campaigns.participation(session, campaign_id, act.member_id)
        if part.state != "joined":
            raise NotFound


def members_sight(session: Session, campaign_id: str) -> MemberAccess:
    """What the campaign lets its members see."""
    row = db.row(session, MembersSight, campaign_id)
    return row.sight if row else MemberAccess.files


def set_sight(session: Session, act: Actor, *, campaign_id: str, sight: MemberAccess) -> None:
    """Say what members see from now on, also of what came before. Raises `NotFound`."""
    require_permission(act, Permission.campaign_edit)
    campaigns.lock_campaign(session, campaign_id)
    session.merge(MembersSight(campaign_id=campaign_id, sight=sight))
    log.append(session, act, "correspondence:sight:set", campaign_id, {"sight": sight.value})
