"""Add each company's appointee and former signers, and let a draft refer to a signer."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id

revision = "0105"
down_revision = "0104"


def upgrade() -> None:
    op.create_table(
        "member_appointee",
        sa.Column("member_id", Id, sa.ForeignKey("member.id"), primary_key=True),
        sa.Column("name", sa.Text, nullable=False, comment="may be empty"),
        sa.Column("email", sa.String(320), nullable=False, comment="as typed"),
        sa.Column("email_key", sa.String(320), nullable=False, comment="NFKC, casefolded"),
        sa.Column("title", sa.Text, nullable=False, comment="job title; may be empty"),
        sa.Column("language", sa.String(35), nullable=False, comment="empty if unknown"),
        sqlite_strict=True,
    )
    op.create_table(
        "former_signer",
        sa.Column("id", Id, primary_key=True, comment="UUIDv7"),
        sa.Column("member_id", Id, sa.ForeignKey("member.id"), nullable=False),
        sa.Column("email_key", sa.String(320), nullable=False, comment="NFKC, casefolded"),
        sqlite_strict=True,
    )
    op.create_index("ix_former_signer_member_id", "former_signer", ["member_id"])
    comment = "the last contact's address, while contact_email is blank"
    op.add_column(
        "member",
        sa.Column("blanked_email", sa.Text, nullable=False, server_default=sa.text("''"), comment=comment),
    )
    comment = "stands for whoever signs for picked_id"
    op.add_column(
        "planned_signer",
        sa.Column("is_reference", sa.Boolean, nullable=False, server_default=sa.false(), comment=comment),
    )
    op.add_column("planned_signer", sa.Column("saved_id", Id, comment="UUIDv7 of the time it was saved"))
    _require_revision("0105")


def downgrade() -> None:
    op.drop_column("planned_signer", "saved_id")
    op.drop_column("planned_signer", "is_reference")
    op.drop_column("member", "blanked_email")
    op.drop_table("former_signer")
    op.drop_table("member_appointee")
    _require_revision("0099")


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
