"""Let a sign-on request name another person to print."""

import sqlalchemy as sa
from alembic import op

revision = "0077"
down_revision = "0076"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "name and job title to print instead of the sender's"
    op.add_column("sign_on_request", sa.Column("printed_person", sa.Text(), nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("sign_on_request", "printed_person")
