"""Store each upload of an exported Word file, so that the next one can be merged from it."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id, Instant, Json

revision = "0134"
down_revision = "0133"


def upgrade() -> None:
    op.create_table(
        "uploaded_text",
        sa.Column("letter_id", Id, sa.ForeignKey("letter.id"), primary_key=True),
        sa.Column("id", Id, primary_key=True),
        sa.Column("download_id", sa.Text, nullable=False, comment="the id that the file carries"),
        sa.Column("document", Json, nullable=False, comment="languages, prevails, subject, sections"),
        sa.Column("recipient", Json, nullable=False, comment="the editor's recipient fields, by name"),
        sa.Column("uploaded_at", Instant, nullable=False),
        sa.Column("is_saved", sa.Boolean, nullable=False),
        sqlite_strict=True,
    )
    # Older code would merge a second upload from the exported text.
    _require_revision(revision)


def downgrade() -> None:
    op.drop_table("uploaded_text")
    _require_revision("0133")


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
