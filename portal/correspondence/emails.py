"""Email companies and staff about a dispute. No email quotes a response, an inquiry or its answer."""

from collections.abc import Collection
from typing import Any, Final

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.member_emails import list_link_holders, notify_people
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.core.permissions import POLICY, Permission, Role
from portal.correspondence.signatories import map_signatures
from portal.jobs import queue
from portal.letters import service as letters
from portal.letters.dto import IssueView
from portal.members.registry.service import load_member
from portal.members.seats.service import list_active_seats
from portal.signoffs.emails import notify_company
from portal.signoffs.rounds.queries import build_round_view, list_roll_member_ids, list_round_rows

REPLIES_JOB: Final = "correspondence.announce_replies"


def announce_response(session: Session, actor: Actor, campaign_id: str, response_id: str) -> None:
    """Enqueue the job that announces a shared response to the signatories that may read it."""
    payload = {"campaign_id": campaign_id, "response_id": response_id}
    queue.enqueue_job(session, REPLIES_JOB, f"{REPLIES_JOB}:{new_id()}", payload, actor.at)


def notify_response(session: Session, actor: Actor, issue: IssueView, member_id: str) -> bool:
    """Tell a member that a letter was answered. Return False if there is nobody to email."""
    context = _describe_letter(issue)
    return notify_member(session, actor, "correspondence/response", issue.campaign_id, member_id, **context)


def notify_inquiry_raised(
    session: Session, actor: Actor, *, campaign_id: str, member_id: str, inquiry_id: str
) -> None:
    context = {"company": dict(load_member(session, member_id).names), "inquiry_id": inquiry_id}
    notify_case_staff(session, actor, "correspondence/inquiry", campaign_id, event_key=inquiry_id, **context)


def notify_inquiry_answered(
    session: Session, actor: Actor, *, campaign_id: str, member_id: str, inquiry_id: str
) -> None:
    notify_member(session, actor, "correspondence/answered", campaign_id, member_id, inquiry_id=inquiry_id)


def notify_mandate_changed(
    session: Session, actor: Actor, *, campaign_id: str, member_id: str, number: int, given: bool
) -> None:
    context = {"company": dict(load_member(session, member_id).names), "given": given}
    notify_case_staff(session, actor, "correspondence/mandate", campaign_id, event_key=str(number), **context)


def notify_mentions(
    session: Session, actor: Actor, campaign_id: str, names: dict[str, str], event_key: str
) -> None:
    context = {"company": names, "case_id": campaign_id}
    notify_case_staff(session, actor, "correspondence/mentions", campaign_id, event_key=event_key, **context)


def notify_mandate_requested(
    session: Session, actor: Actor, campaign_id: str, member_ids: Collection[str]
) -> None:
    """Ask each signatory member for a mandate, naming the first letter with a recipient that it signed."""
    issues = [one for one in letters.list_campaign_issues(session, campaign_id) if not one.is_statement]
    for member_id in member_ids:
        signed = [one for one in issues if one.id in map_signatures(session, campaign_id)[member_id]]
        notify_member(
            session,
            actor,
            "correspondence/mandate_request",
            campaign_id,
            member_id,
            roles=(Role.signatory,),
            page=f"/campaigns/{campaign_id}/mandate",
            **(_describe_letter(signed[0]) if signed else {}),
        )


def notify_member(
    session: Session,
    actor: Actor,
    template: str,
    campaign_id: str,
    member_id: str,
    *,
    roles: tuple[Role, ...] = (),
    **context: Any,
) -> bool:
    """Email a member's current signer and its users, limited to *roles*. Return False if there is nobody."""
    context = _describe_case(session, campaign_id) | context
    signers = [one for one in list_link_holders(session, campaign_id, [member_id]) if not one.for_works]
    for row in list_round_rows(session, signers[0].letter_id) if signers else ():
        if member_id in list_roll_member_ids(session, row.id):
            return notify_company(
                session,
                actor,
                template=template,
                round_=build_round_view(session, row),
                member_id=member_id,
                event_key=new_id(),
                context=context,
                roles=roles,
                copy_contact=False,
            )
    # The company uses only accounts, or its signer was last asked about a draft, which has no round.
    seats = list_active_seats(session, member_id, *(roles or Role))
    notify_people(session, actor, [*seats, *signers], template=template, event_key=new_id(), context=context)
    return bool(seats or signers)


def notify_case_staff(
    session: Session, actor: Actor, template: str, campaign_id: str, *, event_key: str, **context: Any
) -> None:
    """Email the staff who handle the correspondence, except the actor. *event_key* names the event."""
    seats = list_active_seats(session, None, *POLICY[Permission.inquiry_handle].roles)
    notify_people(
        session,
        actor,
        (seat for seat in seats if seat.person_id != actor.person_id),
        template=template,
        event_key=f"{campaign_id}:{event_key}",
        context=context | _describe_case(session, campaign_id),
    )


def _describe_case(session: Session, campaign_id: str) -> dict[str, Any]:
    title = campaigns.load_campaign(session, campaign_id).title
    return {"title": dict(title), "page": f"/campaigns/{campaign_id}/correspondence"}


def _describe_letter(issue: IssueView) -> dict[str, Any]:
    letter = issue.editions[0].projection
    return {"title": dict(letter["subject"]), "addressees": [issue.recipient_names]}
