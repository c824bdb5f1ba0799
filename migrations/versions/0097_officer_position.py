"""Store the order in which officers are printed."""

import sqlalchemy as sa
from alembic import op

revision = "0097"
down_revision = "0096"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "an officer's position in letters; null: after the others"
    op.add_column("seat", sa.Column("print_position", sa.Integer, nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("seat", "print_position")
