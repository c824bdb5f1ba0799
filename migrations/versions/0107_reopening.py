"""Record each reopening of a round, and let each of its closings have a snapshot."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id, Instant, Json
from portal.db.triggers import append_only_sql, untruncated_sql

revision = "0107"
down_revision = "0106"


def upgrade() -> None:
    op.add_column("round", sa.Column("reopenings", sa.Integer, nullable=False, server_default=sa.text("0")))
    op.create_table(
        "reopening",
        sa.Column("round_id", Id, sa.ForeignKey("round.id"), primary_key=True),
        sa.Column("number", sa.Integer, primary_key=True, comment="1, 2, 3 … within the round"),
        sa.Column("closed_at", Instant, nullable=False),
        sa.Column("closed_by", Id, sa.ForeignKey("person.id")),
        sa.Column("at", Instant, nullable=False),
        sa.Column("person_id", Id, sa.ForeignKey("person.id")),
        sa.Column("is_announced", sa.Boolean, nullable=False, comment="staff chose to email the members"),
        sqlite_strict=True,
    )
    _make_append_only("reopening")
    _rebuild_snapshots(
        "TRUE", sa.Column("reopenings", sa.Integer, primary_key=True, server_default=sa.text("0"))
    )
    _require_revision("0107")


def downgrade() -> None:
    _rebuild_snapshots("reopenings = (SELECT round.reopenings FROM round WHERE round.id = round_id)")
    op.drop_table("reopening")
    op.drop_column("round", "reopenings")
    _require_revision("0105")


def _rebuild_snapshots(condition: str, *columns: sa.Column[int]) -> None:
    """Recreate the table with further key *columns*, keeping the rows that meet *condition*."""
    op.execute(f"CREATE TABLE old_snapshot AS SELECT * FROM round_snapshot WHERE {condition}")  # noqa: S608 - a constant
    op.drop_table("round_snapshot")
    event = sa.Enum(
        "closed", "countersigned", name="snapshot_event", native_enum=False, create_constraint=True, length=32
    )
    comment = "IDs of the signing members, works lists and claim decisions"
    op.create_table(
        "round_snapshot",
        sa.Column("round_id", Id, sa.ForeignKey("round.id"), primary_key=True),
        sa.Column("event", event, primary_key=True),
        sa.Column("content", Json(), nullable=False, comment=comment),
        *columns,
        sqlite_strict=True,
    )
    op.execute(
        "INSERT INTO round_snapshot (round_id, event, content) "
        "SELECT round_id, event, content FROM old_snapshot"
    )
    op.drop_table("old_snapshot")
    _make_append_only("round_snapshot")


def _make_append_only(table: str) -> None:
    dialect = op.get_bind().dialect.name
    for statement in (*append_only_sql(table, dialect), *untruncated_sql(table, dialect)):
        op.execute(statement)


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
