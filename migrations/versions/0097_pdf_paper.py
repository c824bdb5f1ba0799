"""Record the paper of an uploaded PDF."""

import sqlalchemy as sa
from alembic import op

revision = "0097"
down_revision = "0096"
branch_labels = None
depends_on = None


def upgrade() -> None:
    paper = sa.Column("paper", sa.String(8), nullable=False, server_default="", comment="a4, letter or empty")
    op.add_column("uploaded_pdf", paper)


def downgrade() -> None:
    op.drop_column("uploaded_pdf", "paper")
