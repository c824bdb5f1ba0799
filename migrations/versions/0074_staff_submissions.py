"""Record that staff provided a works list on a member's behalf."""

import sqlalchemy as sa
from alembic import op

revision = "0074"
down_revision = "0073"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column("works_submission", sa.Column("by_staff", sa.Boolean(), comment="true if staff provided it for the member"))


def downgrade() -> None:
    op.drop_column("works_submission", "by_staff")
