"""Add supplements, by which members join an issued letter."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0035"
down_revision = "0034"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "the issued letter that members join by this one: drafting.service.Supplemented"
    op.add_column("letter", sa.Column("supplements", Json(), nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("letter", "supplements")
