"""Add custom clauses and counsel's decisions on clause wording."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json
from portal.db.triggers import append_only_sql

revision = "0021"
down_revision = "0020"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "clause_version",
        sa.Column("clause_id", sa.String(length=60), nullable=False, comment="as clauses are named"),
        sa.Column(
            "number", sa.Integer(), autoincrement=False, nullable=False, comment="1, 2, 3 … of the clause"
        ),
        sa.Column(
            "digest", sa.String(length=71), nullable=False, comment="of its words and of what they plead"
        ),
        sa.Column(
            "clause", Json(), nullable=False, comment="everything the clause says and says about itself"
        ),
        sa.Column("note", sa.Text(), nullable=False, comment="what is new and why, for whoever looks later"),
        sa.Column("written_at", Instant(), nullable=False),
        sa.Column("written_by", sa.String(length=32), nullable=True),
        sa.Column("written_by_name", sa.Text(), nullable=False, comment="the name as it was then"),
        sa.ForeignKeyConstraint(["written_by"], ["person.id"], name=op.f("fk_clause_version_written_by")),
        sa.PrimaryKeyConstraint("clause_id", "number", name=op.f("pk_clause_version")),
        sqlite_strict=True,
    )
    op.create_table(
        "clause_release",
        sa.Column("clause_id", sa.String(length=60), nullable=False, comment="shipped or own"),
        sa.Column("digest", sa.String(length=71), nullable=False, comment="the words it is about, no others"),
        sa.Column(
            "number", sa.Integer(), autoincrement=False, nullable=False, comment="1, 2, 3 … about these words"
        ),
        sa.Column(
            "kind",
            sa.Enum(
                "released",
                "withdrawn",
                name="clause_release_kind",
                native_enum=False,
                create_constraint=True,
                length=32,
            ),
            nullable=False,
        ),
        sa.Column("reason", sa.Text(), nullable=False),
        sa.Column("decided_at", Instant(), nullable=False),
        sa.Column("decided_by", sa.String(length=32), nullable=True),
        sa.Column("decided_by_name", sa.Text(), nullable=False, comment="the name as it was then"),
        sa.ForeignKeyConstraint(["decided_by"], ["person.id"], name=op.f("fk_clause_release_decided_by")),
        sa.PrimaryKeyConstraint("clause_id", "digest", "number", name=op.f("pk_clause_release")),
        sqlite_strict=True,
    )
    for table in ("clause_version", "clause_release"):
        for statement in append_only_sql(table, op.get_bind().dialect.name):
            op.execute(sa.text(statement.replace(":", "\\:")))


def downgrade() -> None:
    op.drop_table("clause_release")
    op.drop_table("clause_version")
