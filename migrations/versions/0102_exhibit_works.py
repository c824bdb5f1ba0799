"""Mark the issued cases, so that the application searches their exhibits' works as titles."""

import hashlib

import sqlalchemy as sa
from alembic import op

revision = "0102"
down_revision = "0101"

_MARKER = hashlib.sha256(b"\0works").hexdigest()
_HIDDEN = sa.table("hidden_text", sa.column("campaign_id"), sa.column("key_hash"))


def upgrade() -> None:
    issues = sa.table("letter_issue", sa.column("campaign_id"), sa.column("sealed_at"))
    cases = sa.select(issues.c.campaign_id, sa.literal(_MARKER)).where(issues.c.sealed_at.is_not(None))
    op.execute(_HIDDEN.insert().from_select(["campaign_id", "key_hash"], cases.distinct()))


def downgrade() -> None:
    op.execute(_HIDDEN.delete().where(_HIDDEN.c.key_hash == _MARKER))
