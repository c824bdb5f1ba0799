"""Add editorial corrections during a vote, and objections to them."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json
from portal.db.triggers import append_only_sql

revision = "0026"
down_revision = "0025"
branch_labels = None
depends_on = None


def upgrade() -> None:
    _correction()
    _amendment()
    _objection()
    for table in ("amendment", "objection"):
        for statement in append_only_sql(table, op.get_bind().dialect.name):
            op.execute(sa.text(statement.replace(":", "\\:")))


def downgrade() -> None:
    op.drop_table("objection")
    op.drop_table("amendment")
    op.drop_table("correction")


def _correction() -> None:
    op.create_table(
        "correction",
        sa.Column("id", sa.String(length=32), nullable=False),
        sa.Column("round_id", sa.String(length=32), nullable=False),
        sa.Column("base_id", sa.String(length=32), nullable=False, comment="the text it corrects"),
        sa.Column("document", Json(), nullable=False, comment="the corrected text in its canonical form"),
        sa.Column("digest", sa.String(length=71), nullable=False, comment="of the corrected text"),
        sa.Column(
            "reason", sa.Text(), nullable=False, comment="what is corrected and why, as members read it"
        ),
        sa.Column("proposed_at", Instant(), nullable=False),
        sa.Column("proposed_by", sa.String(length=32), nullable=False),
        sa.Column("ended_at", Instant(), nullable=True, comment="when it was taken back or turned down"),
        sa.Column("ended_by", sa.String(length=32), nullable=True),
        sa.Column("end_reason", sa.Text(), nullable=True, comment="why, in that person's words"),
        _key("correction", "round_id", "round"),
        _key("correction", "base_id", "revision"),
        _key("correction", "proposed_by", "person"),
        _key("correction", "ended_by", "person"),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_correction")),
        sqlite_strict=True,
    )
    op.create_index("ix_correction_round_id", "correction", ["round_id"])


def _amendment() -> None:
    op.create_table(
        "amendment",
        sa.Column("id", sa.String(length=32), nullable=False),
        sa.Column("round_id", sa.String(length=32), nullable=False),
        sa.Column("number", sa.Integer(), nullable=False, comment="1, 2, 3 … within the round"),
        sa.Column("correction_id", sa.String(length=32), nullable=False),
        sa.Column("before_id", sa.String(length=32), nullable=False),
        sa.Column(
            "before_digest", sa.String(length=71), nullable=False, comment="of the text that it corrects"
        ),
        sa.Column("revision_id", sa.String(length=32), nullable=False),
        sa.Column("revision_digest", sa.String(length=71), nullable=False, comment="of the corrected text"),
        sa.Column(
            "object_until",
            Instant(),
            nullable=False,
            comment="from then on approvals that allowed corrections count for the corrected text",
        ),
        sa.Column("act", Json(), nullable=False, comment="rensho/amendment/1: the evidence, whole"),
        sa.Column(
            "digest", sa.String(length=71), nullable=False, comment="of the act; it stands in the log"
        ),
        sa.Column("at", Instant(), nullable=False),
        sa.Column("proposed_by", sa.String(length=32), nullable=False),
        sa.Column("confirmed_by", sa.String(length=32), nullable=False),
        _key("amendment", "round_id", "round"),
        _key("amendment", "correction_id", "correction"),
        _key("amendment", "before_id", "revision"),
        _key("amendment", "revision_id", "revision"),
        _key("amendment", "proposed_by", "person"),
        _key("amendment", "confirmed_by", "person"),
        sa.CheckConstraint("proposed_by <> confirmed_by", name=op.f("ck_amendment_two_people")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_amendment")),
        sa.UniqueConstraint("correction_id", name=op.f("uq_amendment_correction_id")),
        sa.UniqueConstraint("revision_id", name=op.f("uq_amendment_revision_id")),
        sa.UniqueConstraint("digest", name=op.f("uq_amendment_digest")),
        sa.UniqueConstraint("round_id", "number", name=op.f("uq_amendment_round_id_number")),
        sqlite_strict=True,
    )


def _objection() -> None:
    op.create_table(
        "objection",
        sa.Column("id", sa.String(length=32), nullable=False),
        sa.Column("amendment_id", sa.String(length=32), nullable=False),
        sa.Column("round_id", sa.String(length=32), nullable=False),
        sa.Column("member_id", sa.String(length=32), nullable=False),
        sa.Column("reason", sa.Text(), nullable=False, comment="in the member's words; may be empty"),
        sa.Column("act", Json(), nullable=False, comment="rensho/objection/1: the evidence, whole"),
        sa.Column(
            "digest", sa.String(length=71), nullable=False, comment="of the act; it stands in the log"
        ),
        sa.Column("person_id", sa.String(length=32), nullable=False),
        sa.Column("at", Instant(), nullable=False),
        _key("objection", "amendment_id", "amendment"),
        _key("objection", "person_id", "person"),
        sa.ForeignKeyConstraint(
            ["round_id", "member_id"],
            ["roll_entry.round_id", "roll_entry.member_id"],
            name="fk_objection_roll_entry",
        ),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_objection")),
        sa.UniqueConstraint("digest", name=op.f("uq_objection_digest")),
        sa.UniqueConstraint("amendment_id", "member_id", name=op.f("uq_objection_amendment_id_member_id")),
        sqlite_strict=True,
    )


def _key(table: str, column: str, owner: str) -> sa.ForeignKeyConstraint:
    return sa.ForeignKeyConstraint([column], [f"{owner}.id"], name=op.f(f"fk_{table}_{column}"))
