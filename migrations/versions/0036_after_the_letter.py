"""Add notices, embargoes, stages, mandates, later evidence and member visibility."""

from typing import Any

import sqlalchemy as sa
from alembic import op

from portal.db import Digest, Id, Instant, Json
from portal.db.triggers import append_only_sql, untruncated_sql

revision = "0036"
down_revision = "0035"
branch_labels = None
depends_on = None

_EVIDENCE = ("letter_notice", "stage_move", "inquiry_exhibit", "negotiation_mandate", "negotiation_opinion")


def _column(name: str, kind: Any, comment: str | None = None, *, key: bool = False) -> sa.Column[Any]:
    return sa.Column(name, kind, nullable=False, comment=comment, primary_key=key, autoincrement=False)


def _of(name: str, table: str) -> sa.Column[str]:
    return sa.Column(name, Id, sa.ForeignKey(f"{table}.id"), primary_key=True)


def _number() -> sa.Column[int]:
    return _column("number", sa.Integer(), "from 1", key=True)


def _done(by: str) -> tuple[sa.Column[Any], ...]:
    return _column("at", Instant()), sa.Column(by, Id, sa.ForeignKey("person.id"))


def _choice(name: str, *values: str) -> sa.Enum:
    return sa.Enum(*values, name=name, native_enum=False, create_constraint=True, length=32)


def upgrade() -> None:
    stage = _choice("stage", "outreach", "letter", "regulator", "litigation", "settlement")
    tables = {
        "letter_notice": (
            _of("issue_id", "letter_issue"),
            _number(),
            _column("kind", _choice("notice_kind", "correction", "withdrawal", "unnaming")),
            _column("text", Json(), "staff's words by language; shown to whoever verifies"),
            _column("members", Json(), "ids of those it is about, as in the full record"),
            *_done("entered_by"),
        ),
        "letter_embargo": (_of("issue_id", "letter_issue"), _column("until", Instant())),
        "stage_move": (
            _of("campaign_id", "campaign"),
            _column("stage", stage, key=True),
            _column("reason", sa.Text(), "what moved it, in staff's words; for staff"),
            *_done("moved_by"),
        ),
        "inquiry_exhibit": (
            _of("inquiry_id", "inquiry"),
            _number(),
            _column("file_digest", Digest, "of the file's bytes"),
            _column("file_name", sa.String(255), "as given"),
        ),
        "correspondence_sight": (
            _of("campaign_id", "campaign"),
            _column("sight", _choice("sight", "standing", "summaries", "files")),
        ),
        "negotiation_mandate": (
            _of("campaign_id", "campaign"),
            _number(),
            sa.Column("member_id", Id, sa.ForeignKey("member.id"), nullable=False),
            _column("given", sa.Boolean(), "false: revoked"),
            _column("words", sa.Text(), "of the mandate, as they were on the screen"),
            *_done("placed_by"),
        ),
        "negotiation_opinion": (
            _of("campaign_id", "campaign"),
            _number(),
            _column("circle", Digest, "of the ids of the members whose mandate stood"),
            _column("cleared", sa.Boolean(), "false: refused"),
            _column("reason", sa.Text(), "in counsel's words"),
            *_done("decided_by"),
        ),
    }
    for name, columns in tables.items():
        op.create_table(name, *columns, sqlite_strict=True)
    dialect = op.get_bind().dialect.name
    for name in _EVIDENCE:
        for statement in (*append_only_sql(name, dialect), *untruncated_sql(name, dialect)):
            op.execute(statement)
    op.add_column("delivery", sa.Column("slip_digest", Digest, comment="of the file that shows it left"))
    op.add_column("delivery", sa.Column("slip_name", sa.String(255), comment="name of that file as given"))


def downgrade() -> None:
    op.drop_column("delivery", "slip_name")
    op.drop_column("delivery", "slip_digest")
    for name in (*_EVIDENCE, "letter_embargo", "correspondence_sight"):
        op.drop_table(name)
