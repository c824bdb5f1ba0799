"""Save the columns that staff choose when they import members, invitations and signers."""

import sqlalchemy as sa
from alembic import op

revision = "0053"
down_revision = "0052"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "saved_column",
        sa.Column("table_type", sa.String(32), primary_key=True, comment="name of the import schema"),
        sa.Column("heading", sa.String(200), primary_key=True, comment="normalized"),
        sa.Column("field", sa.String(32), nullable=True, comment="null: the column is ignored"),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.drop_table("saved_column")
