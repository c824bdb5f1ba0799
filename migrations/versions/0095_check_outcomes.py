"""Store each work's outcome with its check, so that a page of results need not load every work."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0095"
down_revision = "0094"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "by member ID, a letter for each work; null: before 0.5"
    op.add_column("works_check", sa.Column("outcomes", Json, comment=comment))
    op.create_index("ix_works_check_match_key", "works_check_match", ["check_id", "member_id", "key"])


def downgrade() -> None:
    op.drop_index("ix_works_check_match_key", "works_check_match")
    op.drop_column("works_check", "outcomes")
