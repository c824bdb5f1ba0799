"""Store the recipients with each draft that a company is sent, so that it can be shown a change."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0125"
down_revision = "0124"


def upgrade() -> None:
    comment = "the recipients when it was first sent; null before version 2.0"
    op.add_column("sent_draft", sa.Column("addressee", Json, nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("sent_draft", "addressee")
