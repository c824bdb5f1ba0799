"""Database models for campaigns and their participants. Private to this package."""

from datetime import datetime
from enum import StrEnum
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.core.letter.addressee import Addressee, ShortNames
from portal.db import Base, Id, Instant, Json, append_only, enum_type


class Stage(StrEnum):
    """A campaign's stage, from first contact with the addressee to litigation or settlement."""

    outreach = "outreach"
    letter = "letter"
    regulator = "regulator"
    litigation = "litigation"
    settlement = "settlement"


STAGE_TRANSITIONS: Final = {
    Stage.outreach: frozenset({Stage.letter, Stage.settlement}),
    Stage.letter: frozenset({Stage.regulator, Stage.litigation, Stage.settlement}),
    Stage.regulator: frozenset({Stage.litigation, Stage.settlement}),
    Stage.litigation: frozenset({Stage.settlement}),
    Stage.settlement: frozenset({Stage.litigation}),  # Talks can fail.
}


class ParticipationState(StrEnum):
    """The state of a member's participation in a campaign."""

    invited = "invited"
    joined = "joined"
    declined = "declined"
    left = "left"


PARTICIPATION_TRANSITIONS: Final = {
    ParticipationState.invited: frozenset({ParticipationState.joined, ParticipationState.declined}),
    ParticipationState.joined: frozenset({ParticipationState.left}),
    # A member that declined may still join later.
    ParticipationState.declined: frozenset({ParticipationState.joined}),
    ParticipationState.left: frozenset[ParticipationState](),
}


class Campaign(Base):
    """A matter on which the association writes to an addressee."""

    __tablename__ = "campaign"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    title: Mapped[Any] = mapped_column(Json, comment="by language")
    addressee: Mapped[Addressee] = mapped_column(
        Json, comment="names, office, person, address (lines) by language; language; email"
    )
    summary: Mapped[Any] = mapped_column(Json, comment="what it is about, for members, by language")
    stage: Mapped[Stage] = mapped_column(enum_type(Stage, "stage"))
    order_rule: Mapped[str] = mapped_column(sa.String(32), comment="order of the signatories in its letters")
    search_key: Mapped[str] = mapped_column(
        sa.Text,
        server_default=sa.text("''"),
        comment="title and addressee's names: portal.core.normalization.build_search_text",
    )
    created_at: Mapped[datetime] = mapped_column(Instant)
    created_by: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("person.id"), comment="null: done automatically"
    )
    collects_works: Mapped[bool] = mapped_column(
        server_default=sa.true(), comment="whether members submit works lists"
    )
    strict: Mapped[bool] = mapped_column(
        server_default=sa.false(),
        comment="whether it requires strict assurance, whatever the association's setting",
    )
    letter_options: Mapped[Any] = mapped_column(
        Json, nullable=True, comment="contact, numbering and signatory style; null: the defaults"
    )
    exhibits_first: Mapped[bool] = mapped_column(
        server_default=sa.false(), comment="whether the annex of exhibits precedes the schedule of works"
    )
    annex_changes: Mapped[Any] = mapped_column(
        Json, nullable=True, comment="kinds of annex added or removed since a letter was last sent, in order"
    )
    former_recipients: Mapped[list[list[Addressee]] | None] = mapped_column(
        Json, comment="for each earlier recipient of the case, the addressees that its letters print"
    )
    drafted_for: Mapped[Addressee | None] = mapped_column(
        Json, comment="the addressee for which the draft was written, until it is next sent"
    )
    short_names: Mapped[ShortNames | None] = mapped_column(
        Json, comment="the recipients' names that staff chose, by language and address block"
    )
    is_email_outdated: Mapped[bool] = mapped_column(
        server_default=sa.false(), comment="whether the email address was entered for another printed address"
    )


class Participation(Base):
    """A member's participation in a campaign."""

    __tablename__ = "participation"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"), primary_key=True)
    state: Mapped[ParticipationState] = mapped_column(enum_type(ParticipationState, "participation_state"))
    invited_at: Mapped[datetime] = mapped_column(Instant)
    answered_at: Mapped[datetime | None] = mapped_column(
        Instant, comment="when the member joined, declined or left"
    )
    reason: Mapped[str | None] = mapped_column(
        sa.Text, comment="the member's reason for declining or leaving"
    )

    __table_args__ = (sa.Index("ix_participation_member_id", "member_id"),)


class StageMove(Base):
    """A campaign's move to a stage. Litigation and settlement can each be reached more than once."""

    __tablename__ = "stage_move"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    stage: Mapped[Stage] = mapped_column(enum_type(Stage, "stage"), primary_key=True)
    reason: Mapped[str] = mapped_column(sa.Text, comment="reason for the stage change; visible only to staff")
    at: Mapped[datetime] = mapped_column(Instant, primary_key=True)
    moved_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))


append_only(StageMove.__table__)


class CampaignSource(Base):
    """A campaign from which another, or one of its letters, started. See `portal.campaigns.sources`."""

    __tablename__ = "campaign_source"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    source_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    is_linked: Mapped[bool] = mapped_column(
        server_default=sa.false(), comment="whether the campaign was started with Write to someone else"
    )


class HiddenText(Base):
    """A text that staff typed and that members cannot read. See `portal.campaigns.sharing`."""

    __tablename__ = "hidden_text"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    key_hash: Mapped[str] = mapped_column(
        sa.String(64), primary_key=True, comment="SHA-256 of the text or its entry's ID"
    )
    reader_id: Mapped[str | None] = mapped_column(Id, comment="the one member that still sees it")
