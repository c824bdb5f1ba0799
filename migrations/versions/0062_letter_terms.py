"""Store the terms that staff last chose for a letter."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id, Instant, Json

revision = "0062"
down_revision = "0061"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "letter_terms",
        sa.Column("letter_id", Id, sa.ForeignKey("letter.id"), primary_key=True),
        sa.Column("rounds", sa.Integer, nullable=False, comment="how many rounds had been opened before"),
        sa.Column("rule", Json, nullable=False),
        sa.Column("deadline", Instant, nullable=False),
        sa.Column("visibility", sa.String(20), nullable=False),
        sa.Column("officers_needed", sa.Integer, nullable=False),
        sa.Column("message", sa.Text, nullable=False),
    )


def downgrade() -> None:
    op.drop_table("letter_terms")
