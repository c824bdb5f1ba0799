"""Update two column comments that name moved modules. Only PostgreSQL stores comments."""

from alembic import op

revision = "0128"
down_revision = "0127"


def upgrade() -> None:
    if op.get_bind().dialect.supports_comments:
        op.alter_column("letter_proposal", "change", comment="portal.document.edits.TextChange")
        op.alter_column(
            "works_column",
            "name",
            comment="normalized by portal.table_imports.tables.headings.normalize_header",
        )


def downgrade() -> None:
    """Keep the new comments: no code reads them, and they describe the same columns."""
