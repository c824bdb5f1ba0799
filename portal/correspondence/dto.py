"""Immutable views of correspondence rows, for pages and other packages."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from portal.core.actor import Actor
from portal.correspondence.demand_status import Assessment, DemandStatus
from portal.correspondence.edition_files import has_unsealed_copy
from portal.correspondence.models import (
    Delivery,
    DeliveryChannel,
    DeliveryState,
    Inquiry,
    InquiryState,
    MemberAccess,
    Response,
)
from portal.identity.people.email_addresses import address_key
from portal.letters.dto import IssueView


@dataclass(frozen=True)
class Attachment:
    """A file in the file store: its original name and its digest."""

    name: str
    digest: str


@dataclass(frozen=True, kw_only=True)
class ManualDelivery:
    """How, to whom and when staff sent a letter themselves. ``slip`` is the proof of dispatch."""

    channel: DeliveryChannel
    to_text: str
    at: datetime
    tracking: str | None = None
    slip: Attachment | None = None
    note: str | None = None


@dataclass(frozen=True, kw_only=True)
class DeliveryView:
    """A delivery. Times are UTC. ``note`` and ``dispatched_by`` (a person ID) are None for members.

    ``slip`` is the proof of dispatch, and ``proof`` is the proof of arrival. ``subject`` and ``cover_note``
    are those of an email that the portal sent, and None for members. Nor do they get its ``exhibit_files``.
    ``is_further`` marks an email in which staff wrote again about a letter that had been sent.
    ``is_enclosed`` marks a supplement that went in its letter's email. See `mark_enclosed`.
    ``unsealed_copy`` is the current copy, if the email had it in place of any sealed file.
    """

    id: str
    issue_id: str
    channel: DeliveryChannel
    state: DeliveryState
    to_text: str
    tracking: str | None
    note: str | None
    proof: Attachment | None
    prepared_at: datetime
    dispatched_at: datetime | None
    confirmed_at: datetime | None
    failed_at: datetime | None
    slip: Attachment | None
    dispatched_by: str | None
    is_copy: bool = False
    subject: str | None = None
    cover_note: str | None = None
    void_reason: str | None = None
    is_public_edition: bool = False
    is_outcome_unknown: bool = False
    exhibit_files: tuple[Attachment, ...] = ()
    is_further: bool = False
    is_slip_shared: bool = False
    is_proof_shared: bool = False
    is_enclosed: bool = False
    unsealed_copy: Attachment | None = None

    @property
    def email_key(self) -> tuple[datetime, str, str | None]:
        """What the deliveries of a letter and its supplements share if they went in one email."""
        return self.prepared_at, self.to_text, self.subject


def mark_enclosed(deliveries: Sequence[DeliveryView], issues: Sequence[IssueView]) -> list[DeliveryView]:
    """Return a case's deliveries with ``is_enclosed`` set. The letter's delivery represents such an email.

    Leave out a supplement that an earlier release recorded for an email that had only the unsealed copy.
    """
    letter_ids = {issue.id for issue in issues if not issue.supplements}
    emails = {one.email_key: one for one in deliveries if one.subject and one.issue_id in letter_ids}
    marked = []
    for one in deliveries:
        if one.issue_id in letter_ids or one.email_key not in emails:
            marked.append(one)
        elif not emails[one.email_key].unsealed_copy:
            marked.append(replace(one, is_enclosed=True))
    return marked


def is_correction(later: DeliveryView, failed: DeliveryView, deliveries: Sequence[DeliveryView]) -> bool:
    """Return whether *later* takes the place of the delivery that *failed*, given the other *deliveries*.

    It does if it goes to the same address, goes another way, or repeats the email to a new address.
    The edition may differ only if the email reached nobody.
    """
    if not failed.failed_at or later.issue_id != failed.issue_id:
        return False
    if later.prepared_at <= max(failed.prepared_at, failed.failed_at):
        return False
    if not later.subject or address_key(later.to_text) == address_key(failed.to_text):
        return True
    tried = [
        one
        for one in deliveries
        if (one.issue_id, one.is_copy) == (failed.issue_id, failed.is_copy)
        and one.prepared_at < later.prepared_at
        and (one.prepared_at >= failed.prepared_at or not failed.is_further)
    ]
    known = [one for one in tried if not one.failed_at or one.prepared_at == failed.prepared_at]
    return (
        later.is_copy == failed.is_copy
        and (failed.is_further or not later.is_further)
        and (later.is_public_edition == failed.is_public_edition or all(one.failed_at for one in tried))
        and address_key(later.to_text) not in {address_key(one.to_text) for one in known}
    )


def list_failures(deliveries: Sequence[DeliveryView]) -> tuple[DeliveryView, ...]:
    """Return the failed deliveries that have not been corrected. To give up on one, staff void it."""
    return tuple(
        failed
        for failed in deliveries
        if failed.failed_at
        and not failed.is_enclosed
        and not any(is_correction(later, failed, deliveries) for later in deliveries)
    )


def list_unknown_outcomes(deliveries: Sequence[DeliveryView]) -> tuple[DeliveryView, ...]:
    """Return the emails that may or may not have been sent, and that no new attempt has followed."""
    latest = max((delivery.prepared_at for delivery in deliveries), default=None)
    return tuple(one for one in deliveries if one.is_outcome_unknown and one.prepared_at == latest)


@dataclass(frozen=True, kw_only=True)
class ResponseView:
    """A response from the addressee. ``assessed`` is keyed by demand number, and may omit any demand."""

    id: str
    issue_id: str
    received_at: datetime
    from_text: str
    summary: str
    file: Attachment | None
    assessed: Mapping[int, Assessment]
    void_reason: str | None = None
    is_shared: bool = False
    is_file_shared: bool = False


@dataclass(frozen=True, kw_only=True)
class InquiryView:
    """A member's inquiry."""

    id: str
    campaign_id: str
    member_id: str
    state: InquiryState
    text: str
    url: str | None
    answer: str | None
    raised_at: datetime
    forwarded_at: datetime | None
    answered_at: datetime | None
    by_staff: bool = False


@dataclass(frozen=True, kw_only=True)
class IssueCorrespondence:
    """The deliveries, responses and demand statuses of one letter. Only staff get voided entries."""

    issue: IssueView
    deliveries: tuple[DeliveryView, ...]
    responses: tuple[ResponseView, ...]
    demands: tuple[DemandStatus, ...]
    voided_deliveries: tuple[DeliveryView, ...] = ()
    voided_responses: tuple[ResponseView, ...] = ()

    @property
    def is_delivered(self) -> bool:
        """Whether the letter has been sent to its recipient, and is not known to have failed."""
        sent = {DeliveryState.dispatched, DeliveryState.confirmed}
        return any(delivery.state in sent and not delivery.is_copy for delivery in self.deliveries)

    @property
    def is_queued(self) -> bool:
        """Whether an email with the letter is waiting for the mail server."""
        return any(delivery.state is DeliveryState.queued for delivery in self.deliveries)

    @property
    def needs_sending(self) -> bool:
        """Whether the letter is in force, has a recipient, and is neither delivered nor on its way."""
        return self.issue.is_in_force and not (self.issue.is_statement or self.is_delivered or self.is_queued)

    @property
    def unknown_outcomes(self) -> tuple[DeliveryView, ...]:
        """The emails about which staff must decide. See `list_unknown_outcomes`."""
        return list_unknown_outcomes(self.deliveries)

    @property
    def failures(self) -> tuple[DeliveryView, ...]:
        """The failed deliveries that have not been corrected."""
        return list_failures(self.deliveries)


@dataclass(frozen=True)
class CorrespondenceView:
    """A campaign's correspondence, limited to what the actor may see."""

    campaign_id: str
    issues: tuple[IssueCorrespondence, ...]
    inquiries: tuple[InquiryView, ...]
    member_access: MemberAccess
    """The access level that the campaign gives its members."""
    demands: tuple[DemandStatus, ...] = ()
    """The demands of the letters in force, each once, as first made."""

    @property
    def unshared_responses(self) -> list[ResponseView]:
        """The responses that only staff know of."""
        return [response for letter in self.issues for response in letter.responses if not response.is_shared]


def _build_attachment(name: str | None, digest: str | None, is_visible: bool) -> Attachment | None:
    return Attachment(name or digest, digest) if digest and is_visible else None


def build_delivery_view(actor: Actor, row: Delivery) -> DeliveryView:
    """Convert a row to a `DeliveryView`, omitting what the actor may not see."""
    files = [Attachment(**file) for file in row.exhibit_files or () if actor.is_staff]
    unsealed_copy = files.pop(0) if files and has_unsealed_copy(row) else None
    return DeliveryView(
        id=row.id,
        issue_id=row.issue_id,
        channel=row.channel,
        state=row.state,
        to_text=row.to_text,
        tracking=row.tracking
        if actor.is_staff or not row.subject
        else None,  # For an email, it is the Message-ID.
        note=row.note if actor.is_staff else None,
        proof=_build_attachment(row.proof_name, row.proof_digest, actor.is_staff or row.is_proof_shared),
        prepared_at=row.prepared_at,
        dispatched_at=row.dispatched_at,
        confirmed_at=row.confirmed_at,
        failed_at=row.failed_at,
        slip=_build_attachment(row.slip_name, row.slip_digest, actor.is_staff or row.is_slip_shared),
        dispatched_by=row.dispatched_by if actor.is_staff else None,
        is_copy=bool(row.is_copy),
        subject=row.subject if actor.is_staff else None,
        cover_note=row.cover_note if actor.is_staff else None,
        void_reason=row.void_reason,
        is_public_edition=actor.is_staff and bool(row.is_public_edition),
        is_outcome_unknown=row.is_outcome_unknown,
        exhibit_files=tuple(files),
        unsealed_copy=unsealed_copy,
        is_further=bool(row.is_further),
        is_slip_shared=row.is_slip_shared,
        is_proof_shared=row.is_proof_shared,
    )


def build_response_view(actor: Actor, row: Response) -> ResponseView:
    """Convert a row to a `ResponseView`, omitting a file that the actor may not download."""
    assessed = {int(number): Assessment(value) for number, value in row.assessed.items()}
    return ResponseView(
        id=row.id,
        issue_id=row.issue_id,
        received_at=row.received_at,
        from_text=row.from_text,
        summary=row.summary,
        file=_build_attachment(row.file_name, row.file_digest, actor.is_staff or row.is_file_shared),
        assessed=assessed,
        void_reason=row.void_reason,
        is_shared=row.is_shared_with_members,
        is_file_shared=row.is_file_shared,
    )


def build_inquiry_view(row: Inquiry) -> InquiryView:
    """Convert a row to an `InquiryView`."""
    return InquiryView(
        id=row.id,
        campaign_id=row.campaign_id,
        member_id=row.member_id,
        state=row.state,
        text=row.text,
        url=row.url,
        answer=row.answer,
        raised_at=row.raised_at,
        forwarded_at=row.forwarded_at,
        answered_at=row.answered_at,
        by_staff=bool(row.by_staff),
    )
