"""Protect votes, letters, deliveries and the log head against updates, and evidence against truncation."""

from alembic import op

from portal.db.triggers import append_only_sql, drop_sql, kept_sql, untruncated_sql

revision = "0032"
down_revision = "0031"
branch_labels = None
depends_on = None

KEPT = {
    "correction": (
        "id", "round_id", "base_id", "document", "digest", "reason", "proposed_at", "proposed_by",
    ),
    "countersigning": (
        "round_id", "opened_at",
    ),
    "delivery": (
        "id", "issue_id", "channel", "to_text", "prepared_at", "prepared_by",
    ),
    "letter_issue": (
        "id", "letter_id", "campaign_id", "round_id", "reference", "record", "works", "reserved_at", "reserved_by",
    ),
    "letter_number": (
        "year",
    ),
    "log_head": (
        "id",
    ),
    "reservation": (
        "id", "signoff_id", "section_id", "text",
    ),
    "round": (
        "id", "letter_id", "number", "revision_id", "revision_digest", "rule", "rule_digest", "consent_texts", "consent_digest", "roll_digest", "frame", "frame_digest", "officers_needed", "opened_at", "opened_by",
    ),
}
"""By table that changes in part: the columns that do not."""

WHOLE = (
    "amendment",
    "authority_file",
    "clause_release",
    "clause_version",
    "countersignature",
    "deadline_change",
    "exhibit",
    "heard_answer",
    "heard_outcome",
    "letter_archival_copy",
    "letter_edition",
    "log_checkpoint",
    "log_entry",
    "log_node",
    "objection",
    "prepared_answer",
    "reminder",
    "response",
    "revision",
    "revision_reading",
    "roll_entry",
    "signoff",
    "webhook_attempt",
    "works_claim",
    "works_key",
    "works_submission",
    "works_submitted_keys",
    "works_submitted_row",
)
"""Those that never change."""


def upgrade() -> None:
    dialect = op.get_bind().dialect.name
    for table, columns in KEPT.items():
        _run(append_only_sql(table, dialect, updatable=True))
        _run(kept_sql(table, dialect, columns))
    for table in (*KEPT, *WHOLE):
        _run(untruncated_sql(table, dialect))


def downgrade() -> None:
    dialect = op.get_bind().dialect.name
    for table in KEPT:
        _run(drop_sql(table, dialect, "no_delete", "keeps"))
    if dialect != "sqlite":
        for table in (*KEPT, *WHOLE):
            _run(drop_sql(table, dialect, "no_truncate"))


def _run(statements: list[str]) -> None:
    for statement in statements:
        op.execute(statement)
