"""Add session token rotation, sign-in factors, step-up proofs and challenges."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0011"
down_revision = "0010"
branch_labels = None
depends_on = None


def upgrade() -> None:
    with op.batch_alter_table("session", table_kwargs={"sqlite_strict": True}) as table:
        table.add_column(sa.Column("token_hash", sa.String(64), nullable=True, comment="SHA-256 of the token, hexadecimal"))
        table.add_column(
            sa.Column("factors", Json(), nullable=True, comment="list of kind, at, detail: with what it was begun")
        )
    op.execute("UPDATE session SET token_hash = id, factors = '[]'")
    with op.batch_alter_table("session", table_kwargs={"sqlite_strict": True}) as table:
        table.alter_column("token_hash", nullable=False, existing_type=sa.String(64))
        table.alter_column("factors", nullable=False, existing_type=Json())
        table.alter_column(
            "id", comment="UUIDv7; stays while the token changes", existing_type=sa.String(64), existing_nullable=False
        )
        table.create_unique_constraint(op.f("uq_session_token_hash"), ["token_hash"])
        table.drop_column("proved_at")
    op.create_table(
        "proof",
        sa.Column("id", sa.String(32), nullable=False, comment="UUIDv7"),
        sa.Column("session_id", sa.String(64), nullable=False, comment="who gave it"),
        sa.Column("permission", sa.String(64), nullable=False, comment="for what: kernel.act.Permission"),
        sa.Column("about", sa.String(80), nullable=False, comment="to what: a digest"),
        sa.Column("at", Instant(), nullable=False, comment="when; worth nothing after 5 minutes"),
        sa.Column("factors", Json(), nullable=False, comment="list of kind, at, detail: with what"),
        sa.ForeignKeyConstraint(
            ["session_id"], ["session.id"], name=op.f("fk_proof_session_id"), ondelete="CASCADE"
        ),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_proof")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_proof_session_id"), "proof", ["session_id"])
    op.create_index(op.f("ix_proof_at"), "proof", ["at"])
    op.create_table(
        "challenge",
        sa.Column("id", sa.String(32), nullable=False, comment="UUIDv7"),
        sa.Column("token_hash", sa.String(64), nullable=False, comment="SHA-256 of the token, hexadecimal"),
        sa.Column("kind", sa.String(32), nullable=False, comment="what it is for"),
        sa.Column("person_id", sa.String(32), nullable=True, comment="for whom; null: nobody known yet"),
        sa.Column("session_id", sa.String(64), nullable=True, comment="asked in which session"),
        sa.Column("data", Json(), nullable=False, comment="what its kind needs to find again"),
        sa.Column("created_at", Instant(), nullable=False, comment="issued at"),
        sa.Column("expires_at", Instant(), nullable=False, comment="worth nothing from then on"),
        sa.Column("used_at", Instant(), nullable=True, comment="used, or replaced, at"),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_challenge_person_id")),
        sa.ForeignKeyConstraint(
            ["session_id"], ["session.id"], name=op.f("fk_challenge_session_id"), ondelete="CASCADE"
        ),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_challenge")),
        sa.UniqueConstraint("token_hash", name=op.f("uq_challenge_token_hash")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_challenge_person_id"), "challenge", ["person_id"])
    op.create_index(op.f("ix_challenge_expires_at"), "challenge", ["expires_at"])


def downgrade() -> None:
    op.drop_table("challenge")
    op.drop_table("proof")
    # A token that was changed is no id: who has such a session signs in again.
    op.execute("DELETE FROM session WHERE id != token_hash")
    with op.batch_alter_table("session", table_kwargs={"sqlite_strict": True}) as table:
        table.add_column(sa.Column("proved_at", Instant(), nullable=True, comment="when the password was last given"))
    op.execute("UPDATE session SET proved_at = created_at")
    with op.batch_alter_table("session", table_kwargs={"sqlite_strict": True}) as table:
        table.alter_column("proved_at", nullable=False, existing_type=Instant())
        table.alter_column(
            "id", comment="SHA-256 of the token, hexadecimal", existing_type=sa.String(64), existing_nullable=False
        )
        table.drop_constraint(op.f("uq_session_token_hash"), type_="unique")
        table.drop_column("factors")
        table.drop_column("token_hash")
