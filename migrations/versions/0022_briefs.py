"""Save the brief wizard step by step, and record each passage's source clause."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0022"
down_revision = "0021"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column(
        "letter",
        sa.Column(
            "origins",
            Json(),
            server_default=sa.text("'{}'"),
            nullable=False,
            comment="by section/block, the id of the clause it was composed from",
        ),
    )
    op.create_table(
        "brief_draft",
        sa.Column("campaign_id", sa.String(length=32), nullable=False),
        sa.Column("step", sa.String(length=20), nullable=False, comment="portal.drafting.guided.Step"),
        sa.Column(
            "answers",
            Json(),
            nullable=False,
            comment="the step's part of rensho/brief/1, as far as it goes",
        ),
        sa.Column(
            "version",
            sa.Integer(),
            nullable=False,
            comment="one more with every save; a save names the one it began from",
        ),
        sa.Column("saved_at", Instant(), nullable=False),
        sa.Column("saved_by", sa.String(length=32), nullable=True),
        sa.Column(
            "saved_by_name", sa.Text(), nullable=False, comment="the name shown to whoever saves after"
        ),
        sa.ForeignKeyConstraint(["campaign_id"], ["campaign.id"], name=op.f("fk_brief_draft_campaign_id")),
        sa.ForeignKeyConstraint(["saved_by"], ["person.id"], name=op.f("fk_brief_draft_saved_by")),
        sa.PrimaryKeyConstraint("campaign_id", "step", name=op.f("pk_brief_draft")),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.drop_table("brief_draft")
    op.drop_column("letter", "origins")
