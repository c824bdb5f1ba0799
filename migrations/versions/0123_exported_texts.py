"""Store the working copies that were downloaded as Word files, so that the edited files can be merged."""

import sqlalchemy as sa
from alembic import op

from portal.db import Digest, Id, Json

revision = "0123"
down_revision = "0122"


def upgrade() -> None:
    op.create_table(
        "exported_text",
        sa.Column("letter_id", Id, nullable=False),
        sa.Column("digest", Digest, nullable=False, comment="the digest that the file carries"),
        sa.Column("document", Json, nullable=False, comment="languages, prevails, subject, sections"),
        sa.PrimaryKeyConstraint("letter_id", "digest", name=op.f("pk_exported_text")),
        sa.ForeignKeyConstraint(["letter_id"], ["letter.id"], name=op.f("fk_exported_text_letter_id")),
    )


def downgrade() -> None:
    op.drop_table("exported_text")
