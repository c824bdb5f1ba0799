"""Widen the roll's copy of a member's category to the length of the original."""

import sqlalchemy as sa
from alembic import op

revision = "0068"
down_revision = "0067"
branch_labels = None
depends_on = None


def upgrade() -> None:
    if op.get_bind().dialect.name != "sqlite":  # SQLite's text columns have no length.
        op.alter_column("roll_entry", "category", type_=sa.String(64))


def downgrade() -> None:
    """Leave the column wide: the roll's digest covers the category, so it must not be shortened."""
