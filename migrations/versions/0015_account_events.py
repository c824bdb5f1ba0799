"""Add account activity and a session's previous token; index rate-limit rows by age."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0015"
down_revision = "0014"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column(
        "session",
        sa.Column(
            "former_hash",
            sa.String(64),
            nullable=True,
            comment="hash of the token before this one, which lets nobody in",
        ),
    )
    op.add_column(
        "session", sa.Column("renewed_at", Instant(), nullable=True, comment="when the token was changed")
    )
    op.create_index(op.f("ix_session_former_hash"), "session", ["former_hash"])
    op.create_index(op.f("ix_throttle_window_start"), "throttle", ["window_start"])
    op.create_table(
        "account_event",
        sa.Column("id", sa.String(32), nullable=False, comment="UUIDv7"),
        sa.Column(
            "person_id", sa.String(32), nullable=True, comment="whose account; null: tried, and not known whose"
        ),
        sa.Column(
            "subject", sa.String(64), nullable=True, comment="SHA-256 of the address that was tried, of whomever it is"
        ),
        sa.Column("kind", sa.String(32), nullable=False, comment="identity.events.EventKind"),
        sa.Column("at", Instant(), nullable=False, comment="when"),
        sa.Column("by_other", sa.Boolean(), nullable=False, comment="somebody else did it (staff, a manager)"),
        sa.Column("address", sa.String(64), nullable=True, comment="network address, of one's own acts"),
        sa.Column("user_agent", sa.String(300), nullable=True, comment="browser, of one's own acts"),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_account_event_person_id")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_account_event")),
        sqlite_strict=True,
    )
    for column in ("person_id", "subject", "at"):
        op.create_index(op.f(f"ix_account_event_{column}"), "account_event", [column])


def downgrade() -> None:
    op.drop_table("account_event")
    op.drop_index(op.f("ix_throttle_window_start"), table_name="throttle")
    op.drop_index(op.f("ix_session_former_hash"), table_name="session")
    op.drop_column("session", "renewed_at")
    op.drop_column("session", "former_hash")
