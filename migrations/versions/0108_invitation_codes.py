"""Mark the invitations that a letter's link opens, so that answering them needs proof of the address."""

import sqlalchemy as sa
from alembic import op

revision = "0108"
down_revision = "0107"
branch_labels = None
depends_on = None


def upgrade() -> None:
    op.add_column(
        "invitation",
        sa.Column(
            "in_letter_link",
            sa.Boolean,
            nullable=False,
            server_default=sa.false(),
            comment="whether its token is a letter's link, which may be forwarded",
        ),
    )
    op.add_column(
        "invitation",
        sa.Column(
            "wrong_codes",
            sa.Integer,
            nullable=False,
            server_default=sa.text("0"),
            comment="wrong guesses in a row at an emailed code",
        ),
    )
    op.execute(
        "UPDATE invitation SET in_letter_link = TRUE "
        "WHERE token_hash IN (SELECT token_hash FROM signature_link)"
    )
    _require_revision("0108")


def downgrade() -> None:
    op.drop_column("invitation", "wrong_codes")
    op.drop_column("invitation", "in_letter_link")
    _require_revision("0107")


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
