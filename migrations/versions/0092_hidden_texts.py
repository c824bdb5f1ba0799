"""Record which texts are hidden from members, instead of searching them on reading.

Every text of a case with a sealed letter is hidden until the application, at its next start, has found
those that release 0.4 hid.
"""

import hashlib

import sqlalchemy as sa
from alembic import op

from portal.db import Id

revision = "0092"
down_revision = "0091"
branch_labels = None
depends_on = None

_EVERY_TEXT = hashlib.sha256(b"\0all").hexdigest()


def upgrade() -> None:
    table = op.create_table(
        "hidden_text",
        sa.Column("campaign_id", Id, sa.ForeignKey("campaign.id"), primary_key=True),
        sa.Column("key_hash", sa.String(64), primary_key=True, comment="SHA-256 of the text or its entry's ID"),
        sa.Column("reader_id", Id, comment="the one member that still sees it"),
        sqlite_strict=True,
    )
    issues = sa.table("letter_issue", sa.column("campaign_id"), sa.column("sealed_at"))
    cases = sa.select(issues.c.campaign_id, sa.literal(_EVERY_TEXT)).where(issues.c.sealed_at.is_not(None))
    op.execute(table.insert().from_select(["campaign_id", "key_hash"], cases.distinct()))


def downgrade() -> None:
    op.drop_table("hidden_text")
