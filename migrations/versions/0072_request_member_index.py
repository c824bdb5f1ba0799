"""Index signature requests by member, to find a company's signer across the letters of a case."""

from alembic import op

revision = "0072"
down_revision = "0071"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.create_index("ix_signature_request_member_id", "signature_request", ["member_id"])


def downgrade() -> None:
    op.drop_index("ix_signature_request_member_id", "signature_request")
