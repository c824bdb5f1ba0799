"""Mark the seats and invitations that a replaced signer keeps for other cases. Existing ones are unmarked."""

import sqlalchemy as sa
from alembic import op

revision = "0109"
down_revision = "0108"

_COLUMNS = (("seat", "is_replaced"), ("seat", "awaits_removal"), ("invitation", "is_replaced"))


def upgrade() -> None:
    for table, name in _COLUMNS:
        op.add_column(table, sa.Column(name, sa.Boolean, nullable=False, server_default=sa.false()))
    _require_revision(revision)


def downgrade() -> None:
    for table, name in _COLUMNS:
        op.drop_column(table, name)
    _require_revision(down_revision)


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
