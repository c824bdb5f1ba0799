"""Record who is editing a letter's working copy."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0025"
down_revision = "0024"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "letter_editor",
        sa.Column("letter_id", sa.String(length=32), nullable=False),
        sa.Column("person_id", sa.String(length=32), nullable=False),
        sa.Column("name", sa.Text(), nullable=False, comment="the name shown to the others"),
        sa.Column("seen_at", Instant(), nullable=False, comment="rows of some minutes ago are deleted"),
        sa.ForeignKeyConstraint(["letter_id"], ["letter.id"], name=op.f("fk_letter_editor_letter_id")),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_letter_editor_person_id")),
        sa.PrimaryKeyConstraint("letter_id", "person_id", name=op.f("pk_letter_editor")),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.drop_table("letter_editor")
