"""Let a round wait for staff's decision when it misses its deadline. Existing rounds still lapse."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0075"
down_revision = "0074"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "days to extend a missed deadline; null: it lapses at once"
    op.add_column("round", sa.Column("decision_days", sa.Integer(), comment=comment))
    op.add_column("round", sa.Column("paused_at", Instant(), comment="set if the current deadline was missed"))
    op.add_column("round", sa.Column("warned_deadline", Instant(), comment="the last one that staff were warned of"))


def downgrade() -> None:
    for name in ("warned_deadline", "paused_at", "decision_days"):
        op.drop_column("round", name)
