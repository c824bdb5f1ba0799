"""Add staff remarks on individual submitted works."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0020"
down_revision = "0019"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "works_remark",
        sa.Column("submission_id", sa.String(length=32), nullable=False),
        sa.Column(
            "number", sa.Integer(), autoincrement=False, nullable=False, comment="the submission's row"
        ),
        sa.Column("text", sa.Text(), nullable=False),
        sa.Column("written_at", Instant(), nullable=False),
        sa.Column("written_by", sa.String(length=32), nullable=True),
        sa.Column("sent_at", Instant(), nullable=True, comment="null: staff's own until it is sent"),
        sa.Column(
            "place",
            sa.Integer(),
            nullable=True,
            comment="the row of the draft that it was when it was returned",
        ),
        sa.Column(
            "later",
            sa.Integer(),
            nullable=True,
            comment="the row that it is in the next submission; null: none yet, or taken out",
        ),
        sa.ForeignKeyConstraint(
            ["submission_id"], ["works_submission.id"], name=op.f("fk_works_remark_submission_id")
        ),
        sa.ForeignKeyConstraint(["written_by"], ["person.id"], name=op.f("fk_works_remark_written_by")),
        sa.PrimaryKeyConstraint("submission_id", "number", name=op.f("pk_works_remark")),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.drop_table("works_remark")
