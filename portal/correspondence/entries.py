"""Staff's additions and corrections to a case's chronology. Nothing is deleted."""

from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.correspondence import case_demands, chronology, service, validators
from portal.correspondence.dto import Attachment, ResponseView
from portal.correspondence.models import CaseNote, DemandLink, VoidedEntry


def add_note(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    at: datetime,
    text: str,
    file: Attachment | None = None,
) -> str:
    """Record an event that only staff can see, and return its ID. It may precede the first letter."""
    require_permission(actor, Permission.response_record)
    campaigns.get_campaign(session, actor, campaign_id)
    row = CaseNote(
        id=new_id(),
        campaign_id=campaign_id,
        at=validators.validate_past_time("at", at, actor.at),
        text=validators.validate_required_text("text", text),
        file_digest=file.digest if file else None,
        file_name=file.name if file else None,
    )
    session.add(row)
    log.append(
        session,
        actor,
        "correspondence:note:added",
        row.id,
        {"campaign": campaign_id, "file": row.file_digest},
    )
    return row.id


def select_any_note(campaign_id: str) -> sa.Exists:
    """Select whether the case has a note, which may record an email to the signatories."""
    return sa.exists().where(CaseNote.campaign_id == campaign_id)


def get_entry(session: Session, actor: Actor, *, campaign_id: str, entry_id: str) -> chronology.CaseEvent:
    """Return the first event of a delivery, response or note that the actor may see, or raise `NotFound`."""
    for event in chronology.get_chronology(session, actor, campaign_id=campaign_id, zone="UTC").events:
        if event.entry_id == entry_id:
            return event
    raise NotFound


def void_entry(session: Session, actor: Actor, *, campaign_id: str, entry_id: str, reason: str) -> None:
    """Stop a mistaken delivery, response or note from counting. Raise `Conflict` if it is already void."""
    require_permission(actor, Permission.response_record)
    campaigns.lock_campaign(session, campaign_id)
    if get_entry(session, actor, campaign_id=campaign_id, entry_id=entry_id).void_reason:
        raise Conflict(msg("This entry has been voided."))
    reason = validators.validate_required_text("reason", reason)
    session.add(VoidedEntry(entry_id=entry_id, reason=reason))
    log.append(
        session,
        actor,
        "correspondence:entry:voided",
        entry_id,
        {"campaign": campaign_id, "reason": digest_of(reason)},
    )


def record_response(
    session: Session, actor: Actor, /, *, replaces: str | None = None, **values: Any
) -> ResponseView:
    """Call `service.record_response`, and void the earlier version that it *replaces*, if any."""
    campaign_id = service.get_correspondence_issue(session, actor, issue_id=values["issue_id"]).campaign_id
    if replaces:
        reason = msg("Replaced by an edited version.").render(actor.language)
        void_entry(session, actor, campaign_id=campaign_id, entry_id=replaces, reason=reason)
    return service.record_response(session, actor, **values)


def link_demand(session: Session, actor: Actor, *, issue_id: str, number: int, repeats: str) -> None:
    """Record that a letter's demand repeats the one with the key *repeats*, or is new if that is empty.

    Raise `NotFound` for an unknown *number*, and `Conflict` unless `list_repeatable` offers the key.
    """
    require_permission(actor, Permission.response_record)
    campaign_id = service.get_correspondence_issue(session, actor, issue_id=issue_id).campaign_id
    campaigns.lock_campaign(session, campaign_id)
    if all(
        demand.number != number for demand in service.list_issue_demands(session, actor, issue_id=issue_id)
    ):
        raise NotFound
    view = service.get_correspondence(session, actor, campaign_id=campaign_id)
    if repeats and repeats not in case_demands.list_repeatable(view, issue_id, number):
        raise Conflict(msg("Select an earlier demand that this letter does not already repeat."))
    session.merge(DemandLink(issue_id=issue_id, number=number, repeats=repeats))
    log.append(
        session, actor, "correspondence:demand:linked", issue_id, {"number": number, "repeats": repeats}
    )
