"""Name the letter in the signature requests of 0.2, and point the links of old export tasks at Status."""

from collections.abc import Iterator
from contextlib import contextmanager

import sqlalchemy as sa
from alembic import op
from alembic.operations import BatchOperations

from portal.db import Id, Json

revision = "0119"
down_revision = "0118"

_TASKS = sa.table("errand", sa.column("id", Id), sa.column("onward", Json))


def upgrade() -> None:
    # A company can have a current request for each round of a letter. They all stay, because sign-offs and
    # emailed links refer to them, so the index that allows one for each letter must leave them out.
    comment = "written by 0.2, which stored a request for each round of a letter"
    op.add_column(
        "signature_request",
        sa.Column("is_per_round", sa.Boolean, nullable=False, server_default=sa.false(), comment=comment),
    )
    op.drop_index("uq_signature_request_letter", "signature_request")
    op.execute(
        """
        UPDATE signature_request
        SET is_per_round = TRUE, letter_id = (SELECT letter_id FROM round WHERE round.id = round_id)
        WHERE letter_id IS NULL
        """
    )
    with _alter_requests() as table:
        table.alter_column("letter_id", nullable=False, comment=None)
    _create_index("revoked_at IS NULL AND NOT is_copy AND NOT is_per_round")
    _rewrite_task_links()
    _require_revision(revision)


def downgrade() -> None:
    """Restore the requests. The tasks keep their links, because the earlier version has Status too."""
    op.drop_index("uq_signature_request_letter", "signature_request")
    with _alter_requests() as table:
        table.alter_column("letter_id", nullable=True, comment="null if only the round names the letter")
    op.execute("UPDATE signature_request SET letter_id = NULL WHERE is_per_round AND round_id IS NOT NULL")
    op.drop_column("signature_request", "is_per_round")
    _create_index("revoked_at IS NULL AND NOT is_copy")
    _require_revision(down_revision)


@contextmanager
def _alter_requests() -> Iterator[BatchOperations]:
    """Alter the table. SQLite rebuilds it, which is impossible while a view refers to it."""
    connection, view = op.get_bind(), None
    if connection.dialect.name == "sqlite":
        view = connection.scalar(sa.text("SELECT sql FROM sqlite_master WHERE name = 'case_signer_request'"))
        op.execute("DROP VIEW case_signer_request")
    with op.batch_alter_table("signature_request", table_kwargs={"sqlite_strict": True}) as table:
        yield table
    if view:
        op.execute(view)


def _create_index(condition: str) -> None:
    op.create_index(
        "uq_signature_request_letter",
        "signature_request",
        ["letter_id", "member_id", "for_works"],
        unique=True,
        sqlite_where=sa.text(condition),
        postgresql_where=sa.text(condition),
    )


def _rewrite_task_links() -> None:
    connection = op.get_bind()
    for task_id, link in connection.execute(sa.select(_TASKS)).all():
        if link and link["path"].startswith("/campaigns/") and link["path"].endswith("/board"):
            path = link["path"].removesuffix("/board") + "/status"
            connection.execute(
                _TASKS.update().where(_TASKS.c.id == task_id).values(onward=link | {"path": path})
            )


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
