"""Add second factors: passkeys, authenticator apps and recovery codes."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0012"
down_revision = "0011"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column(
        "person",
        sa.Column(
            "password_short", sa.Boolean(), server_default=sa.false(), nullable=False,
            comment="it is good enough beside a second factor only",
        ),
    )  # fmt: skip
    op.create_table(
        "passkey",
        sa.Column("id", sa.String(32), nullable=False, comment="UUIDv7"),
        sa.Column("person_id", sa.String(32), nullable=False, comment="whose"),
        sa.Column(
            "user_handle", sa.String(64), nullable=False, comment="random, base64url; one for all passkeys of a person"
        ),
        sa.Column("credential_id", sa.String(1400), nullable=False, comment="base64url"),
        sa.Column("public_key", sa.LargeBinary(), nullable=False, comment="COSE key"),
        sa.Column("sign_count", sa.BigInteger(), nullable=False, comment="as last seen; 0: it does not count"),
        sa.Column("name", sa.String(100), nullable=False, comment="by which the person knows it"),
        sa.Column("transports", Json(), nullable=False, comment="list: internal, usb, hybrid …"),
        sa.Column("backed_up", sa.Boolean(), nullable=False, comment="kept beyond the one device"),
        sa.Column("created_at", Instant(), nullable=False, comment="added at"),
        sa.Column("last_used_at", Instant(), nullable=True, comment="last accepted at"),
        sa.Column("revoked_at", Instant(), nullable=True, comment="since when it is not accepted"),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_passkey_person_id")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_passkey")),
        sa.UniqueConstraint("credential_id", name=op.f("uq_passkey_credential_id")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_passkey_person_id"), "passkey", ["person_id"])
    op.create_table(
        "totp",
        sa.Column("person_id", sa.String(32), nullable=False, comment="whose; one each"),
        sa.Column("secret", sa.LargeBinary(), nullable=False, comment="encrypted (Fernet)"),
        sa.Column("last_step", sa.BigInteger(), nullable=False, comment="of the last code accepted; none twice"),
        sa.Column("created_at", Instant(), nullable=False, comment="set up at"),
        sa.Column("last_used_at", Instant(), nullable=True, comment="last accepted at"),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_totp_person_id")),
        sa.PrimaryKeyConstraint("person_id", name=op.f("pk_totp")),
        sqlite_strict=True,
    )
    op.create_table(
        "recovery_code",
        sa.Column("code_hash", sa.String(64), nullable=False, comment="SHA-256 of 120 random bits, hexadecimal"),
        sa.Column("person_id", sa.String(32), nullable=False, comment="whose"),
        sa.Column("created_at", Instant(), nullable=False, comment="made at"),
        sa.Column("used_at", Instant(), nullable=True, comment="used at; works once"),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_recovery_code_person_id")),
        sa.PrimaryKeyConstraint("code_hash", name=op.f("pk_recovery_code")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_recovery_code_person_id"), "recovery_code", ["person_id"])


def downgrade() -> None:
    op.drop_table("recovery_code")
    op.drop_table("totp")
    op.drop_table("passkey")
    op.drop_column("person", "password_short")
