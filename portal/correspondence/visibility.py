"""Access control for a campaign's correspondence: who may see it, and in how much detail."""

from collections.abc import Sequence

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.declines import has_declined
from portal.campaigns.participation import has_joined
from portal.core.actor import Actor, get_code_request_id, require_permission
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.correspondence.models import Delivery, DeliveryState, MemberAccess, MemberAccessSetting
from portal.correspondence.signatories import list_signatory_members, map_signatures
from portal.letters.dto import IssueView
from portal.members.member_merge import list_represented_ids
from portal.members.seats.service import list_person_seats


def require_participant(session: Session, actor: Actor, campaign_id: str) -> None:
    """Raise `NotFound` unless the actor is staff or a member that currently takes part in the campaign.

    A personal link must also be the signer's, of a member on an issued letter. It may have withdrawn since.
    """
    campaigns.get_campaign(session, actor, campaign_id)
    if actor.member_id is not None and not has_joined(session, campaign_id, actor.member_id):
        raise NotFound
    if _has_only_link(session, actor) and not has_signer_link(session, actor):
        raise NotFound


def has_signer_link(session: Session, actor: Actor) -> bool:
    """Return True if the actor uses the signer's link of a member on one of the case's issued letters."""
    grant = actor.grant
    return bool(
        grant and not grant.for_works and actor.member_id in map_signatures(session, grant.campaign_id)
    )


def _has_only_link(session: Session, actor: Actor) -> bool:
    """Return False for a signed-in user of the member, who does not lose access by opening a link."""
    if actor.grant is None:
        return False
    return get_code_request_id(actor.factors) is not None or all(
        seat.member_id != actor.member_id for seat in list_person_seats(session, actor.person_id or "")
    )


def may_pursue_case(session: Session, actor: Actor, campaign_id: str) -> bool:
    """Return True unless the actor uses a link other than that of a signatory member's signer."""
    return actor.grant is None or (
        not actor.grant.for_works and bool(list_signatory_members(session, campaign_id, [actor.member_id]))
    )


def is_delivered(session: Session, issue_id: str) -> bool:
    """Return True if the letter was sent to a recipient, other than as a copy, and that has not failed."""
    return bool(_query_deliveries(session, issue_id))


@db.batched_query("issue_id")
def _query_deliveries() -> sa.Select[str]:
    was_sent = Delivery.state.in_(
        [DeliveryState.dispatched, DeliveryState.confirmed]
    ) & Delivery.void_reason.is_(None)
    return sa.select(Delivery.issue_id).where(Delivery.is_copy.is_not(True), was_sent).limit(1)


def get_member_access(session: Session, campaign_id: str) -> MemberAccess:
    """Return how much of the correspondence the campaign's members may see."""
    row = db.first_or_none(db.list_related(session, MemberAccessSetting.campaign_id, campaign_id))
    return row.sight if row else MemberAccess.summaries


def get_reader_access(session: Session, actor: Actor, campaign_id: str) -> MemberAccess | None:
    """Return how much the actor may see, or None for a company that declined or a non-signatory's link."""
    if actor.member_id is None:
        return MemberAccess.summaries
    if _has_only_link(session, actor) and not may_pursue_case(session, actor, campaign_id):
        return None
    if has_declined(session, campaign_id, list_represented_ids(session, actor)):
        return None
    return get_member_access(session, campaign_id)


def limit_to_signed_recipients(
    session: Session, actor: Actor, issues: Sequence[IssueView]
) -> Sequence[IssueView]:
    """Return those of a case's *issues* whose deliveries, responses and demands concern the actor.

    If the case has several recipients, a company follows only those to which it signed a letter or
    supplement. The recipient of an unissued letter counts, because companies join the case to sign it.
    """
    sealed = [issue for issue in issues if issue.editions]
    if actor.member_id is None or not any(issue.recipient_group for issue in sealed):
        return issues
    signed_ids = map_signatures(session, sealed[0].campaign_id).get(actor.member_id, ())
    groups = {issue.recipient_group for issue in sealed if issue.id in signed_ids}
    return [issue for issue in sealed if issue.recipient_group in groups]


def set_member_access(
    session: Session, actor: Actor, *, campaign_id: str, member_access: MemberAccess
) -> None:
    """Set what members may see, including of earlier correspondence. May raise `NotFound`."""
    require_permission(actor, Permission.campaign_edit)
    campaigns.lock_campaign(session, campaign_id)
    session.merge(MemberAccessSetting(campaign_id=campaign_id, sight=member_access))
    log.append(session, actor, "correspondence:sight:set", campaign_id, {"sight": member_access.value})
