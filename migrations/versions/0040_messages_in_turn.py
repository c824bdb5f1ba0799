"""Index the outbox in delivery order."""

from alembic import op

revision = "0040"
down_revision = "0039"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_index("ix_message_in_turn", "message", ["state", "next_at", "id"])
    op.drop_index("ix_message_state_next_at", "message")


def downgrade() -> None:
    op.create_index("ix_message_state_next_at", "message", ["state", "next_at"])
    op.drop_index("ix_message_in_turn", "message")
