"""The chronology of a case: the dated events of all its letters, for pages and documents alike.

`get_chronology` adds the events to what `get_correspondence` lets the reader see. A document for outsiders
uses only `external_events`.
"""

from collections.abc import Iterator, Mapping
from dataclasses import KW_ONLY, dataclass, field, replace
from datetime import date, datetime, time
from functools import partial
from typing import Literal
from zoneinfo import ZoneInfo

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage, msg, multilingual_message
from portal.correspondence import service, signatory_email
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment, CorrespondenceView, IssueCorrespondence
from portal.correspondence.inquiries import get_inquiry_exhibits
from portal.correspondence.labels import ASSESSMENT_LABELS, CHANNEL_LABELS, FAILURE_REASONS, describe_edition
from portal.correspondence.models import CaseNote, NegotiationMandate
from portal.letters.dto import IssueView
from portal.letters.register.queries import get_name_removals, list_notices
from portal.letters.register.withdrawals import list_withdrawal_details
from portal.members.registry.service import roll_members


@dataclass(frozen=True)
class CaseEvent:
    """Something that happened in a case.

    ``kind`` is issued, published, ended, sent, delivered, failed, response, deadline, enquiry, withdrawal,
    name_removed, mandate, stage or note. ``audience`` is the widest group that may learn of it; ``company``
    means only the one concerned. It covers the time, message and ``outcomes`` (by demand number in
    ``issue``), but ``details`` and ``files`` are never for outsiders, and ``staff_note``, which may be a
    member's reason, is not for filing either. ``entry_id`` identifies a delivery, response or note.
    ``is_file_shared`` is None unless staff can share the event's file with members.
    """

    at: datetime
    kind: str
    message: LazyMessage
    details: tuple[str | LazyMessage | None, ...] = ()
    files: tuple[Attachment | None, ...] = ()
    _: KW_ONLY
    audience: Literal["staff", "company", "members", "outsiders"] = "staff"
    issue: IssueView | None = None
    outcomes: Mapping[int, Assessment] = field(default_factory=dict)
    entry_id: str | None = None
    void_reason: str | None = None
    staff_note: str | None = None
    is_file_shared: bool | None = None


@dataclass(frozen=True)
class Chronology:
    """A case's letters and demands (``view``), and its events, oldest first, with times in ``zone``.

    One that ``omits_answers`` has had its responses removed, so their absence means nothing.
    """

    view: CorrespondenceView
    events: tuple[CaseEvent, ...]
    zone: ZoneInfo
    omits_answers: bool = False

    @property
    def latest_response(self) -> CaseEvent | None:
        """The recipient's most recent response that was not voided."""
        responses = [event for event in self.events if event.kind == "response" and not event.void_reason]
        return responses[-1] if responses else None

    @property
    def newest_letters(self) -> list[IssueCorrespondence]:
        """The newest letter in force to each recipient, oldest first. If none is, the last that was."""
        sent = [one for one in self.view.issues if not (one.issue.supplements or one.issue.is_statement)]
        sent = [one for one in sent if one.issue.is_in_force] or sent[-1:]
        newest = {one.issue.recipient_group: one for one in sent}
        return [one for one in sent if newest[one.issue.recipient_group] is one]

    def is_overdue(self, issue: IssueView) -> bool:
        """Return whether a letter's recipient is late in answering.

        A repeated demand stays overdue, so the letter's own deadline must have passed too.
        """
        due = {event.issue.id for event in self.events if event.kind == "deadline" and event.issue}
        overdue = (mention for status in self.view.demands if status.overdue for mention in status.mentions)
        return issue.id in due and any(one.issue.recipient_group == issue.recipient_group for one in overdue)

    @property
    def external_events(self) -> list[CaseEvent]:
        """The events that a document for outsiders may report, without their details and files."""
        return [
            replace(event, details=(), files=(), staff_note=None)
            for event in self.events
            if event.audience == "outsiders" and event.void_reason is None
        ]


def get_chronology(
    session: Session, actor: Actor, *, campaign_id: str, zone: str, today: date | None = None
) -> Chronology:
    """Return what the actor may know of a case. Only staff get voided entries. May raise `NotFound`.

    *zone* is the association's time zone. *today* defaults to the actor's date there.
    """
    local = ZoneInfo(zone)
    today = today or actor.at.astimezone(local).date()
    view = service.get_correspondence(session, actor, campaign_id=campaign_id, today=today)
    events = [event for letter in view.issues for event in iter_letter_events(letter)]
    events += [*_iter_deadlines(view, local, today), *_iter_enquiries(session, actor, view)]
    if actor.is_staff:
        events += _iter_staff_events(session, actor, view)
    localized = (replace(event, at=event.at.astimezone(local)) for event in events)
    return Chronology(view, tuple(sorted(localized, key=_get_position)), local)


def _get_position(event: CaseEvent) -> tuple[date, float]:
    """Order by the minute, as times are typed. Within a day, nothing precedes its letter."""
    sealed_at = event.issue.sealed_at if event.issue else None
    return event.at.date(), max(event.at, sealed_at or event.at).timestamp() // 60


def iter_letter_events(letter: IssueCorrespondence) -> Iterator[CaseEvent]:
    """Yield a letter's own events, deliveries and responses, including voided ones. Times are UTC."""
    issue, reference = letter.issue, letter.issue.reference
    event = partial(CaseEvent, audience="outsiders", issue=issue)
    if issue.sealed_at:
        yield event(issue.sealed_at, "issued", msg("%(reference)s issued", reference=reference))
    for delivery in (*letter.deliveries, *letter.voided_deliveries):
        name = (
            msg("Further email about %(reference)s", reference=reference)
            if delivery.is_further
            else reference
        )
        steps = (
            (delivery.dispatched_at, "sent", msg("%(reference)s sent", reference=name), delivery.slip),
            (
                delivery.confirmed_at,
                "delivered",
                msg("%(reference)s delivered", reference=name),
                delivery.proof,
            ),
            (
                delivery.failed_at,
                "failed",
                msg("%(email)s was not delivered", email=name)
                if delivery.is_further
                else msg("Delivery of %(reference)s failed", reference=reference),
                None,
            ),
        )
        edition = describe_edition(delivery)
        is_staff_note = not (delivery.subject or delivery.failed_at)  # Otherwise, it describes a failure.
        is_shared = {"sent": delivery.is_slip_shared, "delivered": delivery.is_proof_shared}
        details = (
            CHANNEL_LABELS[delivery.channel],
            delivery.to_text,
            edition if delivery.subject else None,  # Only staff know it, and only for the portal's emails.
            *(file.name for file in delivery.exhibit_files),
            delivery.tracking,
            None if is_staff_note else FAILURE_REASONS.get(delivery.note or "", delivery.note),
        )
        yield from (
            event(
                at,
                kind,
                msg("%(event)s (copy)", event=message) if delivery.is_copy else message,
                details,
                (file,),
                audience="staff" if delivery.is_copy else "members" if delivery.failed_at else "outsiders",
                entry_id=delivery.id,
                void_reason=delivery.void_reason,
                staff_note=delivery.note if is_staff_note else None,
                is_file_shared=None if delivery.is_copy else is_shared.get(kind),
            )
            for at, kind, message, file in steps
            if at
        )
    if issue.published_at:
        yield event(issue.published_at, "published", msg("%(reference)s published", reference=reference))
    for response in (*letter.responses, *letter.voided_responses):
        outcomes = (
            msg("Demand %(n)s: %(text)s", n=number, text=ASSESSMENT_LABELS[outcome])
            for number, outcome in sorted(response.assessed.items())
            if outcome is not Assessment.unanswered  # An earlier response may have answered it.
        )
        yield event(
            response.received_at,
            "response",
            msg("Response to %(reference)s received", reference=reference),
            (response.from_text, response.summary or msg("Only staff can see this text."), *outcomes),
            (response.file,),
            audience="outsiders" if response.is_shared else "staff",
            outcomes=response.assessed,
            entry_id=response.id,
            void_reason=response.void_reason,
            is_file_shared=response.is_file_shared if response.is_shared else None,
        )
    if issue.ended_at:
        yield event(
            issue.ended_at,
            "ended",
            msg("%(reference)s is no longer in effect.", reference=reference),
            (issue.end_reason,),
        )


def _iter_deadlines(view: CorrespondenceView, zone: ZoneInfo, today: date) -> Iterator[CaseEvent]:
    """Yield one event for each letter's past deadline. Its time only sorts it last in its day."""
    mentions = [mention for status in view.demands for mention in status.mentions]
    issues = {mention.issue.id: mention.issue for mention in mentions}
    numbers: dict[tuple[str, date], set[int]] = {}
    for mention in mentions:
        if (day := mention.demand.deadline) and day < today and mention.issue.is_in_force:
            numbers.setdefault((mention.issue.id, day), set()).add(mention.demand.number)
    for (issue_id, day), due in numbers.items():
        issue, listed = issues[issue_id], [str(number) for number in sorted(due)]
        message = (
            msg("%(reference)s: deadline for demand %(n)s", reference=issue.reference, n=min(due))
            if len(due) == 1
            else msg(
                "%(reference)s: deadline for demands %(numbers)s",
                reference=issue.reference,
                numbers=multilingual_message({"en": ", ".join(listed), "ja": "・".join(listed)}),
            )
        )
        at = datetime.combine(day, time(23, 59), zone)
        yield CaseEvent(at, "deadline", message, audience="outsiders", issue=issue)


def _iter_enquiries(session: Session, actor: Actor, view: CorrespondenceView) -> Iterator[CaseEvent]:
    companies = roll_members(session, [inquiry.member_id for inquiry in view.inquiries])
    for inquiry, company in zip(view.inquiries, companies, strict=True):
        name = multilingual_message(company.names)
        exhibits = tuple(get_inquiry_exhibits(session, actor, inquiry_id=inquiry.id).values())
        steps = (
            (inquiry.raised_at, msg("Enquiry submitted"), (name, inquiry.text, inquiry.url), exhibits),
            (inquiry.forwarded_at, msg("Enquiry forwarded"), (name,), ()),
            (inquiry.answered_at, msg("Enquiry answered"), (name, inquiry.answer), ()),
        )
        yield from (
            CaseEvent(at, "enquiry", message, details, files, audience="company")
            for at, message, details, files in steps
            if at
        )


def _iter_staff_events(session: Session, actor: Actor, view: CorrespondenceView) -> Iterator[CaseEvent]:
    for issue in (letter.issue for letter in view.issues):
        for gone in list_withdrawal_details(session, actor, issue_id=issue.id)[0]:
            message = msg("Signature withdrawn from %(reference)s", reference=issue.reference)
            name = multilingual_message(gone.names)
            yield CaseEvent(gone.at, "withdrawal", message, (name,), issue=issue, staff_note=gone.reason)
        removals = get_name_removals(list_notices(session, issue.id), "public")
        for company in roll_members(session, list(removals)) if removals else ():
            message = msg("Name removed from the public page of %(reference)s", reference=issue.reference)
            at, name = removals[company.member_id], multilingual_message(company.names)
            yield CaseEvent(at, "name_removed", message, (name,), issue=issue)
    mandates = session.scalars(
        sa.select(NegotiationMandate)
        .filter_by(campaign_id=view.campaign_id)
        .order_by(NegotiationMandate.number)
    ).all()
    companies = roll_members(session, [mandate.member_id for mandate in mandates])
    for mandate, company in zip(mandates, companies, strict=True):
        message = (
            msg("Mandate to negotiate granted") if mandate.given else msg("Mandate to negotiate revoked")
        )
        yield CaseEvent(mandate.at, "mandate", message, (multilingual_message(company.names),))
    for stage, at, reason in campaigns.list_stage_moves(session, view.campaign_id):
        yield CaseEvent(
            at, "stage", msg("New stage: %(stage)s", stage=campaigns.STAGE_LABELS[stage]), staff_note=reason
        )
    for note in session.scalars(
        sa.select(CaseNote).filter_by(campaign_id=view.campaign_id).order_by(CaseNote.id)
    ):
        file = Attachment(note.file_name or "file", note.file_digest) if note.file_digest else None
        is_email = log.find_entry_position(session, signatory_email.LOG_KIND, note.id) is not None
        mailing = log.find_opening(session, signatory_email.LOG_KIND, note.id) if is_email else None
        yield CaseEvent(
            note.at,
            "note",
            msg("Email to the signatories") if is_email else msg("Staff note"),
            (
                signatory_email.describe_count(mailing["content"]["payload"]["companies"])
                if mailing
                else None,
                note.text,
            ),
            (file,),
            entry_id=note.id,
            void_reason=note.void_reason,
        )
