"""Database model for background tasks. Private to this package."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import TEMPORARY_FILES, Base, Digest, Id, Instant, Json, enum_type

MAX_TASK_KEY_LENGTH: Final = 200
MAX_FILE_NAME_LENGTH: Final = 200


class TaskState(StrEnum):
    """The lifecycle state of a task."""

    waiting = "waiting"
    running = "running"
    done = "done"
    refused = "refused"
    cancelled = "cancelled"


TASK_TRANSITIONS: Final[Mapping[TaskState, frozenset[TaskState]]] = {
    TaskState.waiting: frozenset({TaskState.running, TaskState.cancelled}),
    # running -> running: the worker was killed and another one restarts the task.
    TaskState.running: frozenset({TaskState.running, TaskState.done, TaskState.refused, TaskState.cancelled}),
    TaskState.done: frozenset(),
    TaskState.refused: frozenset(),
    TaskState.cancelled: frozenset(),
}


class Task(Base):
    """A background task started by one person on behalf of their seat's company."""

    __tablename__ = "errand"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    kind: Mapped[str] = mapped_column(sa.String(64), comment="who does it, room.verb")
    key: Mapped[str] = mapped_column(sa.String(MAX_TASK_KEY_LENGTH), comment="the same work has the same key")
    person_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("person.id"), comment="who asked")
    member_id: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("member.id"), comment="for whom; null: for the association"
    )
    asker: Mapped[Any] = mapped_column(Json, comment="the act in which it was asked, to act in its name")
    title: Mapped[Any] = mapped_column(Json, comment="what is done, a sentence")
    steps: Mapped[Any] = mapped_column(Json, comment="list of [sentence, weight, what is counted]")
    payload: Mapped[Any] = mapped_column(Json, comment="what the worker is given, a JSON object")
    onward: Mapped[Any] = mapped_column(Json, nullable=True, comment="path and label of where it leads")
    given: Mapped[str | None] = mapped_column(
        Digest, comment="the file that it reads, among passing files", info=TEMPORARY_FILES
    )
    can_cancel: Mapped[bool] = mapped_column(comment="whether stopping it does no harm")
    tells: Mapped[bool] = mapped_column(comment="whether its end is told by mail")
    state: Mapped[TaskState] = mapped_column(enum_type(TaskState, "state"))
    tries: Mapped[int] = mapped_column(comment="how often it was begun")
    step: Mapped[int] = mapped_column(comment="the step it is at, from 0")
    done: Mapped[int] = mapped_column(comment="how much of that step")
    total: Mapped[int | None] = mapped_column(comment="of how much; null: not known")
    asked_at: Mapped[datetime] = mapped_column(Instant)
    begun_at: Mapped[datetime | None] = mapped_column(Instant, comment="the latest beginning")
    progressed_at: Mapped[datetime | None] = mapped_column(Instant, comment="when it last gave word")
    ended_at: Mapped[datetime | None] = mapped_column(Instant)
    seen_at: Mapped[datetime | None] = mapped_column(Instant, comment="when its end was on the screen")
    said: Mapped[Any] = mapped_column(Json, nullable=True, comment="what came of it, or why not, a sentence")
    file_digest: Mapped[str | None] = mapped_column(
        Digest, comment="its file, among passing files", info=TEMPORARY_FILES
    )
    file_name: Mapped[str | None] = mapped_column(sa.String(MAX_FILE_NAME_LENGTH))
    file_type: Mapped[str | None] = mapped_column(sa.String(100), comment="MIME type")
    file_size: Mapped[int | None] = mapped_column(comment="bytes")

    __table_args__ = (
        sa.Index("ix_errand_person_id_seen_at", "person_id", "seen_at"),
        sa.Index("ix_errand_key", "key"),
        sa.Index("ix_errand_ended_at", "ended_at"),
        # Deduplicate concurrent requests for the same task.
        sa.Index(
            "uq_errand_open",
            "person_id",
            "key",
            unique=True,
            sqlite_where=sa.text("ended_at IS NULL"),
            postgresql_where=sa.text("ended_at IS NULL"),
        ),
    )
