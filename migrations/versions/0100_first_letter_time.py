"""Record when a member was first sent a letter, and stop reminding such members to join."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant

revision = "0100"
down_revision = "0099"


def upgrade() -> None:
    op.add_column("member", sa.Column("first_asked_at", Instant(), comment="when it was first sent a letter"))
    _describe_proposed_at("when the contact corrected their own name or job title")
    op.execute(
        "UPDATE member SET first_asked_at ="
        " (SELECT min(sent_at) FROM signature_request WHERE member_id = member.id)"
    )
    op.execute(
        "UPDATE invitation SET remind = false WHERE state = 'pending' AND CAST(roles AS TEXT) = '[]'"
        " AND member_id IN (SELECT member_id FROM signature_request)"
    )
    # Until now, nothing recorded whether a contact changed their details on joining.
    op.execute("UPDATE member SET proposed_at = joined_at WHERE joined_at IS NOT NULL")


def downgrade() -> None:
    _describe_proposed_at("when the proposer of the names joined")
    op.drop_column("member", "first_asked_at")


def _describe_proposed_at(comment: str) -> None:
    if op.get_bind().dialect.supports_comments:
        op.alter_column("member", "proposed_at", comment=comment)
