"""Let the portal email a letter to its recipient, and record deliveries by ordinary post and by hand."""

import sqlalchemy as sa
from alembic import op

from portal.db.triggers import append_only_sql, drop_sql, kept_sql

revision = "0063"
down_revision = "0062"
branch_labels = None
depends_on = None

_CHANNELS = "'email', 'courier', 'registered_post', 'web_form', 'agent'"
_STATES = "'prepared', 'dispatched', 'confirmed', 'failed'"
_IMMUTABLE = ("id", "issue_id", "channel", "to_text", "prepared_at", "prepared_by")
_ADDED = ("message_key", "is_copy", "subject", "cover_note")


def upgrade() -> None:
    comment = "Message-ID under which a mail server accepted it; null in the test inbox"
    op.add_column("message", sa.Column("accepted_as", sa.Text, comment=comment))
    for column in (
        sa.Column("message_key", sa.String(160), comment="outbox key of the email, if the portal sent it"),
        sa.Column("is_copy", sa.Boolean, comment="true for a Cc address"),
        sa.Column("subject", sa.Text, comment="of the portal's email"),
        sa.Column("cover_note", sa.Text, comment="of the portal's email"),
    ):
        op.add_column("delivery", column)
    _drop_triggers()
    _allow(f"{_CHANNELS}, 'post', 'by_hand'", f"{_STATES}, 'queued', 'test_inbox'")
    _create_triggers((*_IMMUTABLE, *_ADDED))


def downgrade() -> None:
    """Restore the earlier channels and states. This fails if a delivery has a new one."""
    _drop_triggers()
    for column in _ADDED:
        op.drop_column("delivery", column)
    _allow(_CHANNELS, _STATES)
    _create_triggers(_IMMUTABLE)
    op.drop_column("message", "accepted_as")


def _allow(channels: str, states: str) -> None:
    with op.batch_alter_table("delivery", table_kwargs={"sqlite_strict": True}) as table:
        for column, values in (("channel", channels), ("state", states)):
            name = op.f(f"ck_delivery_delivery_{column}")
            table.drop_constraint(name, type_="check")
            table.create_check_constraint(name, f"{column} IN ({values})")


def _drop_triggers() -> None:
    for statement in drop_sql("delivery", op.get_bind().dialect.name, "no_delete", "keeps"):
        op.execute(sa.text(statement))


def _create_triggers(immutable: tuple[str, ...]) -> None:
    dialect = op.get_bind().dialect.name
    for statement in (
        *append_only_sql("delivery", dialect, updatable=True),
        *kept_sql("delivery", dialect, immutable),
    ):
        op.execute(sa.text(statement))
