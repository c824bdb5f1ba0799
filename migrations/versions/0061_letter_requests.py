"""Let a signature request belong to a letter, so that it can ask for comments and outlive a round."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id, Instant

revision = "0061"
down_revision = "0060"
branch_labels = None
depends_on = None

_CURRENT = sa.text("revoked_at IS NULL")
_STRICT = {"sqlite_strict": True}


def upgrade() -> None:
    with op.batch_alter_table("signature_request", table_kwargs=_STRICT) as table:
        table.alter_column("round_id", nullable=True, comment="null while comments are requested")
        table.add_column(sa.Column("letter_id", Id, comment="null if only the round names the letter"))
        table.add_column(sa.Column("draft_id", Id, comment="the revision that was last sent for comments"))
        table.add_column(sa.Column("comments_due", Instant()))
        table.add_column(sa.Column("link_id", Id, comment="the link in the email that last made the request"))
        table.create_foreign_key(op.f("fk_signature_request_letter_id"), "letter", ["letter_id"], ["id"])
    op.create_index(
        "uq_signature_request_letter",
        "signature_request",
        ["letter_id", "member_id", "for_works"],
        unique=True,
        sqlite_where=_CURRENT,
        postgresql_where=_CURRENT,
    )
    op.add_column("signature_link", sa.Column("sent_at", Instant()))


def downgrade() -> None:
    """Restore the earlier tables. Requests for comments have no round, and are deleted with their links."""
    without_round = "SELECT id FROM signature_request WHERE round_id IS NULL"
    op.execute(f"DELETE FROM signature_link WHERE request_id IN ({without_round})")  # noqa: S608 - constant
    op.execute("DELETE FROM signature_request WHERE round_id IS NULL")
    op.drop_column("signature_link", "sent_at")
    op.drop_index("uq_signature_request_letter", "signature_request")
    with op.batch_alter_table("signature_request", table_kwargs=_STRICT) as table:
        table.drop_constraint(op.f("fk_signature_request_letter_id"), type_="foreignkey")
        for column in ("link_id", "comments_due", "draft_id", "letter_id"):
            table.drop_column(column)
        table.alter_column("round_id", nullable=False, comment=None)
