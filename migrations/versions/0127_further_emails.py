"""Mark an email about a letter that had already been sent. No earlier delivery is one."""

import sqlalchemy as sa
from alembic import op

from portal.db.triggers import drop_sql, kept_sql

revision = "0127"
down_revision = "0126"

_IMMUTABLE = (
    *("id", "issue_id", "channel", "to_text", "prepared_at", "prepared_by"),
    *("message_key", "is_copy", "subject", "cover_note", "is_public_edition", "exhibit_files"),
)


def upgrade() -> None:
    comment = "true if staff wrote again about a letter that had been sent"
    op.add_column("delivery", sa.Column("is_further", sa.Boolean, nullable=True, comment=comment))
    _replace_trigger((*_IMMUTABLE, "is_further"))


def downgrade() -> None:
    _replace_trigger(_IMMUTABLE)
    op.drop_column("delivery", "is_further")


def _replace_trigger(immutable: tuple[str, ...]) -> None:
    dialect = op.get_bind().dialect.name
    for statement in (*drop_sql("delivery", dialect, "keeps"), *kept_sql("delivery", dialect, immutable)):
        op.execute(sa.text(statement))
