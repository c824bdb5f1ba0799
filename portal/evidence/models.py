"""Database models for exhibits, of which only the description can change, and offers. Package-private."""

from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, column_property, mapped_column

from portal.core.letter.frame import ImageRef
from portal.db import PERMANENT_FILES, Base, Digest, Id, Instant, Json, append_only


class Offer(Base):
    """Evidence from a company. It has its own table, so that no query for exhibits can return it."""

    __tablename__ = "exhibit_offer"

    id: Mapped[str] = mapped_column(Id, primary_key=True)
    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), index=True)
    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"), index=True)
    texts: Mapped[Any] = mapped_column(Json, comment="work, prompt, url and product, as offered")
    is_from_list: Mapped[bool] = mapped_column(comment="the work was chosen from a submitted list")
    captured_at: Mapped[datetime] = mapped_column(Instant)
    sha256: Mapped[str | None] = mapped_column(Digest, comment="null once declined", info=PERMANENT_FILES)
    file_name: Mapped[str] = mapped_column(sa.Text)
    decided_at: Mapped[datetime | None] = mapped_column(Instant)
    exhibit_id: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("exhibit.id"), unique=True)


class Exhibit(Base):
    """One observed output."""

    __tablename__ = "exhibit"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"))
    number: Mapped[int] = mapped_column(comment="1, 2, 3 … within the campaign, as printed in the letter")
    title: Mapped[Any] = mapped_column(Json, comment="by language")
    note: Mapped[Any] = mapped_column(Json, comment="what it shows, by language; may be empty")
    url: Mapped[str | None] = mapped_column(sa.Text, comment="where it was seen")
    prompt: Mapped[str | None] = mapped_column(sa.Text, comment="the prompt given to the product")
    product: Mapped[str | None] = mapped_column(sa.Text, comment="product and version")
    work: Mapped[str | None] = mapped_column(sa.Text, comment="title of the work concerned")
    captured_at: Mapped[datetime] = mapped_column(Instant, comment="when it was captured")
    sha256: Mapped[str] = mapped_column(
        Digest, comment="digest of the file in the file store", info=PERMANENT_FILES
    )
    file_name: Mapped[str] = mapped_column(sa.Text, comment="name of the uploaded file")
    size: Mapped[int] = mapped_column(comment="bytes")
    picture: Mapped[ImageRef | None] = mapped_column(
        Json,
        comment="the printed image, also in the file store: file, drawn, width, height",
        info=PERMANENT_FILES,
    )
    added_at: Mapped[datetime] = mapped_column(Instant)
    added_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    addressee_only: Mapped[bool] = mapped_column(
        server_default=sa.false(), comment="omitted from the public edition"
    )
    edited_at: Mapped[datetime | None] = mapped_column(Instant)
    removed_at: Mapped[datetime | None] = mapped_column(Instant)
    is_enclosure: Mapped[bool] = mapped_column(
        server_default=sa.false(), comment="a PDF that was cleaned, or whose original staff chose to enclose"
    )
    file_text: Mapped[str | None] = mapped_column(
        sa.Text, comment="an enclosure's extracted text, which is searched for withheld names"
    )
    is_for_email: Mapped[bool] = mapped_column(
        server_default=sa.false(),
        comment="added for an email, so that no letter prints it and members do not see it",
    )
    offered_by: Mapped[str | None] = column_property(
        sa.select(Offer.member_id)
        .where(Offer.exhibit_id == id)  # noqa: A003 - the column above
        .correlate_except(Offer)
        .scalar_subquery()
    )

    __table_args__ = (sa.UniqueConstraint("campaign_id", "number"),)


append_only(
    Exhibit.__table__,
    but=(
        "title",
        "note",
        "url",
        "prompt",
        "product",
        "work",
        "addressee_only",
        "edited_at",
        "removed_at",
        "is_for_email",
    ),
)
