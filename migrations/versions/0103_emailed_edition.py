"""Record whether an email to the recipient had the public edition."""

import sqlalchemy as sa
from alembic import op

from portal.db.triggers import drop_sql, kept_sql

revision = "0103"
down_revision = "0102"

_IMMUTABLE = (
    *("id", "issue_id", "channel", "to_text", "prepared_at", "prepared_by"),
    *("message_key", "is_copy", "subject", "cover_note"),
)


def upgrade() -> None:
    op.add_column(
        "delivery",
        sa.Column("is_public_edition", sa.Boolean, comment="true if the portal emailed the public edition"),
    )
    _replace_trigger((*_IMMUTABLE, "is_public_edition"))


def downgrade() -> None:
    _replace_trigger(_IMMUTABLE)
    op.drop_column("delivery", "is_public_edition")


def _replace_trigger(immutable: tuple[str, ...]) -> None:
    dialect = op.get_bind().dialect.name
    for statement in (*drop_sql("delivery", dialect, "keeps"), *kept_sql("delivery", dialect, immutable)):
        op.execute(sa.text(statement))
