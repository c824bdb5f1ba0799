"""Keep the naming choices of deleted sign-on requests."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0073"
down_revision = "0072"
branch_labels = None
depends_on = None


def upgrade() -> None:
    naming = sa.Enum("public", "addressee", "unnamed", name="naming", native_enum=False, create_constraint=True, length=32)
    op.create_table(
        "retained_choice",
        sa.Column("campaign_id", sa.String(32), nullable=False),
        sa.Column("owner_id", sa.String(32), nullable=False, comment="the company that it limits"),
        sa.Column("request_id", sa.String(32), nullable=False),
        sa.Column("member_id", sa.String(32), comment="the supporter for which it was accepted"),
        sa.Column("naming", naming, nullable=False),
        sa.Column("confirmed_at", Instant(), nullable=False),
        sa.PrimaryKeyConstraint("campaign_id", "owner_id", "request_id", name=op.f("pk_retained_choice")),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.drop_table("retained_choice")
