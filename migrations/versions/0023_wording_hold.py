"""Add competition-law holds and counsel's decisions on them."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0023"
down_revision = "0022"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "wording_hold",
        sa.Column("id", sa.String(length=32), nullable=False),
        sa.Column(
            "kind",
            sa.String(length=20),
            nullable=False,
            comment="what has the words: letter, comment, proposal",
        ),
        sa.Column(
            "thing_id",
            sa.String(length=32),
            nullable=False,
            comment="the id of that letter, comment or proposal",
        ),
        sa.Column("campaign_id", sa.String(length=32), nullable=False),
        sa.Column(
            "digest",
            sa.String(length=71),
            nullable=False,
            comment="of the text as UTF-8: another text is asked anew",
        ),
        sa.Column("text", sa.Text(), nullable=False),
        sa.Column("language", sa.String(length=35), nullable=False, comment="BCP 47 tag"),
        sa.Column("findings", Json(), nullable=False, comment="list of start, end (characters), concerns"),
        sa.Column("asked_at", Instant(), nullable=False),
        sa.Column("asked_by", sa.String(length=32), nullable=True, comment="who wrote the words"),
        sa.Column("asked_by_name", sa.Text(), nullable=False, comment="the name as it was then"),
        sa.Column(
            "decision",
            sa.Enum(
                "cleared",
                "refused",
                name="wording_decision",
                native_enum=False,
                create_constraint=True,
                length=32,
            ),
            nullable=True,
            comment="null: it waits",
        ),
        sa.Column("decided_at", Instant(), nullable=True),
        sa.Column("decided_by", sa.String(length=32), nullable=True),
        sa.Column("decided_by_name", sa.Text(), nullable=True, comment="counsel's name at that time"),
        sa.Column("reason", sa.Text(), nullable=True, comment="at most 2,000 characters"),
        sa.ForeignKeyConstraint(
            ["campaign_id"], ["campaign.id"], name=op.f("fk_wording_hold_campaign_id")
        ),
        sa.ForeignKeyConstraint(["asked_by"], ["person.id"], name=op.f("fk_wording_hold_asked_by")),
        sa.ForeignKeyConstraint(["decided_by"], ["person.id"], name=op.f("fk_wording_hold_decided_by")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_wording_hold")),
        sa.UniqueConstraint("kind", "thing_id", "digest", name=op.f("uq_wording_hold_kind_thing_id_digest")),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.drop_table("wording_hold")
