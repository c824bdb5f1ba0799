"""Store the name and job title of each member's contact."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0086"
down_revision = "0085"
branch_labels = None
depends_on = None

_COMMENTS = {
    "contact_name": "the person at contact_email; may be empty",
    "contact_title": "the contact's job title; may be empty",
}


def upgrade() -> None:
    for name, comment in _COMMENTS.items():
        op.add_column(
            "member", sa.Column(name, sa.Text, nullable=False, server_default=sa.text("''"), comment=comment)
        )
    comment = "when staff last changed the contact's name or address"
    op.add_column("member", sa.Column("contact_changed_at", Instant, comment=comment))


def downgrade() -> None:
    for name in (*_COMMENTS, "contact_changed_at"):
        op.drop_column("member", name)
