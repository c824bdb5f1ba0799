"""Record that a company was told that the exhibits stay when it made its name more private."""

import sqlalchemy as sa
from alembic import op

revision = "0111"
down_revision = "0110"


def upgrade() -> None:
    comment = "the round whose exhibits it was told will stay"
    op.add_column("retained_choice", sa.Column("told_round_id", sa.String(32), comment=comment))


def downgrade() -> None:
    op.drop_column("retained_choice", "told_round_id")
