"""Add token seats and scopes, OAuth clients, idempotent responses, and webhook secret rotation and retries."""

import sqlalchemy as sa
from alembic import op

from portal.db import Digest, Id, Instant, Json

revision = "0037"
down_revision = "0036"
branch_labels = None
depends_on = None

_AS_BEFORE = """
UPDATE api_token SET scopes = :scopes, seat_id = (
    SELECT max(seat.id) FROM seat
    WHERE seat.person_id = api_token.created_by AND seat.member_id IS NULL AND seat.ended_at IS NULL
)
"""
_READING = '["campaigns:read","members:read"]'


def upgrade() -> None:
    with op.batch_alter_table("api_token", table_kwargs={"sqlite_strict": True}) as table:
        table.add_column(sa.Column("kind", sa.String(32), nullable=False, server_default="bearer", comment="a TokenKind"))
        table.add_column(sa.Column("scopes", Json(), nullable=False, server_default="[]", comment="sorted"))
        table.add_column(sa.Column("seat_id", Id, comment="whose roles it has; None: it opens nothing"))
        table.add_column(sa.Column("last_used_at", Instant(), comment="to the minute"))
        table.create_foreign_key(op.f("fk_api_token_seat_id"), "seat", ["seat_id"], ["id"])
    op.execute(sa.text(_AS_BEFORE).bindparams(scopes=_READING))
    op.create_table(
        "api_access_token",
        sa.Column("token_hash", Digest, nullable=False, comment="SHA-256 of the token"),
        sa.Column("token_id", Id, nullable=False, comment="the client"),
        sa.Column("scopes", Json(), nullable=False, comment="some of the client's"),
        sa.Column("expires_at", Instant(), nullable=False),
        sa.ForeignKeyConstraint(["token_id"], ["api_token.id"], name=op.f("fk_api_access_token_token_id")),
        sa.PrimaryKeyConstraint("token_hash", name=op.f("pk_api_access_token")),
        sqlite_strict=True,
    )
    op.create_table(
        "api_answer",
        sa.Column("token_id", Id, nullable=False),
        sa.Column("key", sa.String(200), nullable=False, comment="the Idempotency-Key"),
        sa.Column("request", Digest, nullable=False, comment="over method, path and body"),
        sa.Column("answer", sa.Text(), nullable=False, comment="JSON, as it was sent"),
        sa.Column("at", Instant(), nullable=False),
        sa.ForeignKeyConstraint(["token_id"], ["api_token.id"], name=op.f("fk_api_answer_token_id")),
        sa.PrimaryKeyConstraint("token_id", "key", name=op.f("pk_api_answer")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_api_answer_at"), "api_answer", ["at"])
    op.add_column("webhook_endpoint", sa.Column("both_until", Instant(), comment="the secret before signs too"))
    op.add_column("webhook_attempt", sa.Column("again_at", Instant(), comment="the next try; None: there is none"))


def downgrade() -> None:
    op.drop_column("webhook_attempt", "again_at")
    # The program before cannot read two secrets, and would let any token read what an auditor reads.
    op.execute("UPDATE webhook_endpoint SET disabled_at = coalesce(disabled_at, created_at) WHERE both_until IS NOT NULL")
    op.drop_column("webhook_endpoint", "both_until")
    op.drop_table("api_answer")
    op.drop_table("api_access_token")
    op.execute(
        sa.text(
            "UPDATE api_token SET revoked_at = coalesce(revoked_at, created_at) WHERE kind <> 'bearer' OR scopes <> :scopes"
        ).bindparams(scopes=_READING)
    )
    with op.batch_alter_table("api_token", table_kwargs={"sqlite_strict": True}) as table:
        table.drop_constraint(op.f("fk_api_token_seat_id"), type_="foreignkey")
        for name in ("kind", "scopes", "seat_id", "last_used_at"):
            table.drop_column(name)
