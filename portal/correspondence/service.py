"""Correspondence after a letter is issued: deliveries, responses, deadlines and members' inquiries.

Deliveries and responses are evidence, so staff record them and they are never deleted. A member sees as much
of them as its campaign allows, and only its own inquiries.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import sharing
from portal.core.actor import Actor, require_permission, system_actor
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.correspondence import case_demands, demand_status, validators
from portal.correspondence.demand_status import Assessment, Demand, DemandStatus, Mention
from portal.correspondence.dto import (
    Attachment,
    CorrespondenceView,
    DeliveryView,
    IssueCorrespondence,
    ManualDelivery,
    ResponseView,
    build_delivery_view,
    build_response_view,
    mark_enclosed,
)
from portal.correspondence.inquiries import list_campaign_inquiries
from portal.correspondence.models import (
    DELIVERY_TRANSITIONS,
    Delivery,
    DeliveryChannel,
    DeliveryState,
    DemandLink,
    Inquiry,
    MemberAccess,
    MemberAccessSetting,
    Response,
)
from portal.correspondence.visibility import (
    get_member_access,
    get_reader_access,
    limit_to_signed_recipients,
    require_participant,
)
from portal.drafting.service import load_letter, may_read_letter
from portal.drafting.tracked_requests import mark_demands
from portal.letters import service as letters
from portal.letters.dto import IssueView
from portal.letters.register.queries import get_issue_row
from portal.notifications import outbox

_IS_SHARED_DELIVERY: Final = sa.and_(Delivery.is_copy.is_not(True), Delivery.void_reason.is_(None))
_IS_SHARED_RESPONSE: Final = sa.and_(Response.is_shared_with_members, Response.void_reason.is_(None))
_SEALED_STATES: Final = frozenset({"sealed", "published", "superseded", "withdrawn"})
"""The issue states in which there is a sealed letter to deliver or respond to."""


# --- Queries ---


def get_correspondence(
    session: Session, actor: Actor, *, campaign_id: str, today: date | None = None
) -> CorrespondenceView:
    """Return a campaign's letters, oldest first, with deliveries, responses, demands and inquiries.

    *today* is the date in the association's time zone, in which deadlines are counted. Without it, no demand
    is overdue or has days left. Nor is any for a member, because an unshared response may have answered it.
    Raise `NotFound` if the actor has no access to the campaign.
    """
    require_permission(actor, Permission.correspondence_read)
    require_participant(session, actor, campaign_id)
    return _build_view(session, actor, campaign_id, letters.list_campaign_issues(session, campaign_id), today)


def list_correspondence(
    session: Session, actor: Actor, campaign_ids: Sequence[str], today: date
) -> list[CorrespondenceView]:
    """Return `get_correspondence` for each campaign, loaded together. Only for staff.

    The issues are those of `list_issue_summaries`.
    """
    require_permission(actor, Permission.board_read)
    issues = letters.list_issue_summaries(session, campaign_ids)
    for column in (Delivery.issue_id, Response.issue_id, DemandLink.issue_id):
        db.list_related(session, column, *(issue.id for issue in issues))
    for column in (Inquiry.campaign_id, MemberAccessSetting.campaign_id):
        db.list_related(session, column, *campaign_ids)
    return [
        _build_view(session, actor, id_, [issue for issue in issues if issue.campaign_id == id_], today)
        for id_ in campaign_ids
    ]


def _build_view(
    session: Session, actor: Actor, campaign_id: str, issues: Sequence[IssueView], today: date | None
) -> CorrespondenceView:
    access = get_reader_access(session, actor, campaign_id) if issues else MemberAccess.standing
    if access and (followed := limit_to_signed_recipients(session, actor, issues)):
        issues = followed
    elif issues:
        access = None
        issues = tuple(
            row for row in issues if may_read_letter(session, actor, load_letter(session, row.letter_id))
        )
    sealed = [issue for issue in issues if issue.state in _SEALED_STATES]
    entries, demands = _load_letters(session, actor, sealed, today, access)
    return CorrespondenceView(
        campaign_id,
        entries,
        list_campaign_inquiries(session, actor, campaign_id),
        get_member_access(session, campaign_id) if access else MemberAccess.standing,
        tuple(status for status in demands if any(mention.issue.is_in_force for mention in status.mentions)),
    )


def _load_letters(
    session: Session,
    actor: Actor,
    issues: Sequence[IssueView],
    today: date | None,
    access: MemberAccess | None,
) -> tuple[tuple[IssueCorrespondence, ...], list[DemandStatus]]:
    """Return the correspondence of each of a case's letters, and the demands that they share."""
    if access is None or not issues:
        return tuple(
            IssueCorrespondence(issue=issue, deliveries=(), responses=(), demands=()) for issue in issues
        ), []
    ids = [issue.id for issue in issues]
    sent = db.list_related(
        session, Delivery.issue_id, *ids, where=None if actor.is_staff else _IS_SHARED_DELIVERY
    )
    received = db.list_related(
        session, Response.issue_id, *ids, where=None if actor.is_staff else _IS_SHARED_RESPONSE
    )
    sent.sort(key=lambda row: (row.prepared_at, row.id))
    received.sort(key=lambda row: (row.received_at, row.id))
    deliveries = mark_enclosed([_to_delivery_view(session, actor, row) for row in sent], issues)
    responses = [_to_response_view(session, actor, row) for row in received]
    counted = [row for row in responses if not row.void_reason]
    demands = _track_demands(session, issues, counted, today if actor.is_staff else None)
    if access is MemberAccess.standing:
        deliveries, responses = [], []
    entries = (
        IssueCorrespondence(
            issue=issue,
            deliveries=tuple(row for row in deliveries if row.issue_id == issue.id and not row.void_reason),
            responses=tuple(row for row in responses if row.issue_id == issue.id and not row.void_reason),
            demands=case_demands.list_letter_statuses(demands, issue.id),
            voided_deliveries=tuple(
                row for row in deliveries if row.issue_id == issue.id and row.void_reason
            ),
            voided_responses=tuple(row for row in responses if row.issue_id == issue.id and row.void_reason),
        )
        for issue in issues
    )
    return tuple(entries), demands


def _track_demands(
    session: Session, issues: Sequence[IssueView], responses: Sequence[ResponseView], today: date | None
) -> list[DemandStatus]:
    mentions = [Mention(issue, demand) for issue in issues for demand in get_demands(session, issue)]
    ids = {mention.issue.id for mention in mentions}
    rows = db.list_related(session, DemandLink.issue_id, *ids) if len(ids) > 1 else ()
    groups = case_demands.group_mentions(
        mentions, {f"{row.issue_id}-{row.number}": row.repeats for row in rows}
    )
    return [case_demands.compute_case_status(group, responses, today) for group in groups]


def _to_response_view(session: Session, actor: Actor, row: Response) -> ResponseView:
    """Omit the whole text of a hidden response, because its context could identify the company."""
    view = build_response_view(actor, row)
    if _is_withheld(session, actor, row):
        return replace(view, from_text="", summary="", file=None)
    return view


def _to_delivery_view(session: Session, actor: Actor, row: Delivery) -> DeliveryView:
    view = build_delivery_view(actor, row)
    if actor.is_staff and row.state is DeliveryState.queued:  # The mail server may have deferred it.
        statuses = outbox.get_message_statuses(session, keys=[row.message_key or ""])
        return replace(view, note=next((status.error for status in statuses.values()), None))
    if _is_withheld(session, actor, row):
        return replace(view, to_text="", tracking=None, slip=None, proof=None)
    return view


def _is_withheld(session: Session, actor: Actor, row: Delivery | Response) -> bool:
    return not actor.is_staff and sharing.is_withheld(
        session, actor, get_issue_row(session, row.issue_id).campaign_id, row.id
    )


def hide_secret_entry(session: Session, actor: Actor, row: Delivery, *texts: str | None) -> bool:
    """Hide the entry, and return True, if its new *texts* may mention a secret. Internal to this package."""
    campaign_id = get_issue_row(session, row.issue_id).campaign_id
    return sharing.hide_if_secret(
        session, campaign_id, row.id, "\n".join(filter(None, texts)), exempts_owner=not actor.is_interactive
    )


def _select_deliveries(actor: Actor) -> sa.Select[Delivery]:
    """Select the deliveries that the actor may know of. A Cc address could reveal an unnamed signatory."""
    return sa.select(Delivery) if actor.is_staff else sa.select(Delivery).where(_IS_SHARED_DELIVERY)


def _select_responses(actor: Actor) -> sa.Select[Response]:
    return sa.select(Response) if actor.is_staff else sa.select(Response).where(_IS_SHARED_RESPONSE)


def get_issue_correspondence(
    session: Session, actor: Actor, *, issue_id: str, today: date
) -> IssueCorrespondence:
    """Return one letter's part of `get_correspondence`. Raise `NotFound` if the actor has no access."""
    issue = _get_issue(session, actor, issue_id)
    access = _require_access(session, actor, issue_id)
    issues = letters.list_campaign_issues(session, issue.campaign_id) if issue.editions else (issue,)
    entries, _ = _load_letters(
        session, actor, limit_to_signed_recipients(session, actor, issues), today, access
    )
    return next(entry for entry in entries if entry.issue.id == issue_id)


def get_correspondence_issue(
    session: Session, actor: Actor, *, issue_id: str, for_delivery: bool = False
) -> IssueView:
    """Return the letter that the correspondence concerns.

    Raise `NotFound` if the actor has no access, and `Conflict` for a statement unless *for_delivery*:
    it can be sent, but nobody is expected to answer it.
    """
    issue = _get_issue(session, actor, issue_id)
    if issue.is_statement and not for_delivery:
        raise Conflict(msg("This is a statement. It has no recipient."))
    return issue


def list_issue_demands(session: Session, actor: Actor, *, issue_id: str) -> tuple[Demand, ...]:
    """Return the demands of an issued letter. Raise `NotFound` if the actor has no access."""
    return get_demands(session, _get_issue(session, actor, issue_id))


def get_demands(session: Session, issue: IssueView) -> tuple[Demand, ...]:
    """Return the demands, which are the same in both editions.

    A supplement has none of its own: it repeats those of its letter, where their deadlines are tracked.
    Nobody is expected to answer those of a statement.
    """
    if not issue.editions or issue.supplements or issue.is_statement:
        return ()
    letter = issue.editions[0].projection
    return demand_status.extract_demands(letter) or demand_status.extract_demands(
        mark_demands(session, issue.letter_id, letter)
    )


def get_delivery(session: Session, actor: Actor, *, delivery_id: str) -> DeliveryView:
    """Return a delivery. Raise `NotFound` if the actor has no access to it."""
    require_permission(actor, Permission.correspondence_read)
    row = session.scalar(_select_deliveries(actor).where(Delivery.id == delivery_id))
    if row is None:
        raise NotFound
    _require_access(session, actor, row.issue_id)
    return _to_delivery_view(session, actor, row)


def get_response(session: Session, actor: Actor, *, response_id: str) -> ResponseView:
    """Return a response. Raise `NotFound` if the actor has no access to it."""
    require_permission(actor, Permission.correspondence_read)
    row = session.scalar(_select_responses(actor).where(Response.id == response_id))
    if row is None:
        raise NotFound
    _require_access(session, actor, row.issue_id)
    return _to_response_view(session, actor, row)


# --- Deliveries ---


def prepare_delivery(
    session: Session,
    actor: Actor,
    *,
    issue_id: str,
    channel: DeliveryChannel,
    to_text: str,
    tracking: str | None = None,
    note: str | None = None,
) -> DeliveryView:
    """Record a planned delivery of a letter by *channel*. Raise `Conflict` if it is not sealed yet."""
    require_permission(actor, Permission.delivery_record)
    issue = _require_sealed(get_correspondence_issue(session, actor, issue_id=issue_id, for_delivery=True))
    row = Delivery(
        id=new_id(),
        issue_id=issue.id,
        channel=channel,
        state=DeliveryState.prepared,
        to_text=validators.validate_required_text("to_text", to_text),
        tracking=validators.validate_optional_text("tracking", tracking, 200),
        note=validators.validate_optional_text("note", note),
        prepared_at=actor.at,
        prepared_by=actor.person_id,
    )
    session.add(row)
    session.flush()
    hide_secret_entry(session, actor, row, row.to_text, row.tracking)
    log_delivery(session, actor, row, "prepared")
    return build_delivery_view(actor, row)


def dispatch_delivery(
    session: Session,
    actor: Actor,
    *,
    delivery_id: str,
    at: datetime,
    tracking: str | None = None,
    slip: Attachment | None = None,
) -> DeliveryView:
    """Record that a delivery was sent at *at* (timezone-aware, not in the future).

    The evidence is the carrier's tracking number or *slip*, a proof of dispatch. Raise `ValidationError` if
    there is neither.
    """
    delivery = _dispatch(session, actor, delivery_id=delivery_id, at=at, tracking=tracking, slip=slip)
    if delivery.slip is None and delivery.tracking is None:
        raise ValidationError(
            [FieldError("tracking", msg("Enter a tracking number or upload proof of dispatch."))]
        )
    return delivery


def record_delivery(session: Session, actor: Actor, *, issue_id: str, sent: ManualDelivery) -> DeliveryView:
    """Record a delivery that staff made, with or without evidence. Raise `Conflict` until it is sealed."""
    prepared = prepare_delivery(
        session, actor, issue_id=issue_id, channel=sent.channel, to_text=sent.to_text, note=sent.note
    )
    return _dispatch(
        session, actor, delivery_id=prepared.id, at=sent.at, tracking=sent.tracking, slip=sent.slip
    )


def _dispatch(
    session: Session,
    actor: Actor,
    *,
    delivery_id: str,
    at: datetime,
    tracking: str | None,
    slip: Attachment | None,
) -> DeliveryView:
    require_permission(actor, Permission.delivery_record)
    row = _lock_delivery(session, actor, delivery_id)
    row.note = None if row.is_outcome_unknown else row.note
    row.state = transition(DELIVERY_TRANSITIONS, row.state, DeliveryState.dispatched, msg("This delivery"))
    row.dispatched_at = validators.validate_time_since_letter(
        "at", at, actor.at, _get_issue(session, actor, row.issue_id)
    )
    row.dispatched_by = actor.person_id
    row.tracking = validators.validate_optional_text("tracking", tracking, 200) or row.tracking
    if slip is not None:
        row.slip_digest, row.slip_name = slip.digest, slip.name
    hide_secret_entry(session, actor, row, tracking)
    log_delivery(session, actor, row, "dispatched")
    return build_delivery_view(actor, row)


def confirm_delivery(
    session: Session, actor: Actor, *, delivery_id: str, at: datetime, proof: Attachment | None
) -> DeliveryView:
    """Record that arrival was confirmed at *at*. *proof* is an optional receipt or reply."""
    require_permission(actor, Permission.delivery_record)
    row = _lock_delivery(session, actor, delivery_id)
    if row.is_outcome_unknown:
        _record_copies_as_sent(session, actor, row)
    row.state = transition(DELIVERY_TRANSITIONS, row.state, DeliveryState.confirmed, msg("This delivery"))
    row.confirmed_at = _validate_outcome_time(row, at, actor.at)
    if proof is not None:
        # Files are shared by digest, so a second name for the same file would never be searched.
        row.proof_digest, row.proof_name = proof.digest, row.file_names.get(proof.digest, proof.name)
    log_delivery(session, actor, row, "confirmed")
    return build_delivery_view(actor, row)


def _record_copies_as_sent(session: Session, actor: Actor, arrived: Delivery) -> None:
    """One request carried an email to all its addresses, so if it reached one, it was sent to all.

    The keys of its messages share a prefix. Before 2.0, only the time and the texts identify the email.
    """
    prefix = (arrived.message_key or "").rpartition(":")[0]
    query = sa.select(Delivery).where(
        Delivery.state == DeliveryState.prepared,
        Delivery.message_key.startswith(prefix, autoescape=True),
        Delivery.prepared_at == arrived.prepared_at,
        Delivery.cover_note == arrived.cover_note,
        Delivery.subject == arrived.subject,
    )
    for row in session.scalars(query.order_by(Delivery.id).with_for_update(of=Delivery)).all():
        row.state = transition(
            DELIVERY_TRANSITIONS, row.state, DeliveryState.dispatched, msg("This delivery")
        )
        row.dispatched_at, row.dispatched_by, row.note = row.prepared_at, row.prepared_by, None
        log_delivery(session, actor, row, "dispatched")


def fail_delivery(
    session: Session, actor: Actor, *, delivery_id: str, at: datetime, note: str
) -> DeliveryView:
    """Record that a delivery failed, and why. Another attempt is a separate delivery."""
    require_permission(actor, Permission.delivery_record)
    row = _lock_delivery(session, actor, delivery_id)
    state = DeliveryState.queued if row.is_outcome_unknown else row.state
    row.state = transition(DELIVERY_TRANSITIONS, state, DeliveryState.failed, msg("This delivery"))
    row.failed_at = _validate_outcome_time(row, at, actor.at)
    row.note = validators.validate_required_text("note", note)
    log_delivery(session, actor, row, "failed")
    return build_delivery_view(actor, row)


def _validate_outcome_time(row: Delivery, at: datetime, now: datetime) -> datetime:
    """Compare by the minute, because the forms have no seconds."""
    if row.dispatched_at is not None and at < row.dispatched_at.replace(second=0, microsecond=0):
        raise ValidationError([FieldError("at", msg("The date cannot be before the dispatch date."))])
    return validators.validate_past_time("at", at, now)


def log_delivery(session: Session, actor: Actor, row: Delivery, verb: str) -> None:
    """Log a change of state without the address or tracking number, which may identify a person."""
    payload = {
        "issue": row.issue_id,
        "channel": row.channel.value,
        "proof": row.proof_digest,
        "slip": row.slip_digest,
    }
    log.append(session, actor, f"correspondence:delivery:{verb}", row.id, payload)


# --- Responses ---


def record_response(
    session: Session,
    actor: Actor,
    *,
    issue_id: str,
    received_at: datetime,
    from_text: str,
    summary: str,
    assessed: Mapping[int, Assessment],
    file: Attachment | None = None,
) -> ResponseView:
    """Record a response from the addressee, with an assessment for any of the letter's demands.

    Only staff can see it until `response_sharing.share_response` is called.
    Raise `ValidationError` if an assessment refers to an unknown demand.
    """
    require_permission(actor, Permission.response_record)
    issue = _require_sealed(get_correspondence_issue(session, actor, issue_id=issue_id))
    _validate_assessments(get_demands(session, issue), assessed)
    row = Response(
        id=new_id(),
        issue_id=issue.id,
        received_at=validators.validate_time_since_letter("received_at", received_at, actor.at, issue),
        from_text=validators.validate_required_text("from_text", from_text),
        summary=validators.validate_required_text("summary", summary),
        file_digest=file.digest if file else None,
        file_name=file.name if file else None,
        assessed={str(number): value.value for number, value in assessed.items()},
        recorded_at=actor.at,
        recorded_by=actor.person_id,
    )
    session.add(row)
    session.flush()
    payload = {"issue": issue.id, "assessed": row.assessed, "file": row.file_digest}
    log.append(session, actor, "correspondence:response:recorded", row.id, payload)
    return build_response_view(actor, row)


def _validate_assessments(demands: Iterable[Demand], assessed: Mapping[int, Assessment]) -> None:
    numbers = {demand.number for demand in demands}
    if unknown := [
        FieldError(f"demand {number}", msg("Demand not found in this letter."))
        for number in sorted(assessed.keys() - numbers)
    ]:
        raise ValidationError(unknown)


# --- Helpers ---


def may_read_entries(session: Session, actor: Actor, issue_id: str) -> bool:
    """Return True if the actor may read a letter's deliveries and shared responses."""
    try:
        _require_access(session, actor, issue_id)
    except NotFound:
        return False
    return True


def _require_access(session: Session, actor: Actor, issue_id: str) -> MemberAccess:
    """Return the actor's access level for a letter's deliveries and responses, or raise `NotFound`."""
    # Use the system actor, because a member that joined after the roll was frozen also has access.
    campaign_id = letters.get_issue(session, system_actor(actor.at), issue_id).campaign_id
    require_participant(session, actor, campaign_id)
    access = get_reader_access(session, actor, campaign_id)
    if access is None or access is MemberAccess.standing:
        raise NotFound
    if actor.member_id is not None:
        issues = letters.list_campaign_issues(session, campaign_id)
        if all(issue.id != issue_id for issue in limit_to_signed_recipients(session, actor, issues)):
            raise NotFound
    return access


def _get_issue(session: Session, actor: Actor, issue_id: str) -> IssueView:
    require_permission(actor, Permission.correspondence_read)
    return letters.get_issue(session, actor, issue_id)


def _require_sealed(issue: IssueView) -> IssueView:
    if issue.state not in _SEALED_STATES:
        raise Conflict(msg("You can only record deliveries and responses after the letter is sealed."))
    return issue


def _lock_delivery(session: Session, actor: Actor, delivery_id: str) -> Delivery:
    row = db.lock_row(session, Delivery, delivery_id)
    _require_access(session, actor, row.issue_id)
    if row.void_reason:
        raise Conflict(msg("This entry has been voided."))
    if row.state in {DeliveryState.queued, DeliveryState.test_inbox}:
        raise Conflict(msg("The portal records the outcome of this email itself."))
    return row
