"""Database models for the association, members, seats and invitations. Private to this package."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import date, datetime
from enum import StrEnum
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import PERMANENT_FILES, Base, Digest, Id, Instant, Json, append_only, enum_type
from portal.members.authority_rules import AuthorityKind


class MemberKind(StrEnum):
    """The type of organization that a member is."""

    company = "company"
    association = "association"


class InvitationState(StrEnum):
    """The state of an invitation. Expiry is derived from ``expires_at``."""

    pending = "pending"
    accepted = "accepted"
    declined = "declined"
    redirected = "redirected"
    revoked = "revoked"


INVITATION_MOVES: Mapping[InvitationState, frozenset[InvitationState]] = {
    InvitationState.pending: frozenset(
        {
            InvitationState.accepted,
            InvitationState.declined,
            InvitationState.redirected,
            InvitationState.revoked,
        }
    ),
    InvitationState.accepted: frozenset(),
    InvitationState.declined: frozenset(),
    InvitationState.redirected: frozenset(),
    InvitationState.revoked: frozenset(),
}


class AuthorityState(StrEnum):
    """The state of an authority claim. Expiry is derived from ``valid_until``."""

    claimed = "claimed"
    verified = "verified"
    refused = "refused"
    withdrawn = "withdrawn"


AUTHORITY_MOVES: Mapping[AuthorityState, frozenset[AuthorityState]] = {
    AuthorityState.claimed: frozenset(
        {AuthorityState.verified, AuthorityState.refused, AuthorityState.withdrawn}
    ),
    AuthorityState.verified: frozenset({AuthorityState.withdrawn}),
    AuthorityState.refused: frozenset(),
    AuthorityState.withdrawn: frozenset(),
}


class Association(Base):
    """The association that runs this installation. The table has a single row."""

    __tablename__ = "association"

    id: Mapped[int] = mapped_column(sa.SmallInteger, primary_key=True, autoincrement=False, comment="1")
    names: Mapped[Any] = mapped_column(Json, comment="legal names by language")
    code: Mapped[str] = mapped_column(sa.String(12), comment="begins every reference number, like FCA")
    address: Mapped[Any] = mapped_column(Json, comment="lines of the address by language")
    contact: Mapped[str] = mapped_column(sa.String(320), comment="e-mail address for answers")
    language: Mapped[str] = mapped_column(sa.String(8), comment="BCP 47 tag used where nobody chose one")
    order_rule: Mapped[str] = mapped_column(
        sa.String(32), comment="order of signatories unless a letter says otherwise"
    )
    settings: Mapped[Any] = mapped_column(Json, comment="further choices, by name", info=PERMANENT_FILES)

    __table_args__ = (sa.CheckConstraint("id = 1", name="one_row"),)


class Member(Base):
    """A company, or another association, in the registry; or a supporter (`registry.supporters`)."""

    __tablename__ = "member"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    kind: Mapped[MemberKind] = mapped_column(enum_type(MemberKind, "kind"), comment="company or association")
    slug: Mapped[str | None] = mapped_column(
        sa.String(64), unique=True, comment="the association's own code for it"
    )
    names: Mapped[Any] = mapped_column(Json, comment="legal names by language")
    legal_name: Mapped[str] = mapped_column(
        sa.Text, server_default=sa.text("''"), comment="in any script; may be empty"
    )
    logo: Mapped[Any] = mapped_column(
        Json, nullable=True, comment="describes the stored image", info=PERMANENT_FILES
    )
    reading: Mapped[str] = mapped_column(sa.String(200), comment="in katakana, for the order")
    category: Mapped[str] = mapped_column(sa.String(64), comment="what it makes, in one word")
    country: Mapped[str] = mapped_column(sa.String(2), comment="ISO 3166-1 alpha-2")
    weight: Mapped[int] = mapped_column(sa.Integer, comment="votes where a quorum counts weights")
    corporate_number: Mapped[str | None] = mapped_column(sa.String(13), unique=True, comment="法人番号")
    lei: Mapped[str | None] = mapped_column(
        sa.String(20), unique=True, comment="legal entity identifier, ISO 17442"
    )
    contact_email: Mapped[str] = mapped_column(
        sa.String(320), comment="of its legal department; may be empty"
    )
    search_key: Mapped[str] = mapped_column(sa.Text, comment="names, reading, codes: kernel.folding.stored")
    created_at: Mapped[datetime] = mapped_column(Instant, comment="entered the registry")
    left_at: Mapped[datetime | None] = mapped_column(Instant, comment="since when it is no member")
    is_supporter: Mapped[bool] = mapped_column(
        server_default=sa.false(), default=False, comment="signed through a sign-on link; not in the registry"
    )

    __table_args__ = (sa.CheckConstraint("weight >= 1", name="weight"),)


class Seat(Base):
    """A person's roles at a member, or at the association if ``member_id`` is null."""

    __tablename__ = "seat"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    person_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("person.id"), index=True, comment="who")
    member_id: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("member.id"), index=True, comment="for whom; null: for the association"
    )
    roles: Mapped[Any] = mapped_column(Json, comment="list of roles")
    title: Mapped[Any] = mapped_column(Json, comment="title by language, as printed")
    created_at: Mapped[datetime] = mapped_column(Instant, comment="given at")
    ended_at: Mapped[datetime | None] = mapped_column(Instant, comment="since when it is over")

    __table_args__ = (
        # NULL never equals NULL, so members' seats and the association's need separate indexes.
        sa.Index(
            "uq_seat_live_member",
            "person_id",
            "member_id",
            unique=True,
            sqlite_where=sa.text("ended_at IS NULL AND member_id IS NOT NULL"),
            postgresql_where=sa.text("ended_at IS NULL AND member_id IS NOT NULL"),
        ),
        sa.Index(
            "uq_seat_live_association",
            "person_id",
            unique=True,
            sqlite_where=sa.text("ended_at IS NULL AND member_id IS NULL"),
            postgresql_where=sa.text("ended_at IS NULL AND member_id IS NULL"),
        ),
    )


class Authority(Base):
    """A claim that a seat's holder may sign for the member (or countersign), and its outcome.

    The claimed basis is immutable: a different basis requires a new claim.
    """

    __tablename__ = "authority"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    seat_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("seat.id"), index=True, comment="whose")
    kind: Mapped[AuthorityKind] = mapped_column(enum_type(AuthorityKind, "kind"), comment="what it rests on")
    basis: Mapped[str] = mapped_column(sa.Text, comment="title or source of the power, in words")
    document_date: Mapped[date | None] = mapped_column(sa.Date, comment="of the document that shows it")
    valid_until: Mapped[datetime | None] = mapped_column(
        Instant, comment="the last moment it holds; null: until it is withdrawn"
    )
    claimed_by: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("person.id"), comment="who says so; null: the installation, or not known"
    )
    claimed_at: Mapped[datetime] = mapped_column(Instant, comment="when")
    vouched: Mapped[bool] = mapped_column(
        comment="whether the association named and verified the person in one act, by inviting"
    )
    state: Mapped[AuthorityState] = mapped_column(enum_type(AuthorityState, "state"), comment="how it stands")
    verified_by: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("person.id"), comment="who of the association checked it; null: the installation"
    )
    verified_at: Mapped[datetime | None] = mapped_column(Instant, comment="when")
    verified_name: Mapped[str | None] = mapped_column(
        sa.String(200), comment="the person's name as it was checked then; under another one nothing binds"
    )
    closed_by: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("person.id"), comment="who refused or withdrew it"
    )
    closed_at: Mapped[datetime | None] = mapped_column(Instant, comment="when")
    reason: Mapped[str | None] = mapped_column(sa.Text, comment="why, in that person's words")
    question: Mapped[str | None] = mapped_column(sa.Text, comment="what staff asks before it decides")
    asked_at: Mapped[datetime | None] = mapped_column(Instant, comment="when it was last asked")
    answer: Mapped[str | None] = mapped_column(sa.Text, comment="the member's answer")
    answered_at: Mapped[datetime | None] = mapped_column(Instant, comment="when")
    warned_at: Mapped[datetime | None] = mapped_column(Instant, comment="when its people were told it ends")

    __table_args__ = (
        # Separation of duties, enforced by the database: the claimant cannot be the verifier.
        sa.CheckConstraint(
            "vouched OR claimed_by IS NULL OR verified_by IS NULL OR verified_by <> claimed_by",
            name="two_people",
        ),
        sa.CheckConstraint(
            "state <> 'verified' OR (verified_at IS NOT NULL AND verified_name IS NOT NULL)",
            name="verified_whole",
        ),
        sa.Index(
            "uq_authority_claimed",
            "seat_id",
            unique=True,
            sqlite_where=sa.text("state = 'claimed'"),
            postgresql_where=sa.text("state = 'claimed'"),
        ),
        sa.Index(
            "uq_authority_verified",
            "seat_id",
            unique=True,
            sqlite_where=sa.text("state = 'verified'"),
            postgresql_where=sa.text("state = 'verified'"),
        ),
    )


class AuthorityFile(Base):
    """An evidence file for a claim. The content is in the file store. Append-only."""

    __tablename__ = "authority_file"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    authority_id: Mapped[str] = mapped_column(
        Id, sa.ForeignKey("authority.id"), index=True, comment="what it backs"
    )
    sha256: Mapped[str] = mapped_column(Digest, comment="of its bytes", info=PERMANENT_FILES)
    name: Mapped[str] = mapped_column(sa.String(200), comment="it is downloaded under")
    media_type: Mapped[str] = mapped_column(sa.String(40), comment="found from its content")
    size: Mapped[int] = mapped_column(sa.Integer, comment="bytes")
    added_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"), comment="by whom")
    added_at: Mapped[datetime] = mapped_column(Instant, comment="when")


append_only(AuthorityFile.__table__)


class Invitation(Base):
    """An offer of a seat. The token appears only in the email; the table stores its hash."""

    __tablename__ = "invitation"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    member_id: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("member.id"), index=True, comment="for whom; null: for the association"
    )
    email: Mapped[str] = mapped_column(sa.String(320), comment="as typed")
    email_key: Mapped[str] = mapped_column(sa.String(320), index=True, comment="NFKC, casefolded")
    name: Mapped[str] = mapped_column(sa.String(200), comment="the invited person's, as far as known")
    language: Mapped[str] = mapped_column(sa.String(8), comment="of the mail")
    roles: Mapped[Any] = mapped_column(Json, comment="list of roles offered")
    title: Mapped[Any] = mapped_column(Json, comment="title by language")
    authority: Mapped[str] = mapped_column(
        sa.Text, comment="basis of a signatory's authority, as stated by the inviter"
    )
    token_hash: Mapped[str] = mapped_column(
        sa.String(64), unique=True, comment="SHA-256 of the token, hexadecimal"
    )
    state: Mapped[InvitationState] = mapped_column(
        enum_type(InvitationState, "state"), comment="what became of it"
    )
    created_at: Mapped[datetime] = mapped_column(Instant, comment="first sent")
    sent_at: Mapped[datetime] = mapped_column(Instant, comment="last sent by a person; reminders aside")
    sendings: Mapped[int] = mapped_column(sa.Integer, comment="how often it was sent")
    expires_at: Mapped[datetime] = mapped_column(Instant, comment="14 days after sent_at")
    answered_at: Mapped[datetime | None] = mapped_column(
        Instant, comment="accepted, declined or redirected at"
    )
    reason: Mapped[str | None] = mapped_column(
        sa.Text, comment="why it was declined or redirected, in the invited person's words"
    )
    invited_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"), comment="who invited")
    by_staff: Mapped[bool] = mapped_column(
        comment="whether the association itself invited, and stands for the authority offered"
    )
    instead_of: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("seat.id"), comment="the seat that is handed over: it ends when this is accepted"
    )
    named_name: Mapped[str | None] = mapped_column(
        sa.String(200), comment="the colleague to whom it was redirected"
    )
    named_email: Mapped[str | None] = mapped_column(sa.String(320), comment="that colleague's address")
    settled_at: Mapped[datetime | None] = mapped_column(
        Instant, comment="when that colleague was invited, or set aside"
    )
    remind: Mapped[bool] = mapped_column(comment="whether reminders are sent")
    reminders: Mapped[int] = mapped_column(sa.Integer, comment="how many were sent since sent_at")
    reminded_at: Mapped[datetime | None] = mapped_column(Instant, comment="when the last of them was sent")
    follows_id: Mapped[str | None] = mapped_column(
        Id,
        sa.ForeignKey("invitation.id"),
        comment="the one it takes up: another address, or the colleague named",
    )

    __table_args__ = (sa.Index("ix_invitation_state", "state"),)


class Sister(Base):
    """A member's place in a corporate group. Affiliates share a ``group_id``."""

    __tablename__ = "member_sister"

    member_id: Mapped[str] = mapped_column(
        Id, sa.ForeignKey("member.id"), primary_key=True, comment="at most one group each"
    )
    group_id: Mapped[str] = mapped_column(Id, index=True, comment="UUIDv7, of the group only")


class Merged(Base):
    """A record that a duplicate member was merged into another. Merges cannot be undone."""

    __tablename__ = "member_merged"

    member_id: Mapped[str] = mapped_column(
        Id, sa.ForeignKey("member.id"), primary_key=True, comment="the one that was entered twice"
    )
    into_id: Mapped[str] = mapped_column(
        Id, sa.ForeignKey("member.id"), index=True, comment="the one that stays"
    )
    at: Mapped[datetime] = mapped_column(Instant, comment="merged at")
    by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"), comment="by whom")


class SavedColumn(Base):
    """The field that staff chose for a column heading, reused for the next table of the same type."""

    __tablename__ = "saved_column"

    table_type: Mapped[str] = mapped_column(
        sa.String(32), primary_key=True, comment="name of the import schema"
    )
    heading: Mapped[str] = mapped_column(sa.String(200), primary_key=True, comment="normalized")
    field: Mapped[str | None] = mapped_column(sa.String(32), comment="null: the column is ignored")
