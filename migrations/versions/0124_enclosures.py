"""Store which exhibits are enclosures, and the text of their files. No earlier exhibit is one."""

import sqlalchemy as sa
from alembic import op

from portal.db.triggers import drop_sql, kept_sql

revision = "0124"
down_revision = "0123"

_IMMUTABLE = (
    *("id", "campaign_id", "number", "captured_at", "sha256"),
    *("file_name", "size", "picture", "added_at", "added_by"),
)


def upgrade() -> None:
    comment = "a PDF that was cleaned, or whose original staff chose to enclose"
    column = sa.Column("is_enclosure", sa.Boolean, nullable=False, server_default=sa.false(), comment=comment)
    op.add_column("exhibit", column)
    comment = "an enclosure's extracted text, which is searched for withheld names"
    op.add_column("exhibit", sa.Column("file_text", sa.Text, nullable=True, comment=comment))
    _replace_trigger((*_IMMUTABLE, "is_enclosure", "file_text"))


def downgrade() -> None:
    _replace_trigger(_IMMUTABLE)
    op.drop_column("exhibit", "file_text")
    op.drop_column("exhibit", "is_enclosure")


def _replace_trigger(immutable: tuple[str, ...]) -> None:
    dialect = op.get_bind().dialect.name
    for statement in (*drop_sql("exhibit", dialect, "keeps"), *kept_sql("exhibit", dialect, immutable)):
        op.execute(sa.text(statement))
