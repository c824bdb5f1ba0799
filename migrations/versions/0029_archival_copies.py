"""Add archival copies of letters with long-term validation data."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant
from portal.db.triggers import append_only_sql

revision = "0029"
down_revision = "0028"
branch_labels = None
depends_on = None

_TABLE = "letter_archival_copy"


def upgrade() -> None:
    op.create_table(
        _TABLE,
        sa.Column("issue_id", sa.String(length=32), nullable=False),
        sa.Column("edition", sa.String(length=16), nullable=False, comment="addressee or public"),
        sa.Column("number", sa.Integer(), autoincrement=False, nullable=False, comment="from 1; each begins with the one before it"),
        sa.Column("file_digest", sa.String(length=71), nullable=False, comment="of the copy's bytes, in the file store"),
        sa.Column("size", sa.Integer(), nullable=False, comment="bytes"),
        sa.Column("stamped_at", Instant(), nullable=False, comment="the time that the authority certified"),
        sa.Column(
            "revocation", sa.Boolean(), nullable=False,
            comment="whether it holds an answer about the revocation of the seal's certificate",
        ),
        sa.Column("registered_at", Instant(), nullable=False),
        sa.ForeignKeyConstraint(
            ["issue_id", "edition"], ["letter_edition.issue_id", "letter_edition.edition"],
            name="fk_letter_archival_copy_letter_edition",
        ),
        sa.PrimaryKeyConstraint("issue_id", "edition", "number", name=op.f("pk_letter_archival_copy")),
        sa.UniqueConstraint("file_digest", name=op.f("uq_letter_archival_copy_file_digest")),
        sqlite_strict=True,
    )  # fmt: skip
    for statement in append_only_sql(_TABLE, op.get_bind().dialect.name):
        op.execute(sa.text(statement.replace(":", r"\:")))


def downgrade() -> None:
    op.drop_table(_TABLE)
