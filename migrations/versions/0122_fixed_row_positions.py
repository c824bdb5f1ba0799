"""Reserve a place in a works list for each invalid row, and let undo take a row out of the middle."""

import sqlalchemy as sa
from alembic import op

revision = "0122"
down_revision = "0121"


def upgrade() -> None:
    comment = "the row number reserved for it in the draft; null: it goes to the end"
    op.add_column("works_to_mend", sa.Column("position", sa.Integer, nullable=True, comment=comment))
    comment = "last row number that the change added; null: the end of the list"
    op.add_column("works_undo", sa.Column("added_to", sa.Integer, nullable=True, comment=comment))


def downgrade() -> None:
    op.execute("DELETE FROM works_undo")  # Without its upper bound, an undo would delete later rows too.
    op.drop_column("works_undo", "added_to")
    op.drop_column("works_to_mend", "position")
