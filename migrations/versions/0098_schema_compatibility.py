"""Make earlier releases refuse this database, because they would ignore what later ones record."""

from alembic import op

revision = "0098"
down_revision = "0097"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.execute("DROP VIEW IF EXISTS schema_compatibility")
    op.execute("CREATE VIEW schema_compatibility AS SELECT '0098' AS min_revision")


def downgrade() -> None:
    op.execute("DROP VIEW schema_compatibility")
