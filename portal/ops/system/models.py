"""The table of operational results. Private to this package."""

from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import Base, Instant, Json


class StatusRecord(Base):
    """The latest result of one operation, such as a backup."""

    __tablename__ = "status_record"

    name: Mapped[str] = mapped_column(sa.String(32), primary_key=True, comment="the operation")
    at: Mapped[datetime] = mapped_column(Instant)
    details: Mapped[Any] = mapped_column(Json, comment="a JSON object")
