"""Make works lists optional per campaign. Existing campaigns keep collecting them."""

import sqlalchemy as sa
from alembic import op

revision = "0041"
down_revision = "0040"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "whether members submit works lists"
    op.add_column(
        "campaign",
        sa.Column("collects_works", sa.Boolean(), nullable=False, server_default=sa.true(), comment=comment),
    )


def downgrade() -> None:
    op.drop_column("campaign", "collects_works")
