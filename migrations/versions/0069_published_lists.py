"""Add checks against published lists, their matches and members' answers."""

import sqlalchemy as sa
from alembic import op

from portal.db import Digest, Id, Instant, Json
from portal.db.triggers import append_only_sql, untruncated_sql

revision = "0069"
down_revision = "0068"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "works_check",
        sa.Column("id", Id, primary_key=True, comment="UUIDv7"),
        sa.Column("campaign_id", Id, sa.ForeignKey("campaign.id"), nullable=False),
        sa.Column("name", sa.Text, nullable=False),
        sa.Column("source", sa.Text, nullable=False),
        sa.Column("published_on", sa.Date, nullable=False),
        sa.Column("file_digest", Digest, nullable=False, comment="the file itself is not retained"),
        sa.Column("row_count", sa.Integer, nullable=False),
        sa.Column("reading", Json, nullable=False, comment="how the file was read: list of messages"),
        sa.Column("submission_ids", Json, nullable=False, comment="what was compared, by member ID"),
        sa.Column("checked_at", Instant, nullable=False),
        sqlite_strict=True,
    )
    op.create_index("ix_works_check_campaign_id", "works_check", ["campaign_id"])
    op.create_table(
        "works_check_match",
        sa.Column("check_id", Id, sa.ForeignKey("works_check.id"), primary_key=True),
        sa.Column("member_id", Id, sa.ForeignKey("member.id"), primary_key=True),
        sa.Column("number", sa.Integer, primary_key=True, autoincrement=False, comment="the submission's row"),
        sa.Column("fingerprint", Digest, nullable=False, comment="of the work"),
        sa.Column("key", Digest, comment="of a possible match; null: identifier match"),
        sa.Column("line", sa.Integer, nullable=False),
        sa.Column("title", sa.Text, nullable=False),
        sa.Column("creators", sa.Text, nullable=False),
        sa.Column("identifier", sa.Text, nullable=False),
        sqlite_strict=True,
    )
    op.create_table(
        "works_check_answer",
        sa.Column("member_id", Id, sa.ForeignKey("member.id"), primary_key=True),
        sa.Column("key", Digest, primary_key=True, comment="as works_check_match.key"),
        sa.Column("is_confirmed", sa.Boolean, nullable=False),
        sa.Column("answered_at", Instant, nullable=False),
        sqlite_strict=True,
    )
    dialect = op.get_bind().dialect.name
    for table in ("works_check", "works_check_match"):
        for statement in (*append_only_sql(table, dialect), *untruncated_sql(table, dialect)):
            op.execute(statement)


def downgrade() -> None:
    for table in ("works_check_answer", "works_check_match", "works_check"):
        op.drop_table(table)
