"""Share each file of a response or delivery separately. A case that shared its files keeps them shared."""

import sqlalchemy as sa
from alembic import op

from portal.db import Digest, Id

revision = "0132"
down_revision = "0131"

_FILE_COLUMNS = (("response", "file_digest"), ("delivery", "slip_digest"), ("delivery", "proof_digest"))


def upgrade() -> None:
    op.create_table(
        "shared_entry_file",
        sa.Column("entry_id", Id, primary_key=True, comment="a response or delivery"),
        sa.Column("digest", Digest, primary_key=True, comment="digest of the file"),
        sqlite_strict=True,
    )
    files = " UNION ".join(
        f"SELECT entry.id, entry.{column} FROM {table} AS entry"  # noqa: S608 - constants
        " JOIN letter_issue ON letter_issue.id = entry.issue_id"
        " JOIN correspondence_sight ON correspondence_sight.campaign_id = letter_issue.campaign_id"
        f" WHERE correspondence_sight.sight = 'files' AND entry.{column} IS NOT NULL"
        for table, column in _FILE_COLUMNS
    )
    op.execute(f"INSERT INTO shared_entry_file (entry_id, digest) {files}")
    op.execute("UPDATE correspondence_sight SET sight = 'summaries' WHERE sight = 'files'")
    _set_levels("standing", "summaries")
    _require_revision(revision)


def downgrade() -> None:
    """Leave every file staff-only, because sharing one would share its whole case's."""
    _set_levels("standing", "summaries", "files")
    op.drop_table("shared_entry_file")
    _require_revision("0130")


def _set_levels(*levels: str) -> None:
    """Recreate the table, because SQLite cannot alter a constraint."""
    rows = op.get_bind().execute(sa.text("SELECT campaign_id, sight FROM correspondence_sight")).mappings()
    settings = [dict(row) for row in rows]
    op.drop_table("correspondence_sight")
    level = sa.Enum(*levels, name="sight", native_enum=False, create_constraint=True, length=32)
    table = op.create_table(
        "correspondence_sight",
        sa.Column("campaign_id", Id, sa.ForeignKey("campaign.id"), primary_key=True),
        sa.Column("sight", level, nullable=False),
        sqlite_strict=True,
    )
    op.bulk_insert(table, settings)


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
