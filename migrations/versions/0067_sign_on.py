"""Add sign-on links and the requests that arrive through them."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0067"
down_revision = "0066"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "sign_on_link",
        sa.Column("letter_id", sa.String(32), nullable=False),
        sa.Column("token_hash", sa.String(64), nullable=False, comment="SHA-256 of the token"),
        sa.Column("secret", sa.LargeBinary(), nullable=False, comment="the encrypted token, to show it again"),
        sa.Column("eligibility", sa.Text(), nullable=False, comment="who may sign, as staff wrote it"),
        sa.Column("is_open", sa.Boolean(), nullable=False),
        sa.Column("is_public", sa.Boolean(), nullable=False, comment="offered on the letter's public page"),
        sa.ForeignKeyConstraint(["letter_id"], ["letter.id"], name=op.f("fk_sign_on_link_letter_id")),
        sa.PrimaryKeyConstraint("letter_id", name=op.f("pk_sign_on_link")),
        sa.UniqueConstraint("token_hash", name=op.f("uq_sign_on_link_token_hash")),
        sqlite_strict=True,
    )
    _create_requests()
    op.create_index("ix_sign_on_request_email_key", "sign_on_request", ["email_key"])
    op.create_index("ix_sign_on_request_letter_id_state", "sign_on_request", ["letter_id", "state"])


def downgrade() -> None:
    op.drop_table("sign_on_request")
    op.drop_table("sign_on_link")


def _enum(name: str, *values: str) -> sa.Enum:
    return sa.Enum(*values, name=name, native_enum=False, create_constraint=True, length=32)


def _create_requests() -> None:
    states = _enum("sign_on_state", "unconfirmed", "pending", "accepted", "rejected", "lapsed")
    op.create_table(
        "sign_on_request",
        sa.Column("id", sa.String(32), nullable=False),
        sa.Column("letter_id", sa.String(32), nullable=False),
        sa.Column("round_id", sa.String(32), nullable=False, comment="the original letter's round that was shown"),
        sa.Column("state", states, nullable=False),
        sa.Column("token_hash", sa.String(64), nullable=False, comment="SHA-256 of the token of the visitor's own link"),
        sa.Column("organisation", sa.Text(), nullable=False, comment="as it should be printed"),
        sa.Column("location", sa.Text(), nullable=False),
        sa.Column("name", sa.String(200), nullable=False),
        sa.Column("title", sa.Text(), nullable=False, comment="job title"),
        sa.Column("email", sa.String(320), nullable=False),
        sa.Column("email_key", sa.String(320), nullable=False),
        sa.Column("language", sa.String(35), nullable=False),
        sa.Column("naming", _enum("naming", "public", "addressee", "unnamed"), nullable=False),
        sa.Column("corrections", sa.Boolean(), nullable=False, comment="allows editorial corrections"),
        sa.Column("logo", sa.Text(), comment="as member.logo"),
        sa.Column("revision_digest", sa.String(71), nullable=False, comment="of the text that was shown"),
        sa.Column("consent_digest", sa.String(71), nullable=False),
        sa.Column("frame_digest", sa.String(71), nullable=False),
        sa.Column("code_hash", sa.String(64), comment="HMAC of the unused code"),
        sa.Column("code_sent_at", Instant()),
        sa.Column("wrong_codes", sa.Integer(), nullable=False),
        sa.Column("created_at", Instant(), nullable=False),
        sa.Column("confirmed_at", Instant(), comment="when the code was entered"),
        sa.Column("decided_at", Instant(), comment="when it left the pending state"),
        sa.Column("decided_by", sa.String(32)),
        sa.Column("member_id", sa.String(32), comment="the supporter or member for which it was accepted"),
        sa.ForeignKeyConstraint(["letter_id"], ["sign_on_link.letter_id"], name=op.f("fk_sign_on_request_letter_id")),
        sa.ForeignKeyConstraint(["round_id"], ["round.id"], name=op.f("fk_sign_on_request_round_id")),
        sa.ForeignKeyConstraint(["decided_by"], ["person.id"], name=op.f("fk_sign_on_request_decided_by")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_sign_on_request")),
        sa.UniqueConstraint("token_hash", name=op.f("uq_sign_on_request_token_hash")),
        sqlite_strict=True,
    )
