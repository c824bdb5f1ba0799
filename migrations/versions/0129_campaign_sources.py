"""Store the campaigns from which a campaign's letters were copied. Earlier copies recorded no source."""

import sqlalchemy as sa
from alembic import op

revision = "0129"
down_revision = "0128"


def upgrade() -> None:
    op.create_table(
        "campaign_source",
        sa.Column("campaign_id", sa.String(32), nullable=False),
        sa.Column("source_id", sa.String(32), nullable=False),
        sa.PrimaryKeyConstraint("campaign_id", "source_id", name=op.f("pk_campaign_source")),
        sa.ForeignKeyConstraint(
            ["campaign_id"], ["campaign.id"], name=op.f("fk_campaign_source_campaign_id")
        ),
        sa.ForeignKeyConstraint(["source_id"], ["campaign.id"], name=op.f("fk_campaign_source_source_id")),
        sqlite_strict=True,
    )
    _require_revision(revision)


def downgrade() -> None:
    op.drop_table("campaign_source")
    _require_revision("0120")


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
