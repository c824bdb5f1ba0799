"""Let staff add members to an open round, and store a letter's signers until it is sent."""

import sqlalchemy as sa
from alembic import op

from portal.db import Digest, Id, Instant

revision = "0042"
down_revision = "0041"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "of the roll with the members added since; None if there are none"
    op.add_column("round", sa.Column("extended_roll_digest", Digest, comment=comment))
    op.add_column("roll_entry", sa.Column("added_at", Instant(), comment="None: on the roll from the start"))
    op.create_table(
        "planned_signer",
        sa.Column("letter_id", Id, sa.ForeignKey("letter.id"), primary_key=True),
        sa.Column("number", sa.Integer(), primary_key=True, comment="1, 2, 3 … within the letter"),
        sa.Column("company", sa.Text(), nullable=False, comment="as entered"),
        sa.Column("name", sa.Text(), nullable=False),
        sa.Column("email", sa.Text(), nullable=False),
        sa.Column("picked_id", Id, comment="the member, if it was picked from the registry"),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.drop_table("planned_signer")
    op.drop_column("roll_entry", "added_at")
    op.drop_column("round", "extended_roll_digest")
