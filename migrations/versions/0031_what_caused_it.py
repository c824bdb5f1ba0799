"""Link jobs and messages to the request that caused them."""

import sqlalchemy as sa
from alembic import op

revision = "0031"
down_revision = "0030"
branch_labels = None
depends_on = None


def upgrade() -> None:
    for table in ("job", "message"):
        op.add_column(
            table,
            sa.Column(
                "request_id", sa.String(length=32), nullable=True,
                comment="the request that it came of, as logged; null: from before this was kept",
            ),
        )  # fmt: skip


def downgrade() -> None:
    for table in ("message", "job"):
        op.drop_column(table, "request_id")
