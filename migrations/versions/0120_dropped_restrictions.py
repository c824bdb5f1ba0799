"""Store the restriction that a title had when its row left a works list."""

import sqlalchemy as sa
from alembic import op

revision = "0120"
down_revision = "0119"


def upgrade() -> None:
    op.create_table(
        "works_restriction",
        sa.Column("list_id", sa.String(32), nullable=False),
        sa.Column("title", sa.Text, nullable=False),
        sa.Column("consent", sa.String(32), nullable=False, comment="addressee or withheld"),
        sa.PrimaryKeyConstraint("list_id", "title", name=op.f("pk_works_restriction")),
        sa.ForeignKeyConstraint(["list_id"], ["works_list.id"], name=op.f("fk_works_restriction_list_id")),
        sqlite_strict=True,
    )
    _require_revision(revision)


def downgrade() -> None:
    op.drop_table("works_restriction")
    _require_revision(down_revision)


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
