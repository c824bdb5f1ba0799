"""Share each response separately. Earlier releases shared one by recording it, so all stored ones are shared.

A case's member access and its hidden texts still limit what members read of them.
"""

import hashlib

import sqlalchemy as sa
from alembic import op

from portal.db import Id

revision = "0138"
down_revision = "0137"


def upgrade() -> None:
    op.create_table(
        "shared_response",
        sa.Column("response_id", Id, sa.ForeignKey("response.id"), primary_key=True),
        sqlite_strict=True,
    )
    op.execute("INSERT INTO shared_response (response_id) SELECT id FROM response")
    _require_revision(revision)


def downgrade() -> None:
    """Hide the text of each unshared response. Earlier releases cannot hide its date and outcomes."""
    unshared = sa.text(
        "SELECT letter_issue.campaign_id, response.id FROM response"
        " JOIN letter_issue ON letter_issue.id = response.issue_id"
        " WHERE response.id NOT IN (SELECT response_id FROM shared_response)"
    )
    hidden = sa.table("hidden_text", sa.column("campaign_id"), sa.column("key_hash"))
    for campaign_id, response_id in op.get_bind().execute(unshared).all():
        key_hash = hashlib.sha256(response_id.encode()).hexdigest()
        op.execute(hidden.delete().where(hidden.c.key_hash == key_hash))
        op.execute(hidden.insert().values(campaign_id=campaign_id, key_hash=key_hash))
    op.drop_table("shared_response")
    _require_revision("0137")


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
