"""Store a planned signer's job title, and whether a link may leave the title empty."""

import sqlalchemy as sa
from alembic import op

revision = "0076"
down_revision = "0075"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column("planned_signer", sa.Column("title", sa.Text, nullable=False, server_default=sa.text("''"), comment="job title, if entered"))
    op.add_column("signature_request", sa.Column("may_have_title", sa.Boolean, nullable=False, server_default=sa.false(), comment="a title was suggested, or the person was asked in another case"))


def downgrade() -> None:
    op.drop_column("signature_request", "may_have_title")
    op.drop_column("planned_signer", "title")
