"""Send scheduled and manual reminders to members and supporters that have not answered, and fresh links.

A member that has changed its works list since it signed is reminded too, until it signs again.

Senders lock the round's row. This prevents duplicate reminders from concurrent workers or users, and
reminders to a member that has just answered.

Only companies without a signature request get ``templates/mail/signoffs/reminder.txt``. The others get the
request's template.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns.secrets import MEMBERS
from portal.campaigns.sharing import require_shareable
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission, Role
from portal.drafting import read_confirmations
from portal.drafting import service as drafting
from portal.identity.login.emailed_codes import MAX_WRONG_CODES
from portal.identity.people.service import find_person, get_people
from portal.members.dto import SeatView
from portal.members.registry.membership import list_former_ids
from portal.members.registry.service import find_association
from portal.members.seats.service import get_active_seats_by_member
from portal.members.setup.settings import get_max_vote_reminders, get_vote_reminder_days
from portal.signoffs import emails, tally, vote_groups
from portal.signoffs.corrections.amendment_rules import AnswerValidity
from portal.signoffs.dto import ReminderView, RoundView
from portal.signoffs.models import IS_MEMBER, Reminder, ReminderStage, RollEntry, Round, RoundState, Signoff
from portal.signoffs.requests import accounts, dispatch
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.links import Purpose, has_left, is_stranded
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.obstacles import map_obstacles
from portal.signoffs.requests.stage import Stage, awaits_answer, lock_stage
from portal.signoffs.rounds.extension import get_deadline_extensions
from portal.signoffs.rounds.outstanding import filter_unanswered, list_unanswered_ids, list_withdrawn_ids
from portal.signoffs.rounds.queries import (
    build_round_view,
    get_roll,
    get_round_row,
    list_reopenings,
    list_roll_member_ids,
)
from portal.signoffs.signed_works.confirmation import map_unsigned_changes

MIN_SCHEDULED_INTERVAL: Final = timedelta(hours=12)
"""A scheduled reminder is skipped if it would follow the last message about the round by less than this."""
MIN_MANUAL_INTERVAL: Final = timedelta(days=1)
"""The minimum time between a member's last reminder and a manual one."""


@dataclass(frozen=True, kw_only=True)
class ReminderResult:
    """The result of a manual reminder: how many members were reminded, and how many skipped and why."""

    sent: int = 0
    answered: int = 0
    recent: int = 0
    """Members that were reminded within `MIN_MANUAL_INTERVAL`."""
    spent: int = 0
    """Members that have reached the reminder limit."""
    alone: int = 0
    """Members with no requested signer, signatory or manager to email, or whose signer cannot sign."""
    left: int = 0
    """Always 0, because one call reminds everyone."""


def compute_next_reminder(days: Iterable[int], *, deadline: datetime, last: datetime) -> datetime | None:
    """Return the time of the next scheduled reminder, or None if none is left before the deadline.

    *days* lists days before the deadline (see `portal.members.setup.settings`). *last* is when the member
    was last notified: at opening, on an extension or by a reminder. Reminders missed during downtime are
    coalesced into one, because sending it moves *last* past them all.
    """
    times = (deadline - timedelta(days=day) for day in sorted(days, reverse=True))
    return next((at for at in times if at >= last + MIN_SCHEDULED_INTERVAL), None)


def is_reminder_due(days: Iterable[int], *, deadline: datetime, last: datetime, at: datetime) -> bool:
    """Return True if a scheduled reminder is due at time *at*."""
    due = compute_next_reminder(days, deadline=deadline, last=last)
    return due is not None and due <= at < deadline


@dataclass(frozen=True, kw_only=True)
class _ReminderState:
    """The members that have not answered a round, and the reminders sent so far."""

    view: RoundView
    missing: tuple[str, ...]
    sent: Mapping[str, tuple[ReminderView, ...]]
    days: tuple[int, ...]
    limit: int
    notified_at: datetime
    """When the whole roll was last notified: at opening or on the latest extension or reopening."""
    supporter_ids: frozenset[str] = frozenset()
    """The supporters that have yet to sign again. They are reminded like members."""
    unsigned: Mapping[str, datetime] = field(default_factory=dict)
    """See `map_unsigned_changes`. No scheduled reminder follows right after such a change."""

    def get_last_notified(self, member_id: str) -> datetime:
        """Return when the member was last notified about the round."""
        times = (reminder.at for reminder in self.sent.get(member_id, ()))
        return max(self.notified_at, self.unsigned.get(member_id, self.notified_at), *times)

    def is_below_limit(self, member_id: str) -> bool:
        """Return True if the member has not reached the reminder limit."""
        return len(self.sent.get(member_id, ())) < self.limit


# --- Queries ---


@db.prepared_query
def _query_reminders(round_id: str) -> sa.Select[Reminder]:
    return sa.select(Reminder).filter_by(round_id=round_id).order_by(Reminder.member_id, Reminder.number)


@db.cached_query
def get_reminder_history(session: Session, round_id: str) -> Mapping[str, tuple[ReminderView, ...]]:
    """Return the round's reminders by member id, oldest first."""
    rows = _query_reminders(session, round_id)
    people = get_people(session, {row.person_id for row in rows if row.person_id})
    by_member: dict[str, list[ReminderView]] = {}
    for row in rows:
        sender = people[row.person_id].name if row.person_id else None
        reminder = ReminderView(row.number, row.stage, row.people, row.at, sender)
        by_member.setdefault(row.member_id, []).append(reminder)
    return {member_id: tuple(member_reminders) for member_id, member_reminders in by_member.items()}


def get_next_reminder_time(session: Session, actor: Actor, *, round_id: str) -> datetime | None:
    """Return the time of the next scheduled reminder, or None if there is none."""
    require_permission(actor, Permission.round_read)
    if actor.at >= get_round_row(session, round_id).deadline:
        return None
    return _compute_next_reminder_time(
        session, round_id, tally.get_tally_cache_time(session, round_id, actor.at)
    )


@db.cached_query
def _compute_next_reminder_time(session: Session, round_id: str, at: datetime) -> datetime | None:
    state = _load_schedule(session, get_round_row(session, round_id))
    if not (state.days and state.view.accepts_answers(at)):
        return None
    skipped_ids = (*map_obstacles(session, round_id), *list_withdrawn_ids(session, round_id))
    groups = _query_reminder_groups(
        session, round_id, skipped_ids or ("",)
    )  # An empty tuple selects nothing.
    last_notified = {
        max(state.notified_at, group.last or state.notified_at)
        for group in filter_unanswered(session, round_id, at, groups)
        if group.reminders < state.limit
    }
    unsigned = map_unsigned_changes(session, state.view, at)
    if ids := list_supporters_to_remind(session, state.view, at).union(unsigned.keys() - skipped_ids):
        state = replace(state, sent=get_reminder_history(session, round_id), unsigned=unsigned)
        last_notified |= {state.get_last_notified(key) for key in ids if state.is_below_limit(key)}
    times = (
        compute_next_reminder(state.days, deadline=state.view.deadline, last=last) for last in last_notified
    )
    return min((at for at in times if at is not None), default=None)


@db.prepared_query
def _query_reminder_groups(round_id: str, skipped_ids: tuple[str, ...]) -> sa.Executable:
    """Select each combination of answer, number of reminders and time of the last one."""
    is_own = Reminder.round_id == round_id, Reminder.member_id == RollEntry.member_id
    answers = vote_groups.select_roll_answers(
        round_id,
        sa.select(sa.func.count()).where(*is_own).scalar_subquery().label("reminders"),
        sa.select(sa.func.max(Reminder.at)).where(*is_own).scalar_subquery().label("last"),
    )
    return answers.where(RollEntry.member_id.not_in(skipped_ids)).distinct()


def list_supporters_to_remind(session: Session, view: RoundView, at: datetime) -> frozenset[str]:
    """Return the ids of the supporters that have yet to sign again and have a signer. Checks no access."""
    if not (view.accepts_answers(at) and get_roll(session, view.id, supporters=True)):
        return frozenset()
    has_answered = sa.exists().where(Signoff.round_id == view.id, Signoff.member_id == RollEntry.member_id)
    query = sa.select(RollEntry.member_id).where(RollEntry.round_id == view.id, ~IS_MEMBER, ~has_answered)
    answers = tally.get_latest_answers(session, view.id, supporters=True)
    validities = tally.get_answer_validities(session, view.id, answers, at)
    stale = (
        key for key, old in answers.items() if old.approves and validities.get(key) is AnswerValidity.stale
    )
    ids = [*session.scalars(query), *stale]
    signers = session.scalars(dispatch.select_current(view.letter_id, ids)) if ids else ()
    return frozenset(signer.member_id for signer in signers)


def _load_reminder_state(session: Session, at: datetime, row: Round) -> _ReminderState:
    state = _load_schedule(session, row)
    member_ids = list_unanswered_ids(session, row.id, at) if state.view.accepts_answers(at) else ()
    supporter_ids = list_supporters_to_remind(session, state.view, at)
    unsigned = map_unsigned_changes(session, state.view, at)
    return replace(
        state,
        missing=(*member_ids, *sorted(unsigned.keys() - member_ids), *sorted(supporter_ids)),
        unsigned=unsigned,
        supporter_ids=supporter_ids,
        sent=get_reminder_history(session, row.id),
    )


def _load_schedule(session: Session, row: Round) -> _ReminderState:
    """Return the part of the state that is the same for all members."""
    association = find_association(session, None)
    settings = association.settings if association else {}
    deadline_changes = get_deadline_extensions(session, [row.id]).get(row.id, ())
    view = build_round_view(session, row)
    reopenings = list_reopenings(session, view)
    changed_at = max(
        [row.opened_at, *(item.at for item in deadline_changes), *(item.at for item in reopenings)]
    )
    return _ReminderState(
        view=view,
        missing=(),
        sent={},
        days=() if reopenings and not reopenings[-1].is_announced else get_vote_reminder_days(settings),
        limit=get_max_vote_reminders(settings),
        notified_at=changed_at,
    )


# --- Manual reminders ---


def send_manual_reminder_batch(
    session: Session,
    actor: Actor,
    *,
    round_id: str,
    member_ids: Collection[str] | None = None,
    message: str | None = None,
) -> ReminderResult:
    """Remind the members in *member_ids* (default: all) that have not answered.

    Members that were reminded within the last day or have reached the association's limit are skipped. Raises
    `Conflict` if the round no longer accepts answers, and `NotFound` if a member is not on the roll.

    At Standard, staff can add a *message*. With one, even if empty, automatic reminders are not counted.
    Supporters that have yet to sign again are reminded and counted too, but do not get the message.
    """
    require_permission(actor, Permission.round_remind)
    row = db.lock_row(session, Round, round_id)
    state = _load_reminder_state(session, actor.at, row)
    if not state.view.accepts_answers(actor.at):
        raise Conflict(msg("Reminders cannot be sent because signing has closed."))
    on_roll = set(list_roll_member_ids(session, round_id)) | state.supporter_ids
    requested = on_roll if member_ids is None else set(member_ids)
    if not requested <= on_roll:
        raise NotFound
    unanswered = [member_id for member_id in state.missing if member_id in requested]
    manual_only = message is not None and state.view.is_standard
    reasons = {key: _get_skip_reason(state, key, actor.at, manual_only=manual_only) for key in unanswered}
    skipped = Counter(reasons.values())
    due = [member_id for member_id in unanswered if not reasons[member_id]]
    people = _find_recipients(session, actor, state, due)
    sent = _send_batch(
        session, actor, state, people, _clean_message(session, actor, state.view, message or "")
    )
    return ReminderResult(
        sent=sent,
        answered=len(requested) - len(unanswered),
        recent=skipped["recent"],
        spent=skipped["spent"],
        alone=len(due) - len(people),
    )


def _clean_message(session: Session, actor: Actor, view: RoundView, message: str) -> str:
    message = message.replace("\r\n", "\n").strip()
    if message and not view.is_standard:
        raise Conflict(msg("At Strict assurance, a reminder cannot include a message."))
    if len(message) > dispatch.MAX_MESSAGE:
        error = msg("Enter no more than %(n)s characters.", n=dispatch.MAX_MESSAGE)
        raise ValidationError([FieldError("message", error)])
    require_shareable(session, actor, view.campaign_id, MEMBERS, {"message": message})
    return message


def send_manual_reminders(
    actor: Actor, *, round_id: str, member_ids: Collection[str] | None = None, message: str | None = None
) -> ReminderResult:
    """Run `send_manual_reminder_batch` in a transaction of its own."""
    return db.run(
        send_manual_reminder_batch, actor, round_id=round_id, member_ids=member_ids, message=message
    )


def remind_company(session: Session, actor: Actor, *, round_id: str, member_id: str) -> ReminderResult:
    """Remind one member now, however recently it was reminded. The association's limit still applies.

    Package-internal; the caller checks permissions and holds the locks of `lock_stage`. The result is empty
    if the member has answered or the round no longer accepts answers.
    """
    state = _load_reminder_state(session, actor.at, get_round_row(session, round_id))
    if member_id not in state.missing:
        return ReminderResult()
    if not state.is_below_limit(member_id):
        return ReminderResult(spent=1)
    people = _find_recipients(session, actor, state, [member_id])
    return ReminderResult(sent=_send_batch(session, actor, state, people), alone=int(not people))


def _get_skip_reason(state: _ReminderState, member_id: str, at: datetime, *, manual_only: bool) -> str:
    """Return the reason to skip a manual reminder ("spent" or "recent"), or an empty string."""
    sent = [item for item in state.sent.get(member_id, ()) if item.by is not None or not manual_only]
    if len(sent) >= state.limit:
        return "spent"
    return "recent" if sent and at < sent[-1].at + MIN_MANUAL_INTERVAL else ""


def _find_recipients(
    session: Session, actor: Actor, state: _ReminderState, member_ids: Collection[str]
) -> dict[str, list[SeatView] | None]:
    """Return each member's signatories, or else its managers. Those with neither, or that left, are omitted.

    The value is None for a member with a signature request: only its signer is reminded, with a link,
    unless they cannot sign.
    """
    round_id = state.view.id
    requested = set(member_ids) & {
        *requests.list_requests(session, actor, round_id=round_id),
        *state.supporter_ids,
    }
    able = requested.difference(list_former_ids(session), map_obstacles(session, round_id))
    recipients: dict[str, list[SeatView] | None] = dict.fromkeys(able)
    for member_id, seats in get_active_seats_by_member(session, set(member_ids) - requested).items():
        if people := choose_signing_users(seats):
            recipients[member_id] = people
    return recipients


def choose_signing_users(seats: Sequence[SeatView]) -> list[SeatView]:
    """Return the signatories among a member's users or, if it has none, the managers."""
    signatories = [seat for seat in seats if Role.signatory in seat.roles]
    return signatories or [seat for seat in seats if Role.manager in seat.roles]


def _send_batch(
    session: Session,
    actor: Actor,
    state: _ReminderState,
    people: Mapping[str, Sequence[SeatView] | None],
    message: str = "",
) -> int:
    """Remind the members and return how many. Requires the round's lock."""
    batch = sorted(people)
    if not batch:
        return 0
    _remind_signers(session, actor, state, [key for key in batch if people[key] is None], message)
    readers = read_confirmations.list_revision_readers(session, state.view.revision_id)
    has_users = any(people[key] for key in batch)
    outdated = tally.list_outdated_approvals(session, state.view, actor.at) if has_users else ()
    for member_id in batch:
        number = len(state.sent.get(member_id, ())) + 1
        seats = people[member_id]
        stage = ReminderStage.read if member_id in readers else ReminderStage.unread
        session.add(
            Reminder(
                round_id=state.view.id,
                member_id=member_id,
                number=number,
                stage=stage,
                people=1 if seats is None else len(seats),
                at=actor.at,
                person_id=actor.person_id,
            )
        )
        if seats is not None:
            emails.queue_reminder_emails(
                session,
                actor,
                round_=state.view,
                number=number,
                seats=seats,
                message=message,
                is_outdated=member_id in outdated,
                has_unsigned_list=member_id in state.unsigned,
            )
    session.flush()
    log.append(session, actor, "signoffs:round:reminded", state.view.id, {"members": len(batch)})
    return len(batch)


def _remind_signers(
    session: Session, actor: Actor, state: _ReminderState, company_ids: Sequence[str], message: str
) -> None:
    """Remind the signers who have a request. Supporters have their own stage, and do not get *message*."""
    if member_ids := [key for key in company_ids if key not in state.supporter_ids]:
        requests.remind_requests(
            session, actor, round_id=state.view.id, member_ids=member_ids, message=message
        )
    if supporter_ids := [key for key in company_ids if key in state.supporter_ids]:
        requests.remind_requests(session, actor, round_id=state.view.id, member_ids=supporter_ids)


# --- Scheduled reminders ---


def list_rounds_to_remind(session: Session, actor: Actor) -> tuple[str, ...]:
    """Return the ids of the open rounds that have scheduled reminders due."""
    rows = session.scalars(sa.select(Round).where(Round.state == RoundState.open, Round.deadline > actor.at))
    return tuple(
        row.id
        for row in rows.all()
        if _list_due_members(_load_reminder_state(session, actor.at, row), actor.at)
    )


def _list_due_members(state: _ReminderState, at: datetime) -> list[str]:
    deadline = state.view.deadline
    return [
        member_id
        for member_id in state.missing
        if state.is_below_limit(member_id)
        and is_reminder_due(state.days, deadline=deadline, last=state.get_last_notified(member_id), at=at)
    ]


def send_scheduled_reminders(session: Session, actor: Actor, *, round_id: str) -> int:
    """Send a round's due reminders and return how many. Only the system actor may call this."""
    if Role.system not in actor.roles:
        raise NotFound
    row = db.lock_row(session, Round, round_id)
    state = _load_reminder_state(session, actor.at, row)
    people = _find_recipients(session, actor, state, _list_due_members(state, actor.at))
    return _send_batch(session, actor, state, people)


def send_due_reminders(actor: Actor) -> int:
    """Send due reminders, in one transaction per round, and return how many. Run by the worker."""
    return sum(
        db.run(send_scheduled_reminders, actor, round_id=round_id)
        for round_id in db.read(list_rounds_to_remind, actor)
    )


@dataclass(frozen=True)
class FollowUp:
    """What `send_link` queued. ``email`` is None if users with accounts were reminded."""

    email: str | None
    reminder: ReminderResult
    was_locked: bool


def send_link(session: Session, actor: Actor, *, letter_id: str, member_id: str) -> FollowUp:
    """Email the member's signer a new link to the letter's current stage.

    It is worded and recorded as a reminder if the member has not answered an open round, up to the
    association's limit. Earlier links and code sessions keep working, unless the link was locked. A member
    without a personal link can only be reminded. Raises `Conflict`, with the reason, if nothing can be sent.
    """
    require_permission(actor, Permission.round_remind)
    drafting.lock_letter_campaign(session, letter_id)
    stage = lock_stage(session, letter_id, member_id)
    row = _lock_signer(session, stage, member_id)
    was_locked = row is not None and row.wrong_codes >= MAX_WRONG_CODES
    if row is not None and was_locked:
        row = dispatch.reissue_request(session, actor, row, stage)
    result = ReminderResult()
    if row is not None and stage.for_supporter and awaits_answer(session, actor, row, stage):
        requests.remind_request(session, actor, round_id=stage.round_id or "", member_id=member_id)
        result = ReminderResult(sent=1)
    elif stage.round:
        result = remind_company(session, actor, round_id=stage.round.id, member_id=member_id)
    if not result.sent:
        if row is None:
            raise Conflict(_explain_missing_link(result))
        is_unanswered = result.alone or result.spent
        obstacle = map_obstacles(session, stage.round_id or "").get(member_id) if is_unanswered else None
        if obstacle and not obstacle.needs_link:
            raise Conflict(msg("%(first)s %(second)s", first=obstacle.reason, second=obstacle.remedy))
        is_request = is_unanswered or (stage.round is None and stage.takes_comments)
        accounts.invite_if_stranded(session, actor, row, stage)
        if is_stranded(session, row, stage):
            raise Conflict(
                msg("%(email)s needs an account first. Invite them from the Members page.", email=row.email)
            )
        dispatch.email_requests(session, actor, [row], stage, Purpose.ask if is_request else Purpose.link)
        log.append(session, actor, "signoffs:request:resent", row.id, {"round": stage.round_id})
    return FollowUp(row.email if row else None, result, was_locked)


def _lock_signer(session: Session, stage: Stage, member_id: str) -> SignatureRequest | None:
    """Return the signer's request, if any. Raises `Conflict` if a link would not work."""
    if has_left(session, member_id) and not (
        stage.round and tally.get_latest_answers_for(session, stage.round.id, [member_id])
    ):
        raise Conflict(msg("Nothing was sent, because this company has left the association."))
    current = dispatch.lock_current(session, stage.letter_id, [member_id])
    row = next((row for row in reversed(current) if not row.for_works), None)
    if row and (person := find_person(session, row.email)) and person.disabled:
        raise Conflict(msg("Nothing was sent, because the signer’s account is disabled. Change the signer."))
    return row


def _explain_missing_link(result: ReminderResult) -> LazyMessage:
    if result.spent:
        return msg("Nothing was sent, because this company has reached the reminder limit.")
    if result.alone:
        return msg("Nothing was sent, because this company has no signer. Use “Change signer” to name one.")
    return msg("Nothing was sent, because no answer is outstanding and this company has no personal link.")
