"""Record when a company name was proposed, which ties it to the contact who joined then."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0090"
down_revision = "0089"


def upgrade() -> None:
    op.add_column(
        "member", sa.Column("proposed_at", Instant(), comment="when the proposer of the names joined")
    )


def downgrade() -> None:
    op.drop_column("member", "proposed_at")
