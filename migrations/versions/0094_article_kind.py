"""Allow articles in works lists."""

import sqlalchemy as sa
from alembic import op

revision = "0094"
down_revision = "0093"
branch_labels = None
depends_on = None

_KINDS = (
    *("tv", "film", "ova", "ona", "special", "series", "game", "manga", "novel", "book", "article"),
    *("music", "recording", "character", "illustration", "photograph", "other"),
)


def upgrade() -> None:
    _allow_kinds(_KINDS)


def downgrade() -> None:
    """Restore the earlier constraint. This fails if a list has an article."""
    _allow_kinds(tuple(kind for kind in _KINDS if kind != "article"))


def _allow_kinds(kinds: tuple[str, ...]) -> None:
    connection, view = op.get_bind(), None
    if connection.dialect.name == "sqlite":  # SQLite cannot rebuild a table that a view reads.
        view = connection.scalar(sa.text("SELECT sql FROM sqlite_master WHERE name = 'case_title'"))
        op.execute("DROP VIEW case_title")
    with op.batch_alter_table("works_row", table_kwargs={"sqlite_strict": True}) as table:
        table.drop_constraint(op.f("ck_works_row_kind"), type_="check")
        table.create_check_constraint(op.f("ck_works_row_kind"), f"kind IN {kinds}")
    if view:
        op.execute(view)
