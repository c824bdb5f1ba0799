"""Add user preferences for calendar, time zone and appearance; empty means not chosen."""

import sqlalchemy as sa
from alembic import op

revision = "0006"
down_revision = "0005"
branch_labels = None
depends_on = None

COLUMNS = (
    sa.Column(
        "calendar",
        sa.String(length=8),
        nullable=True,
        comment="western or era, for Japanese dates; null: as the association",
    ),
    sa.Column(
        "timezone", sa.String(length=64), nullable=True, comment="IANA name; null: as the association"
    ),
    sa.Column(
        "appearance", sa.String(length=8), nullable=True, comment="light or dark; null: as the device"
    ),
)


def upgrade() -> None:
    for column in COLUMNS:
        op.add_column("person", column.copy())


def downgrade() -> None:
    for column in COLUMNS:
        op.drop_column("person", column.name)
