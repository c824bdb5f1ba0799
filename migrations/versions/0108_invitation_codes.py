"""Record the letters' links that open invitations, so that answering by one needs proof of the address."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id

revision = "0108"
down_revision = "0107"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_table(
        "invitation_link",
        sa.Column("token_hash", sa.String(64), primary_key=True, comment="SHA-256 of the token"),
        sa.Column("invitation_id", Id, sa.ForeignKey("invitation.id", ondelete="CASCADE"), nullable=False),
        sqlite_strict=True,
    )
    op.create_index("ix_invitation_link_invitation_id", "invitation_link", ["invitation_id"])
    op.add_column(
        "invitation",
        sa.Column(
            "wrong_codes",
            sa.Integer,
            nullable=False,
            server_default=sa.text("0"),
            comment="wrong guesses in a row at an emailed code",
        ),
    )
    op.execute(
        "INSERT INTO invitation_link (token_hash, invitation_id) SELECT token_hash, id FROM invitation "
        "WHERE token_hash IN (SELECT token_hash FROM signature_link)"
    )
    _require_revision("0108")


def downgrade() -> None:
    op.drop_column("invitation", "wrong_codes")
    op.drop_table("invitation_link")
    _require_revision("0107")


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
