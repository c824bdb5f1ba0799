"""Store the drafts that each company was sent, and the file that a comment came from.

Earlier versions stored only the last draft of each request, so those are copied.
"""

import sqlalchemy as sa
from alembic import op

revision = "0110"
down_revision = "0109"


def upgrade() -> None:
    comment = "the file it was imported from, and its author there"
    op.add_column(
        "letter_comment",
        sa.Column("source", sa.Text, nullable=False, server_default=sa.text("''"), comment=comment),
    )
    op.create_table(
        "sent_draft",
        sa.Column("revision_id", sa.String(32), nullable=False),
        sa.Column("member_id", sa.String(32), nullable=False),
        sa.PrimaryKeyConstraint("revision_id", "member_id", name=op.f("pk_sent_draft")),
        sa.ForeignKeyConstraint(["revision_id"], ["revision.id"], name=op.f("fk_sent_draft_revision_id")),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name=op.f("fk_sent_draft_member_id")),
    )
    op.execute(
        "INSERT INTO sent_draft (revision_id, member_id) "
        "SELECT DISTINCT draft_id, member_id FROM signature_request WHERE draft_id IS NOT NULL"
    )


def downgrade() -> None:
    op.drop_table("sent_draft")
    op.drop_column("letter_comment", "source")
