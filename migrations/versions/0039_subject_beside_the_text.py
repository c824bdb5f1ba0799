"""Store a revision's subject separately from its text."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0039"
down_revision = "0038"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "the document's, by language; null: published before this was kept"
    op.add_column("revision", sa.Column("subject", Json, nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("revision", "subject")
