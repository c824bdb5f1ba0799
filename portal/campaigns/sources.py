"""Record the cases from which a case or its letters started. The caller checks access.

A case inherits the questions about its sources' secrets, and nothing else. One that was started with Write to
someone else is also *linked* to its source, which only staff see.
"""

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.models import CampaignSource


def record_source(session: Session, campaign_id: str, source_id: str, *, is_linked: bool = False) -> None:
    """Record that the campaign, or one of its letters, started from the campaign *source_id*."""
    if source_id != campaign_id:
        row = session.merge(CampaignSource(campaign_id=campaign_id, source_id=source_id))
        row.is_linked = is_linked or bool(row.is_linked)


def find_linked_source(session: Session, campaign_id: str) -> str | None:
    """Return the id of the case from which this one was started with Write to someone else."""
    rows = db.list_related(session, CampaignSource.campaign_id, campaign_id)
    return next((row.source_id for row in rows if row.is_linked), None)


def list_linked_ids(session: Session, campaign_id: str) -> list[str]:
    """Return the ids of the cases that are linked to this one, however indirectly, oldest first."""
    query = sa.select(CampaignSource.campaign_id, CampaignSource.source_id).where(CampaignSource.is_linked)
    links, found = [set(pair) for pair in session.execute(query)], [campaign_id]
    for case_id in found:
        found.extend({other for pair in links if case_id in pair for other in pair}.difference(found))
    return sorted(found[1:])
