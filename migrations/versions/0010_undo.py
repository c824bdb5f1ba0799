"""Allow the last change to a works list to be undone."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0010"
down_revision = "0009"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "works_undo",
        sa.Column("list_id", sa.String(length=32), nullable=False),
        sa.Column("version", sa.Integer(), nullable=False, comment="of the list, right after the change"),
        sa.Column(
            "kept_id", sa.String(length=32), nullable=False, comment="what it took out stands in works_staged_row under it"
        ),
        sa.Column("added_from", sa.Integer(), nullable=True, comment="rows from this number on it added; null: none"),
        sa.Column("changed_at", Instant(), nullable=False),
        sa.ForeignKeyConstraint(["list_id"], ["works_list.id"], name=op.f("fk_works_undo_list_id")),
        sa.PrimaryKeyConstraint("list_id", name=op.f("pk_works_undo")),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.execute("DELETE FROM works_staged_row WHERE upload_id IN (SELECT kept_id FROM works_undo)")
    op.drop_table("works_undo")
