"""Record each member's claim to a shared work, and staff decisions on ownership."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json
from portal.db.triggers import append_only_sql

revision = "0018"
down_revision = "0017"
branch_labels = None
depends_on = None

COLUMNS = {
    "row_keys": "by what each of its rows is known (portal.works.decided.known_by); null: an older one",
    "answer": "of a member: portal.works.claiming.Answer; null: owned jointly, and nothing more said",
    "owner_ids": "of staff: whose it is, sorted; null: of all who listed it",
}


def upgrade() -> None:
    for name, comment in COLUMNS.items():
        op.add_column("works_claim", sa.Column(name, Json(), nullable=True, comment=comment))


def downgrade() -> None:
    _open_again()
    for name in reversed(COLUMNS):
        op.drop_column("works_claim", name)


def _open_again() -> None:
    """Without the columns every decision says "owned jointly by all": where one said otherwise, none may stay."""
    dialect, trigger = op.get_bind().dialect.name, "works_claim_no_delete"
    op.execute(f"DROP TRIGGER {trigger}" + ("" if dialect == "sqlite" else " ON works_claim"))
    op.execute(
        "DELETE FROM works_claim WHERE key IN (SELECT key FROM works_claim"
        """ WHERE answer LIKE '%"ours"\\:false%' OR owner_ids <> member_ids)"""
    )
    for statement in append_only_sql("works_claim", dialect):
        if trigger in statement:
            op.execute(statement)
