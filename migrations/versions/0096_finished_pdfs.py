"""Record uploaded PDFs, and the one that is a letter's working copy."""

import sqlalchemy as sa
from alembic import op

from portal.db import Digest, Json

revision = "0096"
down_revision = "0095"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "uploaded_pdf",
        sa.Column("file", Digest, primary_key=True, comment="digest of the cleaned file"),
        sa.Column("size", sa.Integer, nullable=False, comment="in bytes"),
        sa.Column("texts", Json, nullable=False, comment="the extracted paragraphs of each page"),
        sa.Column("paper", sa.String(8), nullable=False, server_default="", comment="a4, letter or empty"),
    )
    comment = "the uploaded PDF that is the working copy; null: a typed letter"
    op.add_column("letter", sa.Column("pdf_file", Digest, nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("letter", "pdf_file")
    op.drop_table("uploaded_pdf")
