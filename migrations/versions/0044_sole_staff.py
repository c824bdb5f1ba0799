"""Let a secretariat of one confirm its own correction at Standard assurance."""

import sqlalchemy as sa
from alembic import op

from portal.db.triggers import append_only_sql

revision = "0044"
down_revision = "0043"
branch_labels = None
depends_on = None

_CHECK = "ck_amendment_two_people"


def upgrade() -> None:
    comment = "confirmed by its proposer, because nobody else could"
    with op.batch_alter_table("amendment", table_kwargs={"sqlite_strict": True}) as table:
        table.add_column(
            sa.Column("sole_staff", sa.Boolean(), nullable=False, server_default=sa.false(), comment=comment)
        )
        table.drop_constraint(op.f(_CHECK), type_="check")
        table.create_check_constraint(op.f(_CHECK), "proposed_by <> confirmed_by OR sole_staff")
    _restore_triggers()


def downgrade() -> None:
    """Restore the two-person constraint. This fails if a correction was confirmed by its proposer."""
    with op.batch_alter_table("amendment", table_kwargs={"sqlite_strict": True}) as table:
        table.drop_constraint(op.f(_CHECK), type_="check")
        table.drop_column("sole_staff")
        table.create_check_constraint(op.f(_CHECK), "proposed_by <> confirmed_by")
    _restore_triggers()


def _restore_triggers() -> None:
    """SQLite rebuilds the table, which drops its triggers."""
    if op.get_bind().dialect.name == "sqlite":
        for statement in append_only_sql("amendment", "sqlite"):
            op.execute(sa.text(statement))
