"""Add deadline extensions and vote reminders."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant
from portal.db.triggers import append_only_sql

revision = "0027"
down_revision = "0026"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "deadline_change",
        sa.Column("round_id", sa.String(length=32), nullable=False),
        sa.Column("number", sa.Integer(), nullable=False, comment="1, 2, 3 … within the round"),
        sa.Column("earlier", Instant(), nullable=False, comment="the deadline until then"),
        sa.Column("later", Instant(), nullable=False, comment="the deadline from then on"),
        sa.Column("reason", sa.Text(), nullable=False, comment="for the members, in staff's words"),
        sa.Column("at", Instant(), nullable=False),
        sa.Column("person_id", sa.String(length=32), nullable=True),
        sa.CheckConstraint("later > earlier", name=op.f("ck_deadline_change_forward")),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_deadline_change_person_id")),
        sa.ForeignKeyConstraint(["round_id"], ["round.id"], name=op.f("fk_deadline_change_round_id")),
        sa.PrimaryKeyConstraint("round_id", "number", name=op.f("pk_deadline_change")),
        sqlite_strict=True,
        info={"append_only": True},
    )
    op.create_table(
        "reminder",
        sa.Column("round_id", sa.String(length=32), nullable=False),
        sa.Column("member_id", sa.String(length=32), nullable=False),
        sa.Column("number", sa.Integer(), nullable=False, comment="1, 2, 3 … within round and member"),
        sa.Column(
            "stage",
            sa.Enum(
                "unread", "read", name="reminder_stage", native_enum=False, create_constraint=True, length=32
            ),
            nullable=False,
        ),
        sa.Column("people", sa.Integer(), nullable=False, comment="how many people were written to"),
        sa.Column("at", Instant(), nullable=False),
        sa.Column(
            "person_id",
            sa.String(length=32),
            nullable=True,
            comment="None: the portal did, by its schedule",
        ),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_reminder_person_id")),
        sa.ForeignKeyConstraint(
            ["round_id", "member_id"],
            ["roll_entry.round_id", "roll_entry.member_id"],
            name="fk_reminder_roll_entry",
        ),
        sa.PrimaryKeyConstraint("round_id", "member_id", "number", name=op.f("pk_reminder")),
        sqlite_strict=True,
        info={"append_only": True},
    )
    for table in ("deadline_change", "reminder"):
        for statement in append_only_sql(table, op.get_bind().dialect.name):
            op.execute(statement)


def downgrade() -> None:
    op.drop_table("reminder")
    op.drop_table("deadline_change")
