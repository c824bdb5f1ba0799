"""Store the short names that staff choose for a case's recipients."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0139"
down_revision = "0138"


def upgrade() -> None:
    comment = "the recipients' names that staff chose, by language and address block"
    op.add_column("campaign", sa.Column("short_names", Json, nullable=True, comment=comment))
    _require_revision(revision)


def downgrade() -> None:
    op.drop_column("campaign", "short_names")
    _require_revision(down_revision)


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
