"""``rensho auditor-role``: a read-only PostgreSQL role that is limited to the evidence tables."""

import re
from collections.abc import Iterator
from typing import Final

import click

from portal.cli.base import exit_with_message, group
from portal.core.i18n.messages import msg
lazy from portal.db import Base

EVIDENCE_TABLES: Final = (
    *("log_entry", "log_node", "log_head", "log_checkpoint", "log_attestation"),
    *("campaign", "participation", "seat", "exhibit"),
    *("letter", "revision", "revision_reading", "clause_version", "clause_release"),
    *("works_submission", "works_submitted_row", "works_claim"),
    *("works_check", "works_check_match", "works_check_answer"),
    *("round", "roll_entry", "deadline_change", "reopening", "reminder", "signoff", "reservation"),
    *("heard_answer", "heard_outcome", "correction", "amendment", "objection"),
    *("countersigning", "countersignature", "round_snapshot", "deferred_signoff", "signed_name"),
    *("letter_issue", "letter_edition", "letter_archival_copy", "letter_number"),
    *("letter_notice", "delivery", "response", "stage_move", "negotiation_mandate", "negotiation_opinion"),
    *("case_note", "voided_entry", "demand_link", "shared_entry_file", "shared_response"),
)
"""Tables whose columns are all readable. A new table stays hidden until it is listed here."""

IDENTITY_COLUMNS: Final = {
    "person": ("id", "name", "created_at", "disabled_at"),
    "member": (
        "id",
        "kind",
        "slug",
        "names",
        "category",
        "country",
        "weight",
        "created_at",
        "left_at",
        "is_supporter",
    ),
    "authority": (
        *("id", "seat_id", "kind", "basis", "document_date", "valid_until", "claimed_by", "claimed_at"),
        *("state", "verified_by", "verified_at", "verified_name", "closed_by", "closed_at", "reason"),
    ),
}
"""Readable columns that identify the people and companies in the evidence. No addresses or secrets."""


def role_sql(role: str) -> Iterator[str]:
    """Yield idempotent SQL that creates *role* or updates its privileges for the current schema.

    Privileges are granted per column, so a column added later stays hidden until this is run again.
    """
    yield (
        f"DO $$ BEGIN IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = '{role}') "
        f"THEN CREATE ROLE {role} LOGIN NOINHERIT CONNECTION LIMIT 5; END IF; END $$"
    )
    yield f"ALTER ROLE {role} SET default_transaction_read_only = on"
    yield f"ALTER ROLE {role} SET statement_timeout = '5min'"
    yield f"ALTER ROLE {role} SET idle_in_transaction_session_timeout = '1min'"
    yield f"REVOKE ALL ON ALL TABLES IN SCHEMA public FROM {role}"
    yield f"GRANT USAGE ON SCHEMA public TO {role}"
    all_columns = {name: tuple(Base.metadata.tables[name].columns.keys()) for name in EVIDENCE_TABLES}
    for table, columns in {**all_columns, **IDENTITY_COLUMNS}.items():
        # REVOKE ALL has also revoked earlier column privileges (PostgreSQL manual, "REVOKE", Notes).
        yield f"GRANT SELECT ({', '.join(columns)}) ON {table} TO {role}"


@group.command("auditor-role")
@click.argument("role", default="auditor")
def auditor_role(role: str) -> None:
    """Print SQL for a read-only PostgreSQL role.

    ROLE can read the log, letters, votes and answers, and nothing else. Run the SQL in the portal's
    database as a superuser, because the portal's own role cannot create roles:
    rensho auditor-role | psql -U postgres rensho
    """
    if not re.fullmatch(r"[a-z_][a-z0-9_]{0,62}", role):
        exit_with_message(
            msg("A database role name can contain only a–z, 0–9 and _, and cannot start with a digit."),
            status=2,
        )
    click.echo("BEGIN;")
    for statement in role_sql(role):
        click.echo(f"{statement};")
    click.echo("COMMIT;")
    click.echo(f"-- Then give it a password: \\password {role}")
