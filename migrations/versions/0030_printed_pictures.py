"""Add images of exhibits."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0030"
down_revision = "0029"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column(
        "exhibit",
        sa.Column(
            "picture", Json(), nullable=True,
            comment="what a letter prints of it: file, drawn, width, height; in the file store too",
        ),
    )  # fmt: skip


def downgrade() -> None:
    op.drop_column("exhibit", "picture")
