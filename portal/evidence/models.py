"""Database model for exhibits. Only the description can change. Private to this package."""

from __future__ import annotations

from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import PERMANENT_FILES, Base, Digest, Id, Instant, Json, append_only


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
    picture: Mapped[Any | None] = mapped_column(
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

    __table_args__ = (sa.UniqueConstraint("campaign_id", "number"),)


append_only(
    Exhibit.__table__,
    but=("title", "note", "url", "prompt", "product", "work", "addressee_only", "edited_at", "removed_at"),
)
