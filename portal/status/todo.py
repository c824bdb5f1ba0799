"""The staff's to-do list for a campaign: its next step and other pending tasks."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.i18n.messages import msg, msg_plural
from portal.core.permissions import Permission, Role
from portal.correspondence import service as correspondence
from portal.correspondence.dto import CorrespondenceView
from portal.correspondence.inquiries import select_any_inquiry
from portal.drafting import service as drafting
from portal.drafting.antitrust import holds
from portal.drafting.discussion import policy
from portal.drafting.discussion.comments import count_awaiting_staff
from portal.evidence.offers import select_any_pending_offer
from portal.letters.register.queries import select_any_issue
from portal.letters.signer_summary import find_letter_withdrawal
from portal.members.aliases import select_any_alias
from portal.members.dto import InvitationView
from portal.members.invitations.officers import list_invited_officers
from portal.members.invitations.referrals import list_invitations_needing_action, select_any_unsettled
from portal.members.people.colleagues import get_person_entry_id
from portal.members.registry.service import load_member
from portal.members.seats.authority import select_pending_claim_count
from portal.members.seats.service import list_active_seats
from portal.signoffs import tally
from portal.signoffs.answers.company_names import list_unconfirmed_names
from portal.signoffs.answers.signer_names import describe_unconfirmed_signers
from portal.signoffs.dto import RoundView
from portal.signoffs.offline.queries import list_offline_answers, select_any_answer
from portal.signoffs.quorum.rules import LocalizedName
from portal.signoffs.requests.corrected_names import list_corrected_signers, select_any_correction
from portal.signoffs.sign_on.models import select_pending_count
from portal.signoffs.sign_on.name_checks import list_corrections
from portal.signoffs.sign_on.names import select_proposal_times
from portal.status.correspondence_todos import (
    build_send_todo,
    cite_letter,
    list_correspondence_todos,
    name_other_letter,
)
from portal.status.next_step import get_next_step
from portal.status.progress import CampaignStatus, get_letter_status
from portal.status.stages import LetterStage
from portal.status.todo_item import TodoItem, build_campaign_todo


@dataclass(frozen=True)
class CampaignTodos:
    """A campaign's pending tasks: the ``next`` step, and the others in ``beside``.

    ``until`` is the deadline of its open round, if there is one.
    """

    board: CampaignStatus
    next: TodoItem | None
    beside: tuple[TodoItem, ...]
    until: datetime | None
    mine: bool

    @property
    def all_items(self) -> tuple[TodoItem, ...]:
        """All tasks, starting with the urgent ones and then the next step."""
        items = ((self.next,) if self.next else ()) + self.beside
        return tuple(sorted(items, key=lambda item: not item.urgent))


def get_campaign_todos(
    session: Session, actor: Actor, board: CampaignStatus, today: date | None = None
) -> CampaignTodos:
    """Return the pending tasks of the campaign *board*. ``mine`` is True if the actor can do any of them.

    *today* is the date in the association's time zone. It defaults to the date in UTC.
    """
    others = _list_other_todos(session, actor, board, today or actor.at.date())
    return _arrange_todos(actor, board, get_next_step(board, actor.person_id), others)


def get_correspondence_todos(
    session: Session, actor: Actor, status: CampaignStatus, overview: CorrespondenceView
) -> CampaignTodos:
    """Return the tasks of a campaign whose letters are all issued, and in which nothing awaits review."""
    return _arrange_todos(actor, status, None, list_correspondence_todos(session, status, overview))


def _arrange_todos(
    actor: Actor, board: CampaignStatus, step: TodoItem | None, others: Iterable[TodoItem]
) -> CampaignTodos:
    other_todos = tuple(
        sorted(
            others,
            key=lambda item: (
                not item.urgent,
                not item.overdue,
                item.optional,
                not actor.may(item.permission),
            ),
        )
    )
    if board.issue is not None and (send_todo := build_send_todo(board.issue)) in other_todos:
        step, other_todos = send_todo, tuple(item for item in other_todos if item != send_todo)
    all_items = ((step,) if step else ()) + other_todos
    is_open = board.round is not None and board.round.state == "open"
    return CampaignTodos(
        board=board,
        next=step,
        beside=other_todos,
        until=board.round.deadline if board.round is not None and is_open else None,
        mine=any(actor.may(item.permission) for item in all_items),
    )


@db.prepared_query
def _query_general() -> sa.Executable:
    """Count the claims of authority that await staff, and find out whether any invitation could."""
    return sa.select(
        select_pending_claim_count().label("claims"), select_any_unsettled().label("has_invitations")
    )


def list_invitation_todos(session: Session, actor: Actor) -> tuple[InvitationView, ...]:
    """Return the invitations that need the actor's attention. Shares a query with `list_general_todos`."""
    [pending] = _query_general(session)
    return list_invitations_needing_action(session, actor) if pending.has_invitations else ()


def list_awaited_officers(session: Session, status: CampaignStatus) -> tuple[InvitationView, ...]:
    """Return the invited officers, if an unissued letter cannot be countersigned without them."""
    round_ = status.round
    if status.issue or not (round_ and round_.leads_to_letter and _query_general(session)[0].has_invitations):
        return ()
    invited = list_invited_officers(session)
    is_short = invited and len(list_active_seats(session, None, Role.officer)) < round_.officers_needed
    return invited if is_short else ()


def list_general_todos(session: Session, actor: Actor) -> tuple[TodoItem, ...]:
    """Return the actor's pending tasks outside campaigns: claims of authority to verify."""
    items = []
    if actor.may(Permission.authority_verify) and (claim_count := _query_general(session)[0].claims):
        message = msg_plural(
            "%(n)s request to verify signing authority is pending.",
            "%(n)s requests to verify signing authority are pending.",
            claim_count,
        )
        label = msg("Review requests")
        items.append(
            TodoItem(
                message=message,
                endpoint="members.authorities",
                values={},
                label=label,
                permission=Permission.authority_verify,
            )
        )
    return tuple(items)


def sort_by_urgency(lines: Iterable[CampaignTodos]) -> list[CampaignTodos]:
    """Sort campaigns: urgent or overdue tasks first, then the actor's own, then the nearest deadline."""
    no_deadline = datetime.max.replace(tzinfo=UTC)
    return sorted(
        lines,
        key=lambda todos: (
            not any(item.urgent or item.overdue for item in todos.all_items),
            not todos.mine,
            todos.until or no_deadline,
        ),
    )


@db.prepared_query
def _query_pending(campaign_id: str, letter_id: str, round_id: str) -> sa.Executable:
    """Count what awaits staff in a campaign, and find out which other kinds of task it could have."""
    return sa.select(
        policy.select_open_count(letter_id).label("comments"),
        holds.select_blocking_count(campaign_id, letter_id).label("holds"),
        select_pending_count(letter_id).scalar_subquery().label("sign_on_requests"),
        select_proposal_times(letter_id).exists().label("has_name_proposals"),
        select_any_pending_offer(campaign_id).label("has_offers"),
        select_any_answer(round_id).label("has_offline_answers"),
        select_any_correction(round_id).label("has_corrected_signers"),
        select_any_alias().label("has_renamed_members"),
        sa.or_(select_any_issue(campaign_id), select_any_inquiry(campaign_id)).label("has_correspondence"),
    )


def has_offline_answers(session: Session, round_: RoundView) -> bool:
    """Return True if staff recorded any answer in the round. Shares a query with `get_campaign_todos`."""
    [pending] = _query_pending(session, round_.campaign_id, round_.letter_id, round_.id)
    return bool(pending.has_offline_answers)


def _list_other_todos(
    session: Session, actor: Actor, status: CampaignStatus, today: date
) -> Iterable[TodoItem]:
    """Yield the other tasks: claims, comments, legal review, reservations, correspondence."""
    [pending] = _query_pending(
        session,
        status.campaign.id,
        status.letter.id if status.letter else "",
        status.round.id if status.round else "",
    )
    can_change = status.issue is None and status.stage is not LetterStage.discarded
    if can_change:
        yield from _list_claim_todos(status)
    if can_change and status.letter is not None and status.letter.latest is not None:
        open_count = pending.comments and count_awaiting_staff(session, status.letter.id)
        yield from _list_discussion_todos(actor, status.letter.id, open_count)
    if can_change and actor.may(Permission.comment_moderate) and (held_count := pending.holds):
        yield build_campaign_todo(
            status,
            msg_plural(
                "%(n)s item is awaiting competition law review.",
                "%(n)s items are awaiting competition law review.",
                held_count,
            ),
            "drafting.wording",
            msg("View items awaiting review"),
            Permission.comment_moderate,
        )
    if can_change and status.round is not None and status.round.leads_to_letter:
        yield from _list_reservation_todos(session, actor, status.round.id)
        if pending.has_offline_answers:
            yield from _list_offline_answer_todos(session, actor, status.round)
        yield from (
            _list_corrected_signer_todos(session, status.round.letter_id)
            if pending.has_corrected_signers
            else ()
        )
        # Once the letter is approved, the officer's summary reports these names.
        if pending.has_renamed_members and status.stage is LetterStage.signing:
            yield from _list_name_todos(session, status.round)
    if pending.has_name_proposals:
        yield from _list_correction_todos(session, actor, status)
    if pending.has_offers:
        yield build_campaign_todo(
            status,
            msg("Evidence from a member is awaiting review."),
            "evidence.index",
            msg("Review evidence"),
            Permission.exhibit_add,
        )
    yield from _list_request_todos(status, pending.sign_on_requests)
    if pending.has_correspondence:
        overview = correspondence.get_correspondence(
            session, actor, campaign_id=status.campaign.id, today=today
        )
        yield from list_correspondence_todos(session, status, overview)
        yield from _list_supplement_todos(session, actor, status, overview)


def _list_request_todos(status: CampaignStatus, count: int) -> Iterable[TodoItem]:
    if status.round is not None and count:
        yield TodoItem(
            message=msg_plural(
                "%(n)s request to sign is waiting for review.",
                "%(n)s requests to sign are waiting for review.",
                count,
            ),
            endpoint="status.show",
            values={"round_id": status.round.id, "_anchor": "sign-on-requests"},
            label=msg("Review requests"),
            permission=Permission.round_change,
        )


def _list_correction_todos(session: Session, actor: Actor, status: CampaignStatus) -> Iterable[TodoItem]:
    if status.round is not None:
        for supporter in list_corrections(session, status.round, actor.at):
            yield TodoItem(
                message=msg(
                    "The supporter “%(old)s” has asked to be printed as “%(new)s”.",
                    old=supporter.line.names[supporter.line.language],
                    new=supporter.proposed_name,
                ),
                endpoint="status.show",
                values={"round_id": status.round.id, "_anchor": "supporters"},
                label=msg("View status"),
                permission=Permission.round_change,
            )


def _list_corrected_signer_todos(session: Session, letter_id: str) -> Iterable[TodoItem]:
    """Offer each name that a signer corrected for the company's details."""
    for row, name in list_corrected_signers(session, letter_id):
        if (member := load_member(session, row.member_id)).left_at:
            continue
        yield TodoItem(
            message=msg(
                "%(old)s of %(company)s corrected their name to “%(new)s”.",
                old=row.name,
                company=LocalizedName("—", names=member.names),
                new=name,
            ),
            endpoint="people.correct_person",
            values={
                "member_id": row.member_id,
                "person": get_person_entry_id(row.member_id, row.email),
                "letter": letter_id,
            },
            label=msg("Correct details"),
            permission=Permission.member_edit,
            optional=True,
        )


def _list_name_todos(session: Session, round_: RoundView) -> Iterable[TodoItem]:
    """Yield a task for each company that has signed, and has yet to confirm a corrected name."""
    messages = list(describe_unconfirmed_signers(session, round_))
    for member_id, old, new in list_unconfirmed_names(session, round_):
        message = msg(
            "%(new)s has not confirmed its corrected name, so the letter prints “%(old)s”. "
            "Names cannot change after the first countersignature.",
            old=old,
            new=new,
        )
        messages.append((member_id, message))
    for member_id, message in messages:
        values, label = {"member_id": member_id}, msg("View company")
        yield TodoItem(
            message=message,
            endpoint="people.show",
            values=values,
            label=label,
            permission=Permission.member_read,
            optional=True,
        )


def _list_claim_todos(status: CampaignStatus) -> Iterable[TodoItem]:
    """Yield a task for the unresolved ownership claims, which only a round before layout 9 counts."""
    if status.claims:
        yield build_campaign_todo(
            status,
            msg_plural(
                "%(n)s work is on several members’ lists.",
                "%(n)s works are on several members’ lists.",
                status.claims,
            ),
            "works.claims",
            msg("View ownership claims"),
            Permission.claim_settle,
        )


def _list_reservation_todos(session: Session, actor: Actor, round_id: str) -> Iterable[TodoItem]:
    """Yield a task for the reservations that have no reply."""
    if open_count := tally.count_open_reservations(session, round_id, actor.at):
        yield TodoItem(
            message=msg_plural(
                "%(n)s reservation needs a reply.",
                "%(n)s reservations need a reply.",
                open_count,
            ),
            endpoint="status.show",
            values={"round_id": round_id, "_anchor": "reservations"},
            label=msg("View reservations"),
            permission=Permission.reservation_answer,
        )


def _list_discussion_todos(actor: Actor, letter_id: str, open_count: int) -> Iterable[TodoItem]:
    """Yield a task for the comments and proposals on the draft that await staff."""
    if actor.may(Permission.comment_moderate) and open_count:
        yield TodoItem(
            message=msg_plural(
                "The draft has %(n)s open comment or proposal.",
                "The draft has %(n)s open comments or proposals.",
                open_count,
            ),
            endpoint="drafting.discussion",
            values={"letter_id": letter_id, "state": "open"},
            label=msg("View comments"),
            permission=Permission.comment_moderate,
        )


def _list_offline_answer_todos(session: Session, actor: Actor, round_: RoundView) -> Iterable[TodoItem]:
    """Yield a task for offline answers that a colleague recorded and a second person must confirm."""
    answers = list_offline_answers(session, actor, round_id=round_.id)
    pending_count = sum(
        answer.state == "waiting"
        and answer.person_id != actor.person_id
        and answer.is_in_time(round_, actor.at)
        for answer in answers
    )
    if pending_count:
        yield TodoItem(
            message=msg_plural(
                "%(n)s offline answer needs confirmation.",
                "%(n)s offline answers need confirmation.",
                pending_count,
            ),
            endpoint="signoffs.heard",
            values={"round_id": round_.id},
            label=msg("View offline answers"),
            permission=Permission.answer_confirm,
        )


def _list_supplement_todos(
    session: Session, actor: Actor, board: CampaignStatus, overview: CorrespondenceView
) -> Iterable[TodoItem]:
    """Yield a task for each supplement in progress, which links to its round once it has one."""
    issues = {entry.issue.reference: entry.issue for entry in overview.issues}
    for letter in drafting.list_letters(session, actor, campaign_id=board.campaign.id):
        if letter.supplements is None or letter.abandoned_at or letter == board.letter:
            continue
        status = get_letter_status(session, actor, board.campaign, letter)
        if status.issue is not None or find_letter_withdrawal(session, letter.id, with_reason=False):
            continue
        yield from _list_correction_todos(session, actor, status)
        step, original = get_next_step(status, actor.person_id), issues[letter.supplements.reference]
        message = msg(
            "Supplement to %(reference)s: %(stage)s",
            reference=cite_letter(board, original),
            stage=step.message if step and status.stage is LetterStage.approved else status.stage.label,
        )
        if (
            status.round is not None
            and status.round.collects_late_signatures
            and status.round.state == "lapsed"
        ):
            continue  # Nobody signed; the "Add signers" button starts over.
        if step and actor.may(step.permission):
            if status.stage is LetterStage.signing:
                message = name_other_letter(board, original, step.message)
            yield replace(step, message=message)
        elif status.round is not None:
            values = {"round_id": status.round.id}
            yield TodoItem(
                message=message,
                endpoint="status.show",
                values=values,
                label=msg("View status"),
                permission=Permission.round_read,
                optional=True,
            )
