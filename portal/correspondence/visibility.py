"""Who is told what follows a letter, and how much of it."""

from __future__ import annotations

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Act, require
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.correspondence.models import MembersSight, Sight


def require_part(session: Session, act: Act, campaign_id: str) -> None:
    """Staff, and members that take part; who did not join, or left, is not told what follows."""
    campaigns.get(session, act, campaign_id)
    if act.member_id is not None:
        part = campaigns.participation(session, campaign_id, act.member_id)
        if part.state != "joined":
            raise NotFound


def members_sight(session: Session, campaign_id: str) -> Sight:
    """What the campaign lets its members see."""
    row = db.row(session, MembersSight, campaign_id)
    return row.sight if row else Sight.files


def set_sight(session: Session, act: Act, *, campaign_id: str, sight: Sight) -> None:
    """Say what members see from now on, also of what came before. Raises `NotFound`."""
    require(act, Permission.campaign_edit)
    campaigns.hold(session, campaign_id)
    session.merge(MembersSight(campaign_id=campaign_id, sight=sight))
    log.append(session, act, "correspondence:sight:set", campaign_id, {"sight": sight.value})
