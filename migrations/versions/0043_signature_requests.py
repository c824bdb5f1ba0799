"""Add signature requests with personal links, and let a campaign require strict assurance."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0043"
down_revision = "0042"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "whether it requires strict assurance, whatever the association's setting"
    op.add_column(
        "campaign",
        sa.Column("strict", sa.Boolean(), nullable=False, server_default=sa.false(), comment=comment),
    )
    _create_requests()
    op.create_table(
        "signature_link",
        sa.Column("id", sa.String(32), nullable=False),
        sa.Column("request_id", sa.String(32), nullable=False),
        sa.Column("token_hash", sa.String(64), nullable=False, comment="SHA-256 of the token"),
        sa.ForeignKeyConstraint(
            ["request_id"], ["signature_request.id"], name=op.f("fk_signature_link_request_id")
        ),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_signature_link")),
        sa.UniqueConstraint("token_hash", name=op.f("uq_signature_link_token_hash")),
        sqlite_strict=True,
    )
    op.create_index("ix_signature_link_request_id", "signature_link", ["request_id"])


def downgrade() -> None:
    # The earlier version would not limit a code session to its request.
    op.execute("DELETE FROM session WHERE CAST(factors AS TEXT) LIKE '%email_code%'")
    op.drop_table("signature_link")
    op.drop_table("signature_request")
    op.drop_column("campaign", "strict")


def _create_requests() -> None:
    op.create_table(
        "signature_request",
        sa.Column("id", sa.String(32), nullable=False),
        sa.Column("round_id", sa.String(32), nullable=False),
        sa.Column("member_id", sa.String(32), nullable=False),
        sa.Column(
            "for_works",
            sa.Boolean(),
            nullable=False,
            comment="true: may provide the works list, but not sign",
        ),
        sa.Column("name", sa.String(200), nullable=False),
        sa.Column("email", sa.String(320), nullable=False),
        sa.Column("email_key", sa.String(320), nullable=False),
        sa.Column("language", sa.String(35), nullable=False),
        sa.Column("message", sa.Text(), nullable=False),
        sa.Column(
            "title", sa.Text(), nullable=False, comment="job title, suggested by the sender or declared"
        ),
        sa.Column("declared_at", Instant(), comment="when authority was declared"),
        sa.Column("sent_at", Instant(), nullable=False),
        sa.Column("sent_by", sa.String(32)),
        sa.Column("sent_by_staff", sa.Boolean(), nullable=False),
        sa.Column("revoked_at", Instant()),
        sa.Column("invitation_id", sa.String(32), comment="the invitation that its link also opens"),
        sa.Column("code_hash", sa.String(64), comment="HMAC of the unused code"),
        sa.Column("code_sent_at", Instant()),
        sa.Column(
            "wrong_codes", sa.Integer(), nullable=False, comment="wrong guesses since the last correct code"
        ),
        sa.ForeignKeyConstraint(["sent_by"], ["person.id"], name=op.f("fk_signature_request_sent_by")),
        sa.ForeignKeyConstraint(
            ["round_id", "member_id"],
            ["roll_entry.round_id", "roll_entry.member_id"],
            name="fk_signature_request_roll_entry",
        ),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_signature_request")),
        sqlite_strict=True,
    )
    op.create_index("ix_signature_request_email_key", "signature_request", ["email_key"])
    op.create_index(
        "uq_signature_request_current",
        "signature_request",
        ["round_id", "member_id", "for_works"],
        unique=True,
        sqlite_where=sa.text("revoked_at IS NULL"),
        postgresql_where=sa.text("revoked_at IS NULL"),
    )
