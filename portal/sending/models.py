"""Database model for the signers of a letter that has not been sent yet. Private to this package."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import Base, Id


class PlannedSigner(Base):
    """A person who will be asked to sign. The rows are deleted when the letter is sent."""

    __tablename__ = "planned_signer"

    letter_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("letter.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, comment="1, 2, 3 … within the letter")
    company: Mapped[str] = mapped_column(sa.Text, comment="as entered")
    name: Mapped[str] = mapped_column(sa.Text)
    email: Mapped[str] = mapped_column(sa.Text)
    picked_id: Mapped[str | None] = mapped_column(
        Id, comment="the member, if it was picked from the registry"
    )
