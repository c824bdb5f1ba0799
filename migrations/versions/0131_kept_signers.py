"""Store staff's choice to leave a case with a signer whom they replaced."""

import sqlalchemy as sa
from alembic import op

revision = "0131"
down_revision = "0130"


def upgrade() -> None:
    comment = "generated when staff last chose to leave the case with this signer"
    op.add_column("signature_request", sa.Column("kept_id", sa.String(32), nullable=True, comment=comment))


def downgrade() -> None:
    op.drop_column("signature_request", "kept_id")
