"""Mark the organizations that sign as supporters, and store the location that they give."""

import sqlalchemy as sa
from alembic import op

revision = "0066"
down_revision = "0065"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column("member", sa.Column("is_supporter", sa.Boolean, nullable=False, server_default=sa.false(), comment="signed through a sign-on link; not in the registry"))
    op.add_column("roll_entry", sa.Column("location", sa.Text, nullable=False, server_default=sa.text("''"), comment="of a supporter, in its own words"))


def downgrade() -> None:
    op.drop_column("roll_entry", "location")
    op.drop_column("member", "is_supporter")
