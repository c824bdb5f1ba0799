"""The staff's tasks for enquiries and issued letters: sending, publishing and following up."""

from collections.abc import Iterable
from dataclasses import replace

from sqlalchemy.orm import Session

from portal.core.i18n.messages import LazyMessage, join_messages, msg, msg_plural, multilingual_message
from portal.core.permissions import Permission
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import CorrespondenceView, IssueCorrespondence
from portal.correspondence.escalation.suggestions import EscalationStep, suggest_escalation_steps
from portal.letters import supplements
from portal.letters.dto import IssueView
from portal.letters.service import get_embargo_end
from portal.members.registry.service import load_member
from portal.status.progress import CampaignStatus
from portal.status.todo_item import TodoItem, build_campaign_todo


def list_correspondence_todos(
    session: Session, status: CampaignStatus, overview: CorrespondenceView
) -> Iterable[TodoItem]:
    """Yield the tasks for members' enquiries and for the campaign's issued letters."""
    endpoint, label = "correspondence.index", msg("View enquiries")
    open_count = sum(inquiry.state == "open" for inquiry in overview.inquiries)
    if open_count:
        yield build_campaign_todo(
            status,
            msg_plural(
                "%(n)s enquiry from a member needs to be forwarded.",
                "%(n)s enquiries from members need to be forwarded.",
                open_count,
            ),
            endpoint,
            label,
            Permission.inquiry_handle,
        )
    for entry in overview.issues:
        if not entry.issue.is_in_force:
            continue
        yield from _list_delivery_todos(session, entry, overview)
        yield from _list_withdrawal_todos(session, entry.issue)
        if overdue_count := sum(
            demand.last_mention.issue.id == entry.issue.id for demand in overview.demands if demand.overdue
        ):
            message = msg_plural(
                "%(n)s demand is past its deadline.", "%(n)s demands are past their deadlines.", overdue_count
            )
            message = name_other_letter(status, entry.issue, message)
            yield replace(
                build_campaign_todo(
                    status, message, endpoint, msg("View demands"), Permission.response_record
                ),
                overdue=True,
            )
    yield from _list_rejection_todos(status, overview)


def cite_letter(status: CampaignStatus, issue: IssueView) -> LazyMessage | str:
    """Return a letter's reference number, with its recipient unless it is the letter of *status*."""
    names = issue.recipient_names
    if not names or _is_shown(status, issue):
        return issue.reference
    return msg("%(reference)s to %(name)s", reference=issue.reference, name=multilingual_message(names))


def name_other_letter(status: CampaignStatus, issue: IssueView, task: LazyMessage) -> LazyMessage:
    """Say which letter a task concerns, unless it is the letter of *status*, under which tasks appear."""
    if _is_shown(status, issue):
        return task
    return msg("%(letter)s: %(task)s", letter=cite_letter(status, issue), task=task)


def _is_shown(status: CampaignStatus, issue: IssueView) -> bool:
    return status.issue is not None and status.issue.id == issue.id


def _list_rejection_todos(status: CampaignStatus, overview: CorrespondenceView) -> Iterable[TodoItem]:
    """Yield a task for rejected demands, until staff follow up or move to litigation or settlement."""
    demands = [
        demand for demand in overview.demands if demand.last_mention.issue.is_in_force and not demand.overdue
    ]
    reason = suggest_escalation_steps(status.campaign.stage, demands).get(EscalationStep.statement)
    if reason and status.issue is not None:
        rejected = {
            demand.last_mention.issue.id: demand.last_mention.issue
            for demand in demands
            if demand.assessment is Assessment.refused
        }
        if len(rejected) == 1:
            reason = name_other_letter(status, rejected.popitem()[1], reason)
        yield build_campaign_todo(
            status, reason, "correspondence.steps", msg("Next steps"), Permission.response_record
        )


def _list_delivery_todos(
    session: Session, entry: IssueCorrespondence, overview: CorrespondenceView
) -> Iterable[TodoItem]:
    """Yield a task for a failed delivery that was not corrected, or for an unsent letter or statement."""
    send_todo = build_send_todo(entry.issue)
    if entry.unknown_outcomes:
        message = msg("Check whether %(reference)s reached its recipient.", reference=entry.issue.reference)
        yield replace(send_todo, message=message, urgent=True)
    elif entry.failures:
        message = msg(
            "%(reference)s could not be delivered to %(address)s.",
            reference=entry.issue.reference,
            address=entry.failures[-1].to_text,
        )
        yield replace(send_todo, message=message, urgent=True)
    elif (entry.needs_sending and not _awaits_letter(entry, overview)) or _needs_publishing(
        session, entry.issue
    ):
        yield send_todo


def _awaits_letter(entry: IssueCorrespondence, overview: CorrespondenceView) -> bool:
    """Return whether a supplement failed in its letter's email, whose repeat will enclose it again."""
    return any(one.is_enclosed and one.failed_at for one in entry.deliveries) and any(
        letter.failures for letter in overview.issues if letter.issue.reference == entry.issue.supplements
    )


def _needs_publishing(session: Session, issue: IssueView) -> bool:
    return issue.is_statement and issue.state == "sealed" and get_embargo_end(session, issue.id) is None


def build_send_todo(issue: IssueView) -> TodoItem:
    """Return the task that takes an issued letter to its readers. A statement is published instead."""
    if issue.is_statement:
        return TodoItem(
            message=msg("%(reference)s has been issued but not yet published.", reference=issue.reference),
            endpoint="status.show",
            values={"round_id": issue.round_id},
            label=msg("View status"),
            permission=Permission.letter_publish,
        )
    return TodoItem(
        message=msg(
            "%(reference)s has been issued but not yet sent to the recipient.", reference=issue.reference
        ),
        endpoint="correspondence.send",
        values={"issue_id": issue.id},
        label=msg("Send to recipient"),
        permission=Permission.delivery_record,
    )


def _list_withdrawal_todos(session: Session, issue: IssueView) -> Iterable[TodoItem]:
    """Yield a task for members that withdrew from the issued letter, until a supplement records it."""
    if withdrawals := supplements.list_unrecorded_withdrawals(session, issue):
        names = [multilingual_message(load_member(session, key).names) for key in withdrawals]
        yield TodoItem(
            message=msg_plural(
                "%(n)s signatory has withdrawn its signature from %(reference)s since the reference number "
                "was assigned: %(names)s",
                "%(n)s signatories have withdrawn their signatures from %(reference)s since the reference "
                "number was assigned: %(names)s",
                len(withdrawals),
                names=join_messages(names),
                reference=issue.reference,
            ),
            endpoint="letters.show",
            values={"issue_id": issue.id},
            label=msg("View letter"),
            permission=Permission.letter_create,
        )
