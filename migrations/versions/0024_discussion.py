"""Add comments and wording proposals on drafts."""

from typing import Any

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0024"
down_revision = "0023"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "discussion",
        sa.Column("campaign_id", sa.String(length=32), nullable=False),
        _choice(
            "shared", "shared", "nobody", "moderated", "at_once",
            comment="when participants read what another of them wrote for them",
        ),
        sa.Column("named", sa.Boolean(), nullable=False, comment="whether they are told whose it is"),
        sa.ForeignKeyConstraint(["campaign_id"], ["campaign.id"], name=op.f("fk_discussion_campaign_id")),
        sa.PrimaryKeyConstraint("campaign_id", name=op.f("pk_discussion")),
        sqlite_strict=True,
    )  # fmt: skip
    op.create_table(
        "letter_comment",
        *_written("letter_comment"),
        sa.Column(
            "answers",
            sa.String(length=32),
            nullable=True,
            comment="the comment it answers; null: it begins a thread",
        ),
        sa.Column(
            "quote", sa.Text(), nullable=False, comment="the words of the passage it is about; empty: all"
        ),
        sa.Column("text", sa.Text(), nullable=False),
        sa.Column("withdrawn_at", Instant(), nullable=True),
        _choice("state", "thread_state", "open", "resolved", comment="of the thread, where it begins one"),
        sa.Column("settled_at", Instant(), nullable=True, comment="when it was last resolved or reopened"),
        sa.Column("settled_by_name", sa.Text(), nullable=False, comment="by whom; for staff"),
        sa.ForeignKeyConstraint(["answers"], ["letter_comment.id"], name=op.f("fk_letter_comment_answers")),
        sqlite_strict=True,
    )
    op.create_index("ix_letter_comment_letter_id", "letter_comment", ["letter_id"])
    op.create_table(
        "letter_proposal",
        *_written("letter_proposal"),
        sa.Column("change", Json(), nullable=False, comment="portal.drafting.wording.Change"),
        sa.Column("reason", sa.Text(), nullable=False, comment="why, in the words of who proposes"),
        sa.Column("source", sa.Text(), nullable=False, comment="the file it was read from; empty: a page"),
        _choice("state", "proposal_state", "open", "accepted", "adapted", "declined", "withdrawn"),
        sa.Column(
            "decided_at", Instant(), nullable=True, comment="accepted, adapted, declined or withdrawn at"
        ),
        sa.Column("decided_by", sa.String(length=32), nullable=True),
        sa.Column("decided_by_name", sa.Text(), nullable=False, comment="for staff"),
        sa.Column("answer", sa.Text(), nullable=False, comment="staff's reason, as the proposer is told"),
        sa.Column(
            "taken", sa.Text(), nullable=True, comment="the passage as it then stood in the working copy"
        ),
        sa.ForeignKeyConstraint(["decided_by"], ["person.id"], name=op.f("fk_letter_proposal_decided_by")),
        sqlite_strict=True,
    )
    op.create_index("ix_letter_proposal_letter_id", "letter_proposal", ["letter_id"])


def downgrade() -> None:
    op.drop_table("letter_proposal")
    op.drop_table("letter_comment")
    op.drop_table("discussion")


def _choice(column: str, name: str, *values: str, comment: str | None = None) -> sa.Column[Any]:
    kind = sa.Enum(*values, name=name, native_enum=False, create_constraint=True, length=32)
    return sa.Column(column, kind, nullable=False, comment=comment)


def _written(table: str) -> tuple[sa.Column[Any] | sa.Constraint, ...]:
    """What a comment and a proposal have in common."""
    owners = {
        "letter_id": "letter", "revision_id": "revision", "member_id": "member", "written_by": "person",
    }  # fmt: skip
    return (
        sa.Column("id", sa.String(length=32), nullable=False, comment="UUIDv7"),
        sa.Column("letter_id", sa.String(length=32), nullable=False),
        sa.Column(
            "revision_id",
            sa.String(length=32),
            nullable=False,
            comment="the text it speaks of, which never changes",
        ),
        sa.Column("language", sa.String(length=35), nullable=False, comment="BCP 47 tag"),
        sa.Column(
            "section_id", sa.String(length=40), nullable=False, comment="in that revision; empty: the subject"
        ),
        sa.Column(
            "block_id", sa.String(length=40), nullable=False, comment="in that revision; empty: the heading"
        ),
        sa.Column(
            "member_id", sa.String(length=32), nullable=True, comment="whose; null: the association's"
        ),
        sa.Column("written_by", sa.String(length=32), nullable=True),
        sa.Column("written_by_name", sa.Text(), nullable=False, comment="the person's name then"),
        sa.Column("written_at", Instant(), nullable=False),
        _choice("audience", "audience", "staff", "participants", comment="for whom it was written"),
        _choice(
            "sharing", "sharing", "staff", "waiting", "shared", "kept", comment="whether participants read it"
        ),
        sa.Column(
            "sharing_reason",
            sa.Text(),
            nullable=False,
            comment="why it was kept to the secretariat, as its author was told",
        ),
        *(
            sa.ForeignKeyConstraint([column], [f"{owner}.id"], name=op.f(f"fk_{table}_{column}"))
            for column, owner in owners.items()
        ),
        sa.PrimaryKeyConstraint("id", name=op.f(f"pk_{table}")),
    )
