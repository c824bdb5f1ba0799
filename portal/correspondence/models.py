"""Models for deliveries, responses, inquiries and negotiation mandates. Private to this package."""

from datetime import datetime
from enum import StrEnum
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, column_property, mapped_column

from portal.db import PERMANENT_FILES, Base, Digest, Id, Instant, Json, append_only, enum_type


class DeliveryChannel(StrEnum):
    """How a letter is delivered to its addressee."""

    email = "email"
    courier = "courier"
    registered_post = "registered_post"
    web_form = "web_form"
    agent = "agent"
    post = "post"
    by_hand = "by_hand"


class DeliveryState(StrEnum):
    """The state of a delivery.

    The portal's own email is `queued` until a mail server accepts it. Without a mail server it ends in
    `test_inbox`, and has reached nobody. If it may or may not have been sent, it is `prepared` until staff
    record what happened.
    """

    prepared = "prepared"
    dispatched = "dispatched"
    confirmed = "confirmed"
    failed = "failed"
    queued = "queued"
    test_inbox = "test_inbox"


DELIVERY_TRANSITIONS: Final = {
    DeliveryState.prepared: frozenset({DeliveryState.dispatched}),
    DeliveryState.queued: frozenset(
        {DeliveryState.dispatched, DeliveryState.test_inbox, DeliveryState.failed, DeliveryState.prepared}
    ),
    DeliveryState.test_inbox: frozenset({DeliveryState.failed}),
    DeliveryState.dispatched: frozenset({DeliveryState.confirmed, DeliveryState.failed}),
    DeliveryState.confirmed: frozenset[DeliveryState](),
    DeliveryState.failed: frozenset[DeliveryState](),
}


class InquiryState(StrEnum):
    """The state of a member's complaint about a product's output."""

    open = "open"
    forwarded = "forwarded"
    answered = "answered"


INQUIRY_TRANSITIONS: Final = {
    InquiryState.open: frozenset({InquiryState.forwarded, InquiryState.answered}),
    InquiryState.forwarded: frozenset({InquiryState.answered}),
    InquiryState.answered: frozenset[InquiryState](),
}


class MemberAccess(StrEnum):
    """What members may see, cumulatively: demand statuses, then deliveries, summaries and shared files."""

    standing = "standing"
    summaries = "summaries"


class VoidedEntry(Base):
    """Marks a delivery, response or note as mistaken. The log records who voided it, and when."""

    __tablename__ = "voided_entry"

    entry_id: Mapped[str] = mapped_column(Id, primary_key=True, comment="a delivery, response or case note")
    reason: Mapped[str] = mapped_column(sa.Text, comment="visible only to staff")


def _map_void_reason(entry_id: Mapped[str]) -> Mapped[Any]:
    reason = sa.select(VoidedEntry.reason).where(VoidedEntry.entry_id == entry_id)
    return column_property(reason.correlate_except(VoidedEntry).scalar_subquery(), expire_on_flush=False)


class SharedEntryFile(Base):
    """Marks a file that members may download. The log records who shared it, and when."""

    __tablename__ = "shared_entry_file"

    entry_id: Mapped[str] = mapped_column(Id, primary_key=True, comment="a response or delivery")
    digest: Mapped[str] = mapped_column(Digest, primary_key=True, comment="digest of the file")


def _map_is_shared(entry_id: Mapped[str], digest: Mapped[str | None]) -> Mapped[bool]:
    found = sa.exists().where(SharedEntryFile.entry_id == entry_id, SharedEntryFile.digest == digest)
    return column_property(found.correlate_except(SharedEntryFile), expire_on_flush=False)


class Delivery(Base):
    """One dispatch of an issued letter through one channel, with its evidence.

    An email from the portal has one row for each address and attached letter, and its Message-ID as
    ``tracking``.
    """

    __tablename__ = "delivery"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    issue_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("letter_issue.id"), index=True)
    channel: Mapped[DeliveryChannel] = mapped_column(enum_type(DeliveryChannel, "delivery_channel"))
    state: Mapped[DeliveryState] = mapped_column(enum_type(DeliveryState, "delivery_state"))
    to_text: Mapped[str] = mapped_column(sa.Text, comment="to whom and where, as written on the envelope")
    tracking: Mapped[str | None] = mapped_column(sa.String(200), comment="number given by the carrier")
    note: Mapped[str | None] = mapped_column(sa.Text, comment="staff's note, or the reason for a failure")
    proof_digest: Mapped[str | None] = mapped_column(
        Digest, comment="digest of the proof file", info=PERMANENT_FILES
    )
    proof_name: Mapped[str | None] = mapped_column(sa.String(255), comment="original name of the proof file")
    prepared_at: Mapped[datetime] = mapped_column(Instant)
    prepared_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    dispatched_at: Mapped[datetime | None] = mapped_column(Instant, comment="when it was dispatched")
    dispatched_by: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("person.id"), comment="who recorded the dispatch"
    )
    confirmed_at: Mapped[datetime | None] = mapped_column(Instant, comment="when its arrival was confirmed")
    failed_at: Mapped[datetime | None] = mapped_column(Instant)
    slip_digest: Mapped[str | None] = mapped_column(
        Digest, comment="digest of the proof of dispatch", info=PERMANENT_FILES
    )
    slip_name: Mapped[str | None] = mapped_column(
        sa.String(255), comment="original file name of the proof of dispatch"
    )
    message_key: Mapped[str | None] = mapped_column(
        sa.String(160), comment="outbox key of the email, if the portal sent it"
    )
    is_copy: Mapped[bool | None] = mapped_column(comment="true for a Cc address")
    subject: Mapped[str | None] = mapped_column(sa.Text, comment="as sent in the portal's email")
    cover_note: Mapped[str | None] = mapped_column(sa.Text, comment="as sent in the portal's email")
    is_public_edition: Mapped[bool | None] = mapped_column(
        comment="true if the portal emailed the public edition"
    )
    exhibit_files: Mapped[Any] = mapped_column(
        Json,
        nullable=True,
        comment="name and digest of each exhibit's file that the portal's email attached",
        info=PERMANENT_FILES,
    )
    """Also lists the current copy, if the email had it. Nothing else refers to that file."""
    is_further: Mapped[bool | None] = mapped_column(
        comment="true if staff wrote again about a letter that had been sent"
    )
    void_reason: Mapped[str | None] = _map_void_reason(id)  # noqa: A003 - the column
    is_slip_shared: Mapped[bool] = _map_is_shared(id, slip_digest)  # noqa: A003 - the column
    is_proof_shared: Mapped[bool] = _map_is_shared(id, proof_digest)  # noqa: A003 - the column

    @property
    def file_names(self) -> dict[str | None, str | None]:
        """The names of the proofs, by digest."""
        return {self.slip_digest: self.slip_name, self.proof_digest: self.proof_name}

    @property
    def is_outcome_unknown(self) -> bool:
        """Whether this is an email from the portal that may or may not have been sent."""
        return self.state is DeliveryState.prepared and self.message_key is not None


class SharedResponse(Base):
    """Marks a response that members may know of. The log records who shared it, and when."""

    __tablename__ = "shared_response"

    response_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("response.id"), primary_key=True)


class Response(Base):
    """A response from the addressee, as received. Later responses do not change it."""

    __tablename__ = "response"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    issue_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("letter_issue.id"), index=True)
    received_at: Mapped[datetime] = mapped_column(Instant)
    from_text: Mapped[str] = mapped_column(sa.Text, comment="the sender's name, as they gave it")
    summary: Mapped[str] = mapped_column(sa.Text, comment="staff's summary")
    file_digest: Mapped[str | None] = mapped_column(
        Digest, comment="digest of the received file", info=PERMANENT_FILES
    )
    file_name: Mapped[str | None] = mapped_column(sa.String(255), comment="name of the received file")
    assessed: Mapped[Any] = mapped_column(
        Json, comment="by demand number as text: met, partly, refused or unanswered"
    )
    recorded_at: Mapped[datetime] = mapped_column(Instant)
    recorded_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    void_reason: Mapped[str | None] = _map_void_reason(id)  # noqa: A003 - the column
    is_shared_with_members: Mapped[bool] = column_property(
        sa.exists().where(SharedResponse.response_id == id).correlate_except(SharedResponse),  # noqa: A003 - the column
        expire_on_flush=False,
    )
    is_file_shared: Mapped[bool] = _map_is_shared(id, file_digest)  # noqa: A003 - the column

    @property
    def file_names(self) -> dict[str | None, str | None]:
        """The name of the file, by digest."""
        return {self.file_digest: self.file_name}


class CaseNote(Base):
    """An event outside the portal, such as a meeting. The log records who entered it, and when."""

    __tablename__ = "case_note"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), index=True)
    at: Mapped[datetime] = mapped_column(Instant, comment="when the event took place")
    text: Mapped[str] = mapped_column(sa.Text, comment="visible only to staff")
    file_digest: Mapped[str | None] = mapped_column(
        Digest, comment="digest of the file", info=PERMANENT_FILES
    )
    file_name: Mapped[str | None] = mapped_column(sa.String(255), comment="original file name")
    void_reason: Mapped[str | None] = _map_void_reason(id)  # noqa: A003 - the column


class DemandLink(Base):
    """Staff's decision on which earlier demand, if any, a letter's demand repeats."""

    __tablename__ = "demand_link"

    issue_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("letter_issue.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False, comment="as printed")
    repeats: Mapped[str] = mapped_column(sa.String(60), comment="an earlier demand's key, or empty")


class Inquiry(Base):
    """A member's own claim about an output, which the secretariat forwards and tracks until answered."""

    __tablename__ = "inquiry"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), index=True)
    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"), index=True)
    state: Mapped[InquiryState] = mapped_column(enum_type(InquiryState, "inquiry_state"))
    text: Mapped[str] = mapped_column(sa.Text, comment="the member's claim")
    url: Mapped[str | None] = mapped_column(sa.Text, comment="where the output can be seen")
    answer: Mapped[str | None] = mapped_column(sa.Text, comment="staff's answer")
    raised_at: Mapped[datetime] = mapped_column(Instant)
    raised_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    by_staff: Mapped[bool | None] = mapped_column(comment="true: staff entered it for the member")
    forwarded_at: Mapped[datetime | None] = mapped_column(Instant)
    answered_at: Mapped[datetime | None] = mapped_column(Instant)


class InquiryExhibit(Base):
    """A file attached to an inquiry. Unlike a campaign exhibit, it is hidden from other members."""

    __tablename__ = "inquiry_exhibit"

    inquiry_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("inquiry.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False, comment="from 1")
    file_digest: Mapped[str] = mapped_column(Digest, comment="digest of the file", info=PERMANENT_FILES)
    file_name: Mapped[str] = mapped_column(sa.String(255), comment="original file name")


class MemberAccessSetting(Base):
    """A campaign's member access level. Without a row, it is `MemberAccess.summaries`."""

    __tablename__ = "correspondence_sight"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    sight: Mapped[MemberAccess] = mapped_column(enum_type(MemberAccess, "sight"))


class NegotiationMandate(Base):
    """A member's grant or revocation of the mandate to negotiate. The latest row applies."""

    __tablename__ = "negotiation_mandate"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False, comment="from 1")
    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"))
    given: Mapped[bool] = mapped_column(comment="false: revoked")
    words: Mapped[str] = mapped_column(sa.Text, comment="the mandate's wording, as displayed")
    at: Mapped[datetime] = mapped_column(Instant)
    placed_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    evidence: Mapped[Any] = mapped_column(Json, nullable=True, comment="as in a sign-off; null before 0.4")


class NegotiationOpinion(Base):
    """Counsel's opinion on whether an exact set of members may negotiate jointly. The latest applies."""

    __tablename__ = "negotiation_opinion"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False, comment="from 1")
    circle: Mapped[str] = mapped_column(
        Digest, comment="digest of the IDs of the members with a current mandate"
    )
    cleared: Mapped[bool] = mapped_column(comment="false: refused")
    reason: Mapped[str] = mapped_column(sa.Text, comment="counsel's reason")
    outside_counsel: Mapped[str | None] = mapped_column(sa.Text, comment="who gave it, if staff recorded it")
    at: Mapped[datetime] = mapped_column(Instant)
    decided_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))


append_only(CaseNote.__table__)
append_only(VoidedEntry.__table__)
append_only(InquiryExhibit.__table__)
append_only(NegotiationMandate.__table__)
append_only(NegotiationOpinion.__table__)
append_only(Response.__table__)
append_only(
    Delivery.__table__,
    but=(
        *("state", "tracking", "note", "proof_digest", "proof_name", "slip_digest", "slip_name"),
        *("dispatched_at", "dispatched_by", "confirmed_at", "failed_at"),
    ),
)
