"""Store the language in which a member's contact is emailed."""

import sqlalchemy as sa
from alembic import op

revision = "0093"
down_revision = "0092"


def upgrade() -> None:
    op.add_column(
        "member",
        sa.Column(
            "contact_language",
            sa.Text(),
            nullable=False,
            server_default=sa.text("''"),
            comment="the contact's language; empty if unknown",
        ),
    )


def downgrade() -> None:
    op.drop_column("member", "contact_language")
