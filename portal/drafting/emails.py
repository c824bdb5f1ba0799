"""Queue emails about drafts in the transactional outbox."""

from __future__ import annotations

from collections.abc import Mapping

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.members import service as members
from portal.notifications import outbox


def notify_revision_published(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    revision_id: str,
    number: int,
    subject: Mapping[str, str],
    note: str,
) -> None:
    """Invite the users of every member that takes part in the campaign to read a new revision."""
    participants = campaigns.list_participants(session, campaign_id)
    joined = [entry.member_id for entry in participants if entry.state == "joined"]
    context = {
        "campaign_id": campaign_id,
        "revision_id": revision_id,
        "revision": number,
        "subject": dict(subject),
        "note": note,
    }
    for seats in members.get_active_seats_by_member(session, joined).values():
        for seat in seats:
            outbox.enqueue_message(
                session,
                act,
                key=f"drafting/published:{revision_id}:{seat.id}",
                to=seat.email,
                language=seat.language,
                template="drafting/published",
                context={**context, "reader": seat.person_name, "member": dict(seat.member_names or {})},
            )
