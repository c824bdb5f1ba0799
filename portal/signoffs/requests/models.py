"""Database models for signature requests and their links. Private to this package.

`IS_CURRENT` also excludes the requests of replaced signers that versions before 0.4 left unrevoked. After a
merge, both signers act until a request is next sent or replaced.
"""

from datetime import datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import Base, Id, Instant, Json
from portal.drafting.models import Letter
from portal.members.models import Merged
from portal.members.people.access import has_ended
from portal.signoffs.models import Round


class SignatureRequest(Base):
    """A request to one person to sign a letter for a member, to provide its works list, or to be copied.

    Only a signer's request has ``for_works`` false. A signer's or a copied colleague's requests in a case
    open all its letters, and end together. Select them with `IS_CURRENT`.

    It lasts through every stage of the letter. ``round_id``, ``message`` and ``sent_*`` describe the last
    time that it was sent. Version 0.2 wrote one row per round, so expect several current rows for the same
    person.
    """

    __tablename__ = "signature_request"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    letter_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("letter.id"))
    round_id: Mapped[str | None] = mapped_column(Id, comment="null while comments are requested")
    member_id: Mapped[str] = mapped_column(Id, index=True)
    for_works: Mapped[bool] = mapped_column(comment="true: may provide the works list, but not sign")
    is_copy: Mapped[bool] = mapped_column(
        server_default=sa.false(),
        default=False,
        comment="a colleague who is copied; for_works is then true as well",
    )
    is_per_round: Mapped[bool] = mapped_column(
        server_default=sa.false(), comment="written by 0.2, which stored a request for each round of a letter"
    )
    name: Mapped[str] = mapped_column(sa.String(200))
    email: Mapped[str] = mapped_column(sa.String(320))
    email_key: Mapped[str] = mapped_column(sa.String(320), index=True)
    language: Mapped[str] = mapped_column(sa.String(35))
    message: Mapped[str] = mapped_column(sa.Text)
    title: Mapped[str] = mapped_column(sa.Text, comment="job title, suggested by the sender or declared")
    suggested_title: Mapped[str | None] = mapped_column(
        sa.Text, comment="the job title that staff first gave; shown without a code"
    )
    may_have_title: Mapped[bool] = mapped_column(
        server_default=sa.false(), comment="a title was suggested, or the person was asked in another case"
    )
    declared_at: Mapped[datetime | None] = mapped_column(Instant, comment="when authority was declared")
    sent_at: Mapped[datetime] = mapped_column(Instant)
    sent_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    sent_by_staff: Mapped[bool] = mapped_column()
    revoked_at: Mapped[datetime | None] = mapped_column(Instant)
    invitation_id: Mapped[str | None] = mapped_column(Id, comment="the invitation that its link also opens")
    code_hash: Mapped[str | None] = mapped_column(sa.String(64), comment="HMAC of the unused code")
    code_sent_at: Mapped[datetime | None] = mapped_column(Instant)
    earlier_codes: Mapped[list[list[str]] | None] = mapped_column(
        Json, comment="[HMAC, time sent] of the codes before code_hash; void while that is null"
    )
    wrong_codes: Mapped[int] = mapped_column(comment="wrong guesses since the last correct code")
    draft_id: Mapped[str | None] = mapped_column(Id, comment="the revision that was last sent for comments")
    comments_due: Mapped[datetime | None] = mapped_column(Instant)
    link_id: Mapped[str | None] = mapped_column(
        Id, comment="the link in the email that last made the request"
    )
    kept_id: Mapped[str | None] = mapped_column(
        Id, comment="generated when staff last chose to leave the case with this signer"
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
            sqlite_where=sa.text("revoked_at IS NULL AND NOT is_copy"),
            postgresql_where=sa.text("revoked_at IS NULL AND NOT is_copy"),
        ),
        sa.Index(
            "uq_signature_request_letter",
            "letter_id",
            "member_id",
            "for_works",
            unique=True,
            sqlite_where=sa.text("revoked_at IS NULL AND NOT is_copy AND NOT is_per_round"),
            postgresql_where=sa.text("revoked_at IS NULL AND NOT is_copy AND NOT is_per_round"),
        ),
        sa.Index(
            "uq_signature_request_copy",
            "letter_id",
            "member_id",
            "email_key",
            unique=True,
            sqlite_where=sa.text("revoked_at IS NULL AND is_copy"),
            postgresql_where=sa.text("revoked_at IS NULL AND is_copy"),
        ),
    )


def is_only_for_works(row: SignatureRequest) -> bool:
    """Return True if the person was asked for the works list of one letter, and gains nothing more."""
    return row.for_works and not row.is_copy


def is_for_letter(letter_id: str | sa.ScalarSelect[str]) -> sa.ColumnElement[bool]:
    """Return the condition that a request belongs to the letter."""
    return SignatureRequest.letter_id == letter_id


def is_for_round(round_id: str) -> sa.ColumnElement[bool]:
    """Return the condition that a request belongs to the round's letter."""
    letter_id = sa.select(Round.letter_id).where(Round.id == round_id).correlate(None)
    return is_for_letter(letter_id.scalar_subquery())


def select_case_letters(campaign_id: str) -> sa.Select[str]:
    """Select the ids of the campaign's letters."""
    return sa.select(Letter.id).where(Letter.campaign_id == campaign_id).correlate(None)


def is_for_case(campaign_id: str) -> sa.ColumnElement[bool]:
    """Return the condition that a request belongs to a letter of the campaign."""
    return SignatureRequest.letter_id.in_(select_case_letters(campaign_id))


def _select_case(request: sa.FromClause) -> sa.ScalarSelect[str]:
    query = sa.select(Letter.campaign_id).where(Letter.id == request.c.letter_id)
    return query.correlate_except(Letter).scalar_subquery()


def _is_replaced() -> sa.ColumnElement[bool]:
    """Return the condition that someone else was later made the company's signer in the request's case.

    Versions before 0.4 revoked only one letter's requests. ``signer`` is the request itself or, for a
    colleague who provides the works list, that of the letter's signer at the time.
    """
    row = SignatureRequest.__table__
    signer, later = row.alias("asked_signer"), row.alias("later_signer")
    is_delegated = sa.and_(
        row.c.for_works,
        ~row.c.is_copy,
        signer.c.id < row.c.id,
        signer.c.revoked_at.is_(None),
        signer.c.letter_id == row.c.letter_id,
    )
    merge = sa.select(Merged).where(Merged.member_id == row.c.member_id).correlate_except(Merged)
    merged_into = merge.with_only_columns(Merged.into_id).scalar_subquery()
    merged_at = merge.with_only_columns(Merged.at).scalar_subquery()
    name, later_name = (
        sa.func.replace(sa.func.replace(request.c.name, "\u3000", ""), " ", "") for request in (signer, later)
    )
    query = sa.select(later.c.id).where(
        signer.c.member_id == row.c.member_id,
        ~signer.c.for_works,
        sa.or_(signer.c.id == row.c.id, is_delegated),
        later.c.member_id.in_([row.c.member_id, merged_into]),
        later.c.id > row.c.id,
        ~later.c.for_works,
        sa.or_(later.c.email_key != signer.c.email_key, later_name != name),
        sa.or_(later.c.revoked_at.is_(None), later.c.revoked_at > row.c.sent_at),
        sa.or_(later.c.member_id == row.c.member_id, later.c.sent_at > merged_at),
        _select_case(later) == _select_case(row),
    )
    return query.correlate_except(signer, later).exists()


HAS_ENDED: Final = has_ended(SignatureRequest.member_id, SignatureRequest.email_key, SignatureRequest.id)
"""The condition that a request's address was later removed from the company, or corrected."""
IS_CURRENT: Final = SignatureRequest.revoked_at.is_(None) & ~HAS_ENDED & ~_is_replaced()
"""The condition that a request has not been revoked or ended, and that its signer has not been replaced."""
CASE_ID: Final = _select_case(SignatureRequest.__table__)
"""The id of a request's campaign."""


class SignatureLink(Base):
    """A personal link. Each email adds one, because only the token's hash is stored."""

    __tablename__ = "signature_link"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    request_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("signature_request.id"), index=True)
    token_hash: Mapped[str] = mapped_column(sa.String(64), unique=True, comment="SHA-256 of the token")
    sent_at: Mapped[datetime | None] = mapped_column(Instant)
