"""Counts of a draft's holds and comments. The dashboard includes them in its own queries."""

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.antitrust.holds import select_pending_count
from portal.drafting.discussion.comments import count_answered_threads_in
from portal.drafting.discussion.policy import select_open_count

MAX_RECOMMENDED_DEMANDS = 6
"""The number of demands above which earlier releases warned."""


@db.cached_query
def count_pending_holds(session: Session, campaign_id: str) -> int:
    """Count a campaign's pending holds. No access check."""
    return session.scalar(select_pending_count(campaign_id)) or 0


def count_open_contributions(session: Session, act: Actor, *, letter_id: str) -> int:
    """Return the number of members' open threads plus open proposals. Requires moderation permission."""
    require_permission(act, Permission.comment_moderate)
    return session.scalar(select_open_count(letter_id)) or 0


def count_answered_threads(session: Session, act: Actor, *, letter_id: str) -> int:
    """Count the open threads of the actor's member whose last comment is a staff reply."""
    require_permission(act, Permission.comment_read)
    return count_answered_threads_in(session, act, service.get_letter(session, act, letter_id=letter_id))
