"""Store a company's answers about the doubtful lines of its works lists."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id

revision = "0133"
down_revision = "0132"


def upgrade() -> None:
    op.create_table(
        "works_answer",
        sa.Column("member_id", Id, sa.ForeignKey("member.id"), primary_key=True),
        sa.Column("key", sa.String(32), primary_key=True, comment="from a digest of the line or column"),
        sa.Column("answer", sa.String(32), nullable=False, comment="see portal.works.formats.doubts"),
        sqlite_strict=True,
    )
    # Older code would confirm an upload whose questions have no answer.
    _require_revision(revision)


def downgrade() -> None:
    op.drop_table("works_answer")
    _require_revision("0132")


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
