"""Store the job title that staff suggested separately from the one that the signer declares."""

import sqlalchemy as sa
from alembic import op

revision = "0089"
down_revision = "0088"
branch_labels = None
depends_on = None


def upgrade() -> None:
    comment = "the job title that staff first gave; shown without a code"
    op.add_column("signature_request", sa.Column("suggested_title", sa.Text, comment=comment))


def downgrade() -> None:
    op.drop_column("signature_request", "suggested_title")
