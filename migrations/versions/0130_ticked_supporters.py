"""Store the supporters of earlier letters that staff ticked on a follow-up's Signers page."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0130"
down_revision = "0129"


def upgrade() -> None:
    comment = "IDs of the earlier letters' supporters that staff chose to ask"
    op.add_column("letter", sa.Column("ticked_supporters", Json, nullable=True, comment=comment))
    _require_revision(revision)


def downgrade() -> None:
    op.drop_column("letter", "ticked_supporters")
    _require_revision("0129")


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
