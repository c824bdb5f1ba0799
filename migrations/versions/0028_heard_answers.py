"""Add offline answers, recorded by two members of staff."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json
from portal.db.triggers import append_only_sql

revision = "0028"
down_revision = "0027"
branch_labels = None
depends_on = None

_TABLES = ("heard_answer", "heard_outcome")


def upgrade() -> None:
    op.create_table(
        "heard_answer",
        sa.Column("id", sa.String(length=32), nullable=False),
        sa.Column("round_id", sa.String(length=32), nullable=False),
        sa.Column("member_id", sa.String(length=32), nullable=False),
        sa.Column(
            "key", sa.String(length=64), nullable=False,
            comment="of the form that was sent: sent twice, it is entered once",
        ),
        sa.Column(
            "heard", Json(), nullable=False, comment="who said it (name, office), by which way (channel), when (at)"
        ),
        sa.Column("content", Json(), nullable=False, comment="decision, consents, reason, reservation"),
        sa.Column("shown", Json(), nullable=False, comment="digests of what the answer is about"),
        sa.Column("files", Json(), nullable=False, comment="what shows it: name, media_type, size (bytes), sha256"),
        sa.Column("person_id", sa.String(length=32), nullable=False, comment="who entered it"),
        sa.Column("person_name", sa.Text(), nullable=False, comment="the name this person bore then"),
        sa.Column("at", Instant(), nullable=False),
        sa.ForeignKeyConstraint(
            ["round_id", "member_id"], ["roll_entry.round_id", "roll_entry.member_id"],
            name="fk_heard_answer_roll_entry",
        ),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_heard_answer_person_id")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_heard_answer")),
        sa.UniqueConstraint("round_id", "key", name="uq_heard_answer_key"),
        sqlite_strict=True,
    )  # fmt: skip
    op.create_table(
        "heard_outcome",
        sa.Column("heard_id", sa.String(length=32), nullable=False, comment="decided once"),
        sa.Column(
            "signoff_id", sa.String(length=32), nullable=True, comment="what it placed; None: it was sent back"
        ),
        sa.Column("reason", sa.Text(), nullable=False, comment="why it was sent back, in staff's words"),
        sa.Column("person_id", sa.String(length=32), nullable=False, comment="who decided"),
        sa.Column("person_name", sa.Text(), nullable=False, comment="the name this person bore then"),
        sa.Column("at", Instant(), nullable=False),
        sa.ForeignKeyConstraint(["heard_id"], ["heard_answer.id"], name=op.f("fk_heard_outcome_heard_id")),
        sa.ForeignKeyConstraint(["signoff_id"], ["signoff.id"], name=op.f("fk_heard_outcome_signoff_id")),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_heard_outcome_person_id")),
        sa.PrimaryKeyConstraint("heard_id", name=op.f("pk_heard_outcome")),
        sa.UniqueConstraint("signoff_id", name=op.f("uq_heard_outcome_signoff_id")),
        sqlite_strict=True,
    )  # fmt: skip
    for table in _TABLES:
        for statement in append_only_sql(table, op.get_bind().dialect.name):
            op.execute(sa.text(statement.replace(":", r"\:")))


def downgrade() -> None:
    for table in reversed(_TABLES):
        op.drop_table(table)
