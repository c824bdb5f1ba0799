"""Store the companies that staff unticked on a letter's Signers page, and those that it was sent without."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0121"
down_revision = "0120"


def upgrade() -> None:
    comments = {
        "unticked": "IDs of the members that will be dropped when the letter is next sent",
        "dropped": "by member ID, when the letter was first sent without it (RFC 3339)",
    }
    for name, comment in comments.items():
        op.add_column("letter", sa.Column(name, Json, nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("letter", "dropped")
    op.drop_column("letter", "unticked")
