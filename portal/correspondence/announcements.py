"""Find the shared responses and overdue demands that have not been announced yet, and announce them."""

from dataclasses import replace
from typing import Final
from zoneinfo import ZoneInfo

from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.models import Stage
from portal.config.settings import Settings
from portal.core.actor import Actor
from portal.core.digest import hash_token
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence import emails, service
from portal.correspondence.demand_status import DemandStatus, Mention
from portal.correspondence.models import Response
from portal.correspondence.signatories import list_signatory_members
from portal.letters import service as letters
from portal.letters.dto import IssueView
from portal.letters.register.queries import list_issued_campaign_ids
from portal.members.setup.settings import get_time_zone

_MAX_DAYS_OVERDUE: Final = 7
"""Older deadlines are not announced, so that an upgrade sends nothing about past cases."""
_LOG_KIND: Final = "correspondence:notification:queued"


def announce_response(session: Session, actor: Actor, *, campaign_id: str, response_id: str | None) -> None:
    """Email the signatories about a response, unless staff have since voided it or stopped sharing it.

    A job that release 3.0 queued for a change of member access has no *response_id*, and sends nothing.
    """
    campaigns.lock_campaign(session, campaign_id)
    row = session.get(Response, response_id) if response_id else None
    if row is None or row.void_reason or not row.is_shared_with_members:
        return
    issue = letters.get_issue(session, actor, row.issue_id)
    for member_id in list_members_to_notify(session, actor, issue, row.id):
        if emails.notify_response(session, actor, issue, member_id):
            _mark_notified(session, actor, f"response:{row.id}:{member_id}")


def list_members_to_notify(session: Session, actor: Actor, issue: IssueView, response_id: str) -> list[str]:
    """Return the signatories that can read the shared responses to *issue*, and were not told of this one."""
    return [
        member_id
        for member_id in list_signatory_members(session, issue.campaign_id)
        # Read as the company, so that the email follows the same rules as its page.
        if service.may_read_entries(
            session, replace(actor, member_id=member_id, roles=frozenset({Role.signatory})), issue.id
        )
        and not _was_notified(session, f"response:{response_id}:{member_id}")
    ]


def list_overdue_cases(session: Session, actor: Actor, settings: Settings) -> list[str]:
    """Return the ids of the campaigns for which `announce_overdue` has work."""
    return [key for key in list_issued_campaign_ids(session) if _list_overdue(session, actor, key, settings)]


def announce_overdue(session: Session, actor: Actor, *, campaign_id: str, settings: Settings) -> None:
    """Send staff one email about a case's newly overdue demands. Each missed deadline is reported once."""
    campaigns.lock_campaign(session, campaign_id)
    demands = []
    for status in _list_overdue(session, actor, campaign_id, settings):
        _mark_notified(session, actor, _name_overdue_event(status, status.mentions[0]))
        demands.append(
            {
                "reference": status.last_mention.issue.reference,
                "number": status.last_mention.demand.number,
                "deadline": str(status.current_deadline),
            }
        )
    if demands:
        emails.notify_case_staff(
            session, actor, "correspondence/overdue", campaign_id, event_key=new_id(), demands=demands
        )


def _list_overdue(session: Session, actor: Actor, campaign_id: str, settings: Settings) -> list[DemandStatus]:
    if campaigns.load_campaign(session, campaign_id).stage == Stage.settlement:
        return []
    today = actor.at.astimezone(ZoneInfo(get_time_zone(session, settings))).date()
    return [
        status
        for status in service.get_correspondence(session, actor, campaign_id=campaign_id, today=today).demands
        if status.overdue
        and (status.days_left or 0) >= -_MAX_DAYS_OVERDUE
        # Staff may link two letters' demands after either was announced.
        and not any(_was_notified(session, _name_overdue_event(status, one)) for one in status.mentions)
    ]


def _name_overdue_event(status: DemandStatus, mention: Mention) -> str:
    return f"overdue:{mention.key}:{status.current_deadline}"


def _was_notified(session: Session, event: str) -> bool:
    """Return True if an earlier transaction called `_mark_notified`. Writers must lock the campaign."""
    return log.find_entry_position(session, _LOG_KIND, hash_token(event)) is not None


def _mark_notified(session: Session, actor: Actor, event: str) -> None:
    """Record a notification in the log, because the outbox deletes old messages together with their keys."""
    log.append(session, actor, _LOG_KIND, hash_token(event), {"event": event})
