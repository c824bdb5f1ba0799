"""Link a superseded letter to its replacement."""

import sqlalchemy as sa
from alembic import op

revision = "0034"
down_revision = "0033"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "reference of the letter that has taken its place"
    op.add_column("letter_issue", sa.Column("successor", sa.String(length=40), nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("letter_issue", "successor")
