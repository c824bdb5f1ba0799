"""Add the signatures that wait for the next supplement."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id
from portal.db.triggers import append_only_sql, untruncated_sql

revision = "0071"
down_revision = "0070"
branch_labels = None
depends_on = None

_TABLE = "deferred_signoff"


def upgrade() -> None:
    op.create_table(
        _TABLE,
        sa.Column("round_id", Id, primary_key=True),
        sa.Column("member_id", Id, primary_key=True),
        sa.Column("copy_id", Id, nullable=False, comment="ID reserved for its sign-off in the next round"),
        sa.ForeignKeyConstraint(
            ["round_id", "member_id"],
            ["roll_entry.round_id", "roll_entry.member_id"],
            name="fk_deferred_signoff_roll_entry",
        ),
        sqlite_strict=True,
    )
    dialect = op.get_bind().dialect.name
    for statement in (*append_only_sql(_TABLE, dialect), *untruncated_sql(_TABLE, dialect)):
        op.execute(statement)


def downgrade() -> None:
    op.drop_table(_TABLE)
