"""Add the corrected names that companies have signed under or confirmed."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id, Instant, Json
from portal.db.triggers import append_only_sql, untruncated_sql

revision = "0088"
down_revision = "0087"
branch_labels = None
depends_on = None

_TABLE = "signed_name"


def upgrade() -> None:
    op.create_table(
        _TABLE,
        sa.Column("round_id", Id, primary_key=True),
        sa.Column("member_id", Id, primary_key=True),
        sa.Column("number", sa.Integer, primary_key=True, comment="1, 2, 3 … within round and member"),
        sa.Column("spelling", Json, nullable=False, comment="names, legal_name, language and reading"),
        sa.Column("evidence", Json, nullable=False, comment="the sign-off, or who confirmed the name and how"),
        sa.Column("at", Instant(), nullable=False),
        sa.ForeignKeyConstraint(
            ["round_id", "member_id"],
            ["roll_entry.round_id", "roll_entry.member_id"],
            name="fk_signed_name_roll_entry",
        ),
        sqlite_strict=True,
    )
    dialect = op.get_bind().dialect.name
    for statement in (*append_only_sql(_TABLE, dialect), *untruncated_sql(_TABLE, dialect)):
        op.execute(statement)


def downgrade() -> None:
    op.drop_table(_TABLE)
