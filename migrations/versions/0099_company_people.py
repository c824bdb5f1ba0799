"""Store each company's colleagues, their copies of requests, and the addresses whose access has ended."""

import sqlalchemy as sa
from alembic import op

from portal.db import Id, Instant

revision = "0099"
down_revision = "0098"
branch_labels = None
depends_on = None

_REQUEST_INDEXES = {"uq_signature_request_current": "round_id", "uq_signature_request_letter": "letter_id"}


def upgrade() -> None:
    op.create_table(
        "member_colleague",
        sa.Column("id", Id, primary_key=True, comment="UUIDv7"),
        sa.Column("member_id", Id, sa.ForeignKey("member.id"), nullable=False),
        sa.Column("name", sa.String(200), nullable=False, comment="may be empty"),
        sa.Column("email", sa.String(320), nullable=False, comment="as typed"),
        sa.Column("email_key", sa.String(320), nullable=False, comment="NFKC, casefolded"),
        sa.Column("title", sa.Text, nullable=False, comment="job title; may be empty"),
        sa.Column("language", sa.String(35), nullable=False, comment="empty if unknown"),
        sa.UniqueConstraint("email_key", "member_id"),
        sqlite_strict=True,
    )
    op.create_index("ix_member_colleague_member_id", "member_colleague", ["member_id"])
    op.create_table(
        "ended_access",
        sa.Column("id", Id, primary_key=True, comment="UUIDv7; requests with a lower id have ended"),
        sa.Column("member_id", Id, sa.ForeignKey("member.id"), nullable=False),
        sa.Column("email_key", sa.String(320), nullable=False, comment="NFKC, casefolded"),
        sa.Column("at", Instant, nullable=False),
        sqlite_strict=True,
    )
    op.create_index("ix_ended_access_member_id", "ended_access", ["member_id"])
    comment = "a colleague who is copied; for_works is then true as well"
    op.add_column(
        "signature_request",
        sa.Column("is_copy", sa.Boolean, nullable=False, server_default=sa.false(), comment=comment),
    )
    _replace_request_indexes("revoked_at IS NULL AND NOT is_copy")
    _create_index(
        "uq_signature_request_copy", ["letter_id", "member_id", "email_key"], "revoked_at IS NULL AND is_copy"
    )
    comment = "staff's choice on Review; null: not made"
    op.add_column("letter_terms", sa.Column("copy_colleagues", sa.Boolean, comment=comment))
    _require_revision("0099")


def downgrade() -> None:
    # The earlier version would honour ended requests, and take a copy for a request for the works list.
    op.execute(
        """
        UPDATE signature_request SET revoked_at = sent_at
        WHERE revoked_at IS NULL AND (is_copy OR EXISTS (
            SELECT 1 FROM ended_access ended
            WHERE ended.member_id = signature_request.member_id
                AND ended.email_key = signature_request.email_key AND ended.id > signature_request.id
        ))
        """
    )
    op.drop_index("uq_signature_request_copy", "signature_request")
    _replace_request_indexes("revoked_at IS NULL")
    op.drop_column("signature_request", "is_copy")
    op.drop_column("letter_terms", "copy_colleagues")
    op.drop_table("ended_access")
    op.drop_table("member_colleague")
    _require_revision("0098")


def _replace_request_indexes(condition: str) -> None:
    for name, column in _REQUEST_INDEXES.items():
        op.drop_index(name, "signature_request")
        _create_index(name, [column, "member_id", "for_works"], condition)


def _create_index(name: str, columns: list[str], condition: str) -> None:
    where = sa.text(condition)
    op.create_index(
        name, "signature_request", columns, unique=True, sqlite_where=where, postgresql_where=where
    )


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
