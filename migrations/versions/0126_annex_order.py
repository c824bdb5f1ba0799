"""Store the order of each case's annexes. One that has an exhibit keeps exhibits first."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0126"
down_revision = "0125"


def upgrade() -> None:
    comment = "whether the annex of exhibits precedes the schedule of works"
    column = sa.Column(
        "exhibits_first", sa.Boolean, nullable=False, server_default=sa.false(), comment=comment
    )
    op.add_column("campaign", column)
    comment = "kinds of annex added or removed since a letter was last sent, in order"
    op.add_column("campaign", sa.Column("annex_changes", Json, nullable=True, comment=comment))
    op.execute(
        "UPDATE campaign SET exhibits_first = true"
        " WHERE id IN (SELECT campaign_id FROM exhibit WHERE removed_at IS NULL)"
    )


def downgrade() -> None:
    op.drop_column("campaign", "annex_changes")
    op.drop_column("campaign", "exhibits_first")
