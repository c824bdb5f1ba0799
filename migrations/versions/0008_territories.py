"""Add the territories in which rights in a work are claimed."""

import sqlalchemy as sa
from alembic import op

revision = "0008"
down_revision = "0007"
branch_labels = None
depends_on = None

TABLES = ("works_row", "works_submitted_row")


def upgrade() -> None:
    for table in TABLES:
        op.add_column(
            table,
            sa.Column(
                "territories",
                sa.Text(),
                server_default=sa.text("''"),
                nullable=False,
                comment="ISO 3166-1 alpha-2 codes, or 001, sorted, parted by blanks",
            ),
        )


def downgrade() -> None:
    for table in TABLES:
        op.drop_column(table, "territories")
