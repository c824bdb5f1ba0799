"""Keep a company's phonetic name from the list of signers until the letter is sent."""

import sqlalchemy as sa
from alembic import op

revision = "0104"
down_revision = "0103"


def upgrade() -> None:
    op.add_column(
        "planned_signer", sa.Column("company_reading", sa.Text, nullable=False, server_default=sa.text("''"))
    )


def downgrade() -> None:
    op.drop_column("planned_signer", "company_reading")
