"""Keep earlier emailed codes valid when another is requested."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json

revision = "0101"
down_revision = "0100"

_TABLES = ("signature_request", "sign_on_request")


def upgrade() -> None:
    comment = "[HMAC, time sent] of the codes before code_hash; void while that is null"
    for table in _TABLES:
        op.add_column(table, sa.Column("earlier_codes", Json(), comment=comment))


def downgrade() -> None:
    for table in _TABLES:
        op.drop_column(table, "earlier_codes")
