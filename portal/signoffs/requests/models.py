"""Database models for signature requests and their links. Private to this package."""

from __future__ import annotations

from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import Base, Id, Instant
from portal.signoffs.models import Round


class SignatureRequest(Base):
    """A request to one person to act for a member on one letter, or only to provide its works list.

    It lasts through every stage of the letter. ``round_id``, ``message`` and ``sent_*`` describe the last
    time that it was sent. Version 0.2 wrote one row per round and no ``letter_id``, so select with
    `is_for_letter`, and expect several current rows for the same person.
    """

    __tablename__ = "signature_request"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    letter_id: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("letter.id"), comment="null if only the round names the letter"
    )
    round_id: Mapped[str | None] = mapped_column(Id, comment="null while comments are requested")
    member_id: Mapped[str] = mapped_column(Id)
    for_works: Mapped[bool] = mapped_column(comment="true: may provide the works list, but not sign")
    name: Mapped[str] = mapped_column(sa.String(200))
    email: Mapped[str] = mapped_column(sa.String(320))
    email_key: Mapped[str] = mapped_column(sa.String(320), index=True)
    language: Mapped[str] = mapped_column(sa.String(35))
    message: Mapped[str] = mapped_column(sa.Text)
    title: Mapped[str] = mapped_column(sa.Text, comment="job title, suggested by the sender or declared")
    declared_at: Mapped[datetime | None] = mapped_column(Instant, comment="when authority was declared")
    sent_at: Mapped[datetime] = mapped_column(Instant)
    sent_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    sent_by_staff: Mapped[bool] = mapped_column()
    revoked_at: Mapped[datetime | None] = mapped_column(Instant)
    invitation_id: Mapped[str | None] = mapped_column(Id, comment="the invitation that its link also opens")
    code_hash: Mapped[str | None] = mapped_column(sa.String(64), comment="HMAC of the unused code")
    code_sent_at: Mapped[datetime | None] = mapped_column(Instant)
    wrong_codes: Mapped[int] = mapped_column(comment="wrong guesses since the last correct code")
    draft_id: Mapped[str | None] = mapped_column(Id, comment="the revision that was last sent for comments")
    comments_due: Mapped[datetime | None] = mapped_column(Instant)
    link_id: Mapped[str | None] = mapped_column(
        Id, comment="the link in the email that last made the request"
    )

    __table_args__ = (
        sa.ForeignKeyConstraint(
            ["round_id", "member_id"],
            ["roll_entry.round_id", "roll_entry.member_id"],
            name="fk_signature_request_roll_entry",
        ),
        sa.Index(
            "uq_signature_request_current",
            "round_id",
            "member_id",
            "for_works",
            unique=True,
            sqlite_where=sa.text("revoked_at IS NULL"),
            postgresql_where=sa.text("revoked_at IS NULL"),
        ),
        sa.Index(
            "uq_signature_request_letter",
            "letter_id",
            "member_id",
            "for_works",
            unique=True,
            sqlite_where=sa.text("revoked_at IS NULL"),
            postgresql_where=sa.text("revoked_at IS NULL"),
        ),
    )


def is_for_letter(letter_id: str | sa.ScalarSelect[str]) -> sa.ColumnElement[bool]:
    """Return the condition that a request belongs to the letter."""
    rounds = sa.select(Round.id).where(Round.letter_id == letter_id).correlate(None)
    return sa.or_(SignatureRequest.letter_id == letter_id, SignatureRequest.round_id.in_(rounds))


def is_for_round(round_id: str) -> sa.ColumnElement[bool]:
    """Return the condition that a request belongs to the round's letter."""
    letter_id = sa.select(Round.letter_id).where(Round.id == round_id).correlate(None)
    return is_for_letter(letter_id.scalar_subquery())


class SignatureLink(Base):
    """A personal link. Each email adds one, because only the token's hash is stored."""

    __tablename__ = "signature_link"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    request_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("signature_request.id"), index=True)
    token_hash: Mapped[str] = mapped_column(sa.String(64), unique=True, comment="SHA-256 of the token")
    sent_at: Mapped[datetime | None] = mapped_column(Instant)
