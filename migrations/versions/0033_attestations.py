"""Add attestations of the log's daily checkpoint by witnesses and timestamp authorities."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant
from portal.db.triggers import append_only_sql, untruncated_sql

revision = "0033"
down_revision = "0032"
branch_labels = None
depends_on = None

_TABLE = "log_attestation"


def upgrade() -> None:
    kind = sa.Enum("cosigned", "stamped", name="kind", native_enum=False, create_constraint=True, length=32)
    op.create_table(
        _TABLE,
        sa.Column("size", sa.BigInteger(), nullable=False, comment="of the checkpoint"),
        sa.Column("kind", kind, nullable=False, comment="how"),
        sa.Column("name", sa.Text(), nullable=False, comment="of the witness's key, or a host"),
        sa.Column(
            "evidence", sa.LargeBinary(), nullable=False,
            comment="a signature line (C2SP tlog-cosignature), or a token (RFC 3161)",
        ),
        sa.Column("at", Instant(), nullable=False, comment="the time in the evidence"),
        sa.Column("asked_at", Instant(), nullable=False, comment="when it was asked for, by our clock"),
        sa.ForeignKeyConstraint(["size"], ["log_checkpoint.size"], name=op.f("fk_log_attestation_size")),
        sa.PrimaryKeyConstraint("size", "kind", "name", name=op.f("pk_log_attestation")),
        sqlite_strict=True,
    )  # fmt: skip
    dialect = op.get_bind().dialect.name
    for statement in (*append_only_sql(_TABLE, dialect), *untruncated_sql(_TABLE, dialect)):
        op.execute(statement)


def downgrade() -> None:
    op.drop_table(_TABLE)
