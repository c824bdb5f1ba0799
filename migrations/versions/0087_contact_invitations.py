"""Mark invitations to a member's contact, and store what joining leaves on the member."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0087"
down_revision = "0086"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column(
        "invitation",
        sa.Column(
            "for_contact",
            sa.Boolean,
            nullable=False,
            server_default=sa.false(),
            comment="valid only while its address is the member's contact_email",
        ),
    )
    op.add_column(
        "member", sa.Column("joined_at", Instant(), comment="when the contact joined without an account")
    )
    op.add_column(
        "member", sa.Column("proposed_names", Json(), comment="the contact's corrections, by field")
    )


def downgrade() -> None:
    op.drop_column("member", "proposed_names")
    op.drop_column("member", "joined_at")
    op.drop_column("invitation", "for_contact")
