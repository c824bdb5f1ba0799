"""Index seats by user and roll entries by member."""

from alembic import op

revision = "0038"
down_revision = "0037"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_index(op.f("ix_seat_person_id"), "seat", ["person_id"])
    op.create_index(op.f("ix_roll_entry_member_id"), "roll_entry", ["member_id"])


def downgrade() -> None:
    op.drop_index(op.f("ix_roll_entry_member_id"), "roll_entry")
    op.drop_index(op.f("ix_seat_person_id"), "seat")
