"""Store claims of signing authority with their evidence and verification; add seat handover."""

from uuid import uuid4

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json
from portal.db.triggers import append_only_sql

revision = "0013"
down_revision = "0012"
branch_labels = None
depends_on = None

KINDS = ("representative", "power_of_attorney", "internal_rule", "office", "stated")
STATES = ("claimed", "verified", "refused", "withdrawn")
BINDING = {"signatory", "officer"}
DROPPED = ("authority", "verified_by", "verified_at", "verified_name")

seat = sa.table(
    "seat", sa.column("id"), sa.column("member_id"), sa.column("roles", Json), sa.column("authority"),
    sa.column("verified_by"), sa.column("verified_at", Instant), sa.column("verified_name"),
    sa.column("created_at", Instant),
)
claim = sa.table(
    "authority", *(sa.column(one) for one in (
        "id", "seat_id", "kind", "basis", "claimed_by", "vouched", "state", "verified_by", "verified_name",
    )),
    sa.column("claimed_at", Instant), sa.column("verified_at", Instant), sa.column("closed_at", Instant),
    sa.column("valid_until", Instant),
)


def _enum(name, values):
    return sa.Enum(*values, name=name, native_enum=False, create_constraint=True, length=32)


def _seat_columns():
    return (
        sa.Column("authority", sa.Text(), server_default=sa.text("''"), nullable=False, comment="on what basis the person may commit, in words"),
        sa.Column("verified_by", sa.String(length=32), nullable=True, comment="who of the association checked that"),
        sa.Column("verified_at", Instant(), nullable=True, comment="when; before it the signatory role has no effect"),
        sa.Column("verified_name", sa.String(length=200), nullable=True, comment="the person's name as it was checked then; under another one nothing binds"),
    )


def upgrade() -> None:
    _authority_tables()
    op.add_column(
        "invitation",
        sa.Column(
            "instead_of", sa.String(length=32), nullable=True,
            comment="the seat that is handed over: it ends when this is accepted",
        ),
    )
    _prepared_answers()
    _seats_become_claims()
    if op.get_bind().dialect.name == "sqlite":
        _seat_anew(DROPPED)
        _invitation_key()
    else:
        op.create_foreign_key(op.f("fk_invitation_instead_of"), "invitation", "seat", ["instead_of"], ["id"])
        for name in DROPPED:
            op.drop_column("seat", name)


def downgrade() -> None:
    for column in _seat_columns():
        op.add_column("seat", column)
    if op.get_bind().dialect.name == "sqlite":
        _seat_anew(())
    else:
        op.create_foreign_key(op.f("fk_seat_verified_by"), "seat", "person", ["verified_by"], ["id"])
    _claims_become_seats()
    op.drop_table("prepared_answer")
    op.drop_table("authority_file")
    op.drop_table("authority")
    with op.batch_alter_table("invitation") as batch:
        batch.drop_column("instead_of")


def _authority_tables() -> None:
    op.create_table(
        "authority",
        sa.Column("id", sa.String(length=32), nullable=False, comment="UUIDv7"),
        sa.Column("seat_id", sa.String(length=32), nullable=False, comment="whose"),
        sa.Column("kind", _enum("kind", KINDS), nullable=False, comment="what it rests on"),
        sa.Column("basis", sa.Text(), nullable=False, comment="title or source of the power, in words"),
        sa.Column("document_date", sa.Date(), nullable=True, comment="of the document that shows it"),
        sa.Column("valid_until", Instant(), nullable=True, comment="the last moment it holds; null: until it is withdrawn"),
        sa.Column("claimed_by", sa.String(length=32), nullable=True, comment="who says so; null: the installation, or not known"),
        sa.Column("claimed_at", Instant(), nullable=False, comment="when"),
        sa.Column("vouched", sa.Boolean(), nullable=False, comment="whether the association named and verified the person in one act, by inviting"),
        sa.Column("state", _enum("state", STATES), nullable=False, comment="how it stands"),
        sa.Column("verified_by", sa.String(length=32), nullable=True, comment="who of the association checked it; null: the installation"),
        sa.Column("verified_at", Instant(), nullable=True, comment="when"),
        sa.Column("verified_name", sa.String(length=200), nullable=True, comment="the person's name as it was checked then; under another one nothing binds"),
        sa.Column("closed_by", sa.String(length=32), nullable=True, comment="who refused or withdrew it"),
        sa.Column("closed_at", Instant(), nullable=True, comment="when"),
        sa.Column("reason", sa.Text(), nullable=True, comment="why, in that person's words"),
        sa.Column("question", sa.Text(), nullable=True, comment="what staff asks before it decides"),
        sa.Column("asked_at", Instant(), nullable=True, comment="when it was last asked"),
        sa.Column("answer", sa.Text(), nullable=True, comment="the member's answer"),
        sa.Column("answered_at", Instant(), nullable=True, comment="when"),
        sa.Column("warned_at", Instant(), nullable=True, comment="when its people were told it ends"),
        sa.CheckConstraint(
            "vouched OR claimed_by IS NULL OR verified_by IS NULL OR verified_by <> claimed_by",
            name=op.f("ck_authority_two_people"),
        ),
        sa.CheckConstraint(
            "state <> 'verified' OR (verified_at IS NOT NULL AND verified_name IS NOT NULL)",
            name=op.f("ck_authority_verified_whole"),
        ),
        sa.ForeignKeyConstraint(["seat_id"], ["seat.id"], name=op.f("fk_authority_seat_id")),
        sa.ForeignKeyConstraint(["claimed_by"], ["person.id"], name=op.f("fk_authority_claimed_by")),
        sa.ForeignKeyConstraint(["verified_by"], ["person.id"], name=op.f("fk_authority_verified_by")),
        sa.ForeignKeyConstraint(["closed_by"], ["person.id"], name=op.f("fk_authority_closed_by")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_authority")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_authority_seat_id"), "authority", ["seat_id"], unique=False)
    for state in ("claimed", "verified"):
        where = sa.text(f"state = '{state}'")
        op.create_index(
            f"uq_authority_{state}", "authority", ["seat_id"], unique=True, sqlite_where=where, postgresql_where=where
        )
    op.create_table(
        "authority_file",
        sa.Column("id", sa.String(length=32), nullable=False, comment="UUIDv7"),
        sa.Column("authority_id", sa.String(length=32), nullable=False, comment="what it backs"),
        sa.Column("sha256", sa.String(length=71), nullable=False, comment="of its bytes"),
        sa.Column("name", sa.String(length=200), nullable=False, comment="it is downloaded under"),
        sa.Column("media_type", sa.String(length=40), nullable=False, comment="found from its content"),
        sa.Column("size", sa.Integer(), nullable=False, comment="bytes"),
        sa.Column("added_by", sa.String(length=32), nullable=True, comment="by whom"),
        sa.Column("added_at", Instant(), nullable=False, comment="when"),
        sa.ForeignKeyConstraint(["authority_id"], ["authority.id"], name=op.f("fk_authority_file_authority_id")),
        sa.ForeignKeyConstraint(["added_by"], ["person.id"], name=op.f("fk_authority_file_added_by")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_authority_file")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_authority_file_authority_id"), "authority_file", ["authority_id"], unique=False)
    for statement in append_only_sql("authority_file", op.get_bind().dialect.name):
        op.execute(statement)


def _prepared_answers() -> None:
    op.create_table(
        "prepared_answer",
        sa.Column("id", sa.String(length=32), nullable=False),
        sa.Column("round_id", sa.String(length=32), nullable=False),
        sa.Column("member_id", sa.String(length=32), nullable=False),
        sa.Column("person_id", sa.String(length=32), nullable=False, comment="who prepared it"),
        sa.Column("content", Json(), nullable=False, comment="decision, consents, reason, reservation"),
        sa.Column("shown", Json(), nullable=False, comment="digests of what was on the screen"),
        sa.Column("at", Instant(), nullable=False),
        sa.ForeignKeyConstraint(
            ["round_id", "member_id"], ["roll_entry.round_id", "roll_entry.member_id"],
            name="fk_prepared_answer_roll_entry",
        ),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name=op.f("fk_prepared_answer_person_id")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_prepared_answer")),
        sqlite_strict=True,
    )
    op.create_index("ix_prepared_answer_round_id_member_id", "prepared_answer", ["round_id", "member_id"])
    for statement in append_only_sql("prepared_answer", op.get_bind().dialect.name):
        op.execute(statement)


# --- what the rows say --------------------------------------------------------------------------------


def _seats_become_claims() -> None:
    """What a seat said of its authority as a claim. Without a role that binds it was of no use: withdrawn."""
    connection = op.get_bind()
    for row in connection.execute(sa.select(seat)).all():
        binds = bool(BINDING & set(row.roles))
        verified = row.verified_at is not None and row.verified_name is not None
        if not binds and not row.authority:
            continue
        state = ("verified" if verified else "claimed") if binds else "withdrawn"
        connection.execute(
            claim.insert().values(
                id=uuid4().hex, seat_id=row.id, kind="stated" if row.member_id else "office", basis=row.authority,
                claimed_by=None, claimed_at=row.created_at, vouched=verified, state=state,
                verified_by=row.verified_by if verified else None, verified_at=row.verified_at if verified else None,
                verified_name=row.verified_name if verified else None,
                closed_at=row.verified_at or row.created_at if state == "withdrawn" else None,
            )
        )


def _claims_become_seats() -> None:
    """The newest claim of a seat, verified before others, as the seat said it."""
    connection = op.get_bind()
    place = {"verified": 2, "claimed": 1}
    rows = connection.execute(sa.select(claim)).all()
    for row in sorted(rows, key=lambda one: (place.get(one.state, 0), one.claimed_at)):
        verified = row.state == "verified"
        connection.execute(
            sa.update(seat)
            .where(seat.c.id == row.seat_id)
            .values(
                authority=row.basis,
                verified_by=row.verified_by if verified else None,
                verified_at=row.verified_at if verified else None,
                verified_name=row.verified_name if verified else None,
            )
        )


# --- SQLite must rebuild a table to add or drop a key --------------------------------------------------


def _seat_anew(without) -> None:
    """The table as it is with its keys, but without some columns."""
    ends = sa.text("ended_at IS NULL AND member_id IS NOT NULL")
    at_the_association = sa.text("ended_at IS NULL AND member_id IS NULL")
    table = sa.Table(
        "seat",
        sa.MetaData(),
        sa.Column("id", sa.String(length=32), nullable=False),
        sa.Column("person_id", sa.String(length=32), nullable=False),
        sa.Column("member_id", sa.String(length=32), nullable=True),
        sa.Column("roles", Json(), nullable=False),
        sa.Column("title", Json(), nullable=False),
        *_seat_columns(),
        sa.Column("created_at", Instant(), nullable=False),
        sa.Column("ended_at", Instant(), nullable=True),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name="fk_seat_member_id"),
        sa.ForeignKeyConstraint(["person_id"], ["person.id"], name="fk_seat_person_id"),
        sa.ForeignKeyConstraint(["verified_by"], ["person.id"], name="fk_seat_verified_by"),
        sa.PrimaryKeyConstraint("id", name="pk_seat"),
        sa.Index("ix_seat_member_id", "member_id"),
        sa.Index("uq_seat_live_member", "person_id", "member_id", unique=True, sqlite_where=ends),
        sa.Index("uq_seat_live_association", "person_id", unique=True, sqlite_where=at_the_association),
        sqlite_strict=True,
    )
    with op.batch_alter_table("seat", copy_from=table, recreate="always") as batch:
        for name in without:
            batch.drop_column(name)


def _invitation_key() -> None:
    with op.batch_alter_table("invitation", recreate="always", table_kwargs={"sqlite_strict": True}) as batch:
        batch.create_foreign_key("fk_invitation_instead_of", "seat", ["instead_of"], ["id"])
