"""Add background tasks, and a staging table for uploaded rows."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0009"
down_revision = "0008"
branch_labels = None
depends_on = None

STATES = ("waiting", "running", "done", "refused", "cancelled")


def upgrade() -> None:
    op.create_table(
        "errand",
        sa.Column("id", sa.String(length=32), nullable=False, comment="UUIDv7"),
        sa.Column("kind", sa.String(length=64), nullable=False, comment="who does it, room.verb"),
        sa.Column("key", sa.String(length=200), nullable=False, comment="the same work has the same key"),
        sa.Column("person_id", sa.String(length=32), nullable=False, comment="who asked"),
        sa.Column("member_id", sa.String(length=32), nullable=True, comment="for whom; null: for the association"),
        sa.Column("asker", Json(), nullable=False, comment="the act in which it was asked, to act in its name"),
        sa.Column("title", Json(), nullable=False, comment="what is done, a sentence"),
        sa.Column("steps", Json(), nullable=False, comment="list of [sentence, weight, what is counted]"),
        sa.Column("payload", Json(), nullable=False, comment="what the worker is given, a JSON object"),
        sa.Column("onward", Json(), nullable=True, comment="path and label of where it leads"),
        sa.Column("given", sa.String(length=71), nullable=True, comment="the file that it reads, among passing files"),
        sa.Column("can_cancel", sa.Boolean(), nullable=False, comment="whether stopping it does no harm"),
        sa.Column("tells", sa.Boolean(), nullable=False, comment="whether its end is told by mail"),
        sa.Column(
            "state",
            sa.Enum(*STATES, name="state", native_enum=False, create_constraint=True, length=32),
            nullable=False,
        ),
        sa.Column("tries", sa.Integer(), nullable=False, comment="how often it was begun"),
        sa.Column("step", sa.Integer(), nullable=False, comment="the step it is at, from 0"),
        sa.Column("done", sa.Integer(), nullable=False, comment="how much of that step"),
        sa.Column("total", sa.Integer(), nullable=True, comment="of how much; null: not known"),
        sa.Column("asked_at", Instant(), nullable=False),
        sa.Column("begun_at", Instant(), nullable=True, comment="the latest beginning"),
        sa.Column("progressed_at", Instant(), nullable=True, comment="when it last gave word"),
        sa.Column("ended_at", Instant(), nullable=True),
        sa.Column("seen_at", Instant(), nullable=True, comment="when its end was on the screen"),
        sa.Column("said", Json(), nullable=True, comment="what came of it, or why not, a sentence"),
        sa.Column("file_digest", sa.String(length=71), nullable=True, comment="its file, among passing files"),
        sa.Column("file_name", sa.String(length=200), nullable=True),
        sa.Column("file_type", sa.String(length=100), nullable=True, comment="MIME type"),
        sa.Column("file_size", sa.Integer(), nullable=True, comment="bytes"),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name=op.f("fk_errand_member_id")),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_errand_person_id")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_errand")),
        sqlite_strict=True,
    )
    op.create_index("ix_errand_person_id_seen_at", "errand", ["person_id", "seen_at"])
    op.create_index("ix_errand_key", "errand", ["key"])
    op.create_index("ix_errand_ended_at", "errand", ["ended_at"])
    op.create_index(
        "uq_errand_open",
        "errand",
        ["person_id", "key"],
        unique=True,
        sqlite_where=sa.text("ended_at IS NULL"),
        postgresql_where=sa.text("ended_at IS NULL"),
    )
    op.create_table(
        "works_staged_row",
        sa.Column(
            "upload_id",
            sa.String(length=32),
            nullable=False,
            comment="UUIDv7; rows whose upload never came to be are swept",
        ),
        sa.Column("number", sa.Integer(), autoincrement=False, nullable=False),
        sa.Column("consent", sa.String(length=32), nullable=True),
        sa.Column("search", sa.Text(), nullable=False),
        sa.Column("title", sa.Text(), nullable=False, comment="as the member calls it"),
        sa.Column("title_ja", sa.Text(), nullable=False),
        sa.Column("title_en", sa.Text(), nullable=False),
        sa.Column("romanised", sa.Text(), nullable=False),
        sa.Column("reading", sa.Text(), nullable=False, comment="ヨミ"),
        sa.Column("kind", sa.String(length=32), nullable=False, comment="portal.works.rows.Kind"),
        sa.Column("year", sa.Integer(), nullable=True, comment="of first publication, Gregorian"),
        sa.Column("published", sa.String(length=10), nullable=False, comment="2012, 2012-04 or 2012-04-13"),
        sa.Column("identifiers", Json(), nullable=False, comment="list of [scheme, number, checked]"),
        sa.Column("co_owners", Json(), nullable=False, comment="list of names as typed"),
        sa.Column("url", sa.Text(), nullable=False),
        sa.Column("code", sa.Text(), nullable=False, comment="the member's own"),
        sa.Column(
            "territories",
            sa.Text(),
            server_default=sa.text("''"),
            nullable=False,
            comment="ISO 3166-1 alpha-2 codes, or 001, sorted, parted by blanks",
        ),
        sa.PrimaryKeyConstraint("upload_id", "number", name=op.f("pk_works_staged_row")),
        sqlite_strict=True,
    )
    _uploads(
        sa.Column(
            "upload_id",
            sa.String(length=32),
            nullable=False,
            comment="its good rows stand in works_staged_row under it",
        ),
        sa.Column("content", sa.LargeBinary(), nullable=False, comment="what was read besides the rows, problems too: JSON, deflated"),
    )


def downgrade() -> None:
    _uploads(
        sa.Column("content", sa.LargeBinary(), nullable=False, comment="what was read, problems too: JSON, deflated"),
    )
    op.drop_table("works_staged_row")
    op.drop_table("errand")


def _uploads(*changed: sa.Column) -> None:
    """Recreate the table. Pending uploads have the other format and must be uploaded again."""
    op.drop_table("works_upload")
    op.create_table(
        "works_upload",
        sa.Column("list_id", sa.String(length=32), nullable=False),
        sa.Column("file_name", sa.Text(), nullable=False, comment="as uploaded"),
        sa.Column("file_digest", sa.String(length=71), nullable=False, comment="of the file's bytes"),
        sa.Column("size", sa.Integer(), nullable=False, comment="bytes of the file"),
        sa.Column("rows", sa.Integer(), nullable=False, comment="good rows"),
        sa.Column("left_out", sa.Integer(), nullable=False, comment="rows with problems"),
        *changed,
        sa.Column("uploaded_at", Instant(), nullable=False),
        sa.Column("uploaded_by", sa.String(length=32), nullable=True),
        sa.ForeignKeyConstraint(["list_id"], ["works_list.id"], name=op.f("fk_works_upload_list_id")),
        sa.ForeignKeyConstraint(["uploaded_by"], ["person.id"], name=op.f("fk_works_upload_uploaded_by")),
        sa.PrimaryKeyConstraint("list_id", name=op.f("pk_works_upload")),
        sqlite_strict=True,
    )
