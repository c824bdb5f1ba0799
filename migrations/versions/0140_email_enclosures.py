"""Mark a PDF that was enclosed with one email. Earlier releases made it an exhibit of every later letter."""

import sqlalchemy as sa
from alembic import op

revision = "0140"
down_revision = "0139"


def upgrade() -> None:
    comment = "added for an email, so that no letter prints it and members do not see it"
    column = sa.Column("is_for_email", sa.Boolean, nullable=False, server_default=sa.false(), comment=comment)
    op.add_column("exhibit", column)
    _require_revision(revision)


def downgrade() -> None:
    op.drop_column("exhibit", "is_for_email")
    _require_revision(down_revision)


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
