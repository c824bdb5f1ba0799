"""Let a company open its works list for editing without withdrawing the submission."""

import sqlalchemy as sa
from alembic import op

revision = "0112"
down_revision = "0111"


def upgrade() -> None:
    comment = "true if it can be edited, although it stays submitted until the first change"
    op.add_column("works_list", sa.Column("is_opened", sa.Boolean(), comment=comment))


def downgrade() -> None:
    op.drop_column("works_list", "is_opened")
