"""Add invitation referrals and reminders, affiliates, and duplicate members."""

import sqlalchemy as sa
from alembic import op

from portal.db import Instant, Json

revision = "0016"
down_revision = "0015"
branch_labels = None
depends_on = None

BEFORE = ("pending", "accepted", "declined", "revoked")
NOW = ("pending", "accepted", "declined", "redirected", "revoked")
COMMENTS = {
    "sent_at": ("last sent", "last sent by a person; reminders aside"),
    "expires_at": ("14 days after it was last sent", "14 days after sent_at"),
    "answered_at": ("accepted or declined at", "accepted, declined or redirected at"),
    "reason": (
        "why it was declined, in the invited person's words",
        "why it was declined or redirected, in the invited person's words",
    ),
    "by_staff": (
        "whether the association itself invited",
        "whether the association itself invited, and stands for the authority offered",
    ),
}
TYPES = {"sent_at": Instant(), "expires_at": Instant(), "answered_at": Instant(), "reason": sa.Text(), "by_staff": sa.Boolean()}


def _old_columns() -> list[sa.Column]:
    return [
        sa.Column("id", sa.String(length=32), nullable=False),
        sa.Column("member_id", sa.String(length=32), nullable=True),
        sa.Column("email", sa.String(length=320), nullable=False),
        sa.Column("email_key", sa.String(length=320), nullable=False),
        sa.Column("name", sa.String(length=200), nullable=False),
        sa.Column("language", sa.String(length=8), nullable=False),
        sa.Column("roles", Json(), nullable=False),
        sa.Column("title", Json(), nullable=False),
        sa.Column("authority", sa.Text(), nullable=False),
        sa.Column("token_hash", sa.String(length=64), nullable=False),
        sa.Column("state", sa.String(length=32), nullable=False),
        sa.Column("created_at", Instant(), nullable=False),
        sa.Column("sent_at", Instant(), nullable=False),
        sa.Column("sendings", sa.Integer(), nullable=False),
        sa.Column("expires_at", Instant(), nullable=False),
        sa.Column("answered_at", Instant(), nullable=True),
        sa.Column("reason", sa.Text(), nullable=True),
        sa.Column("invited_by", sa.String(length=32), nullable=True),
        sa.Column("by_staff", sa.Boolean(), nullable=False),
        sa.Column("instead_of", sa.String(length=32), nullable=True),
    ]


def _new_columns() -> list[sa.Column]:
    return [
        sa.Column(
            "named_name", sa.String(length=200), nullable=True, comment="the colleague to whom it was redirected"
        ),
        sa.Column("named_email", sa.String(length=320), nullable=True, comment="that colleague's address"),
        sa.Column(
            "settled_at", Instant(), nullable=True, comment="when that colleague was invited, or set aside"
        ),
        sa.Column("remind", sa.Boolean(), nullable=False, comment="whether reminders are sent"),
        sa.Column("reminders", sa.Integer(), nullable=False, comment="how many were sent since sent_at"),
        sa.Column("reminded_at", Instant(), nullable=True, comment="when the last of them was sent"),
        sa.Column(
            "follows_id",
            sa.String(length=32),
            nullable=True,
            comment="the one it takes up: another address, or the colleague named",
        ),
    ]


def upgrade() -> None:
    if op.get_bind().dialect.name == "sqlite":
        _rebuild(NOW, added=True)
    else:
        _alter()
    # What was declined before has been seen, or waits no longer.
    op.execute("UPDATE invitation SET settled_at = answered_at WHERE state = 'declined'")
    op.create_table(
        "member_sister",
        sa.Column("member_id", sa.String(length=32), nullable=False, comment="at most one group each"),
        sa.Column("group_id", sa.String(length=32), nullable=False, comment="UUIDv7, of the group only"),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name=op.f("fk_member_sister_member_id")),
        sa.PrimaryKeyConstraint("member_id", name=op.f("pk_member_sister")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_member_sister_group_id"), "member_sister", ["group_id"])
    op.create_table(
        "member_merged",
        sa.Column(
            "member_id", sa.String(length=32), nullable=False, comment="the one that was entered twice"
        ),
        sa.Column("into_id", sa.String(length=32), nullable=False, comment="the one that stays"),
        sa.Column("at", Instant(), nullable=False, comment="merged at"),
        sa.Column("by", sa.String(length=32), nullable=True, comment="by whom"),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name=op.f("fk_member_merged_member_id")),
        sa.ForeignKeyConstraint(["into_id"], ["member.id"], name=op.f("fk_member_merged_into_id")),
        sa.ForeignKeyConstraint(["by"], ["person.id"], name=op.f("fk_member_merged_by")),
        sa.PrimaryKeyConstraint("member_id", name=op.f("pk_member_merged")),
        sqlite_strict=True,
    )
    op.create_index(op.f("ix_member_merged_into_id"), "member_merged", ["into_id"])


def downgrade() -> None:
    op.drop_index(op.f("ix_member_merged_into_id"), table_name="member_merged")
    op.drop_table("member_merged")
    op.drop_index(op.f("ix_member_sister_group_id"), table_name="member_sister")
    op.drop_table("member_sister")
    # Who named a colleague did not accept: what comes closest, with the colleague in the reason.
    op.execute(
        "UPDATE invitation SET state = 'declined', "
        "reason = COALESCE(reason, '') || ' (' || COALESCE(named_name, '') || ', ' || COALESCE(named_email, '') || ')' "
        "WHERE state = 'redirected'"
    )
    if op.get_bind().dialect.name == "sqlite":
        _rebuild(BEFORE, added=False)
    else:
        _take_back()


# --- PostgreSQL -----------------------------------------------------------------------------------


def _states(states) -> str:
    return f"state IN ({', '.join(repr(one) for one in states)})"


def _check(states) -> None:
    op.drop_constraint(op.f("ck_invitation_state"), "invitation", type_="check")
    op.create_check_constraint(op.f("ck_invitation_state"), "invitation", _states(states))


def _comments(which: int) -> None:
    for column, comments in COMMENTS.items():
        op.alter_column(
            "invitation", column, comment=comments[which], existing_type=TYPES[column], existing_comment=comments[1 - which]
        )


def _alter() -> None:
    _check(NOW)
    defaults = {"remind": sa.true(), "reminders": sa.text("0")}
    for column in _new_columns():
        column.server_default = sa.DefaultClause(defaults[column.name]) if column.name in defaults else None
        op.add_column("invitation", column)
    for name in defaults:
        op.alter_column("invitation", name, server_default=None)
    op.create_foreign_key(op.f("fk_invitation_follows_id"), "invitation", "invitation", ["follows_id"], ["id"])
    _comments(1)


def _take_back() -> None:
    _check(BEFORE)
    op.drop_constraint(op.f("fk_invitation_follows_id"), "invitation", type_="foreignkey")
    for column in _new_columns():
        op.drop_column("invitation", column.name)
    _comments(0)


# --- SQLite ---------------------------------------------------------------------------------------


def _rebuild(states, *, added: bool) -> None:
    """Rebuild the table, because SQLite cannot alter a CHECK. No other table refers to it."""
    columns = [*_old_columns(), *(_new_columns() if added else [])]
    constraints = [
        sa.CheckConstraint(_states(states), name=op.f("ck_invitation_state")),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name=op.f("fk_invitation_member_id")),
        sa.ForeignKeyConstraint(["invited_by"], ["person.id"], name=op.f("fk_invitation_invited_by")),
        sa.ForeignKeyConstraint(["instead_of"], ["seat.id"], name=op.f("fk_invitation_instead_of")),
        sa.PrimaryKeyConstraint("id", name=op.f("pk_invitation")),
        sa.UniqueConstraint("token_hash", name=op.f("uq_invitation_token_hash")),
    ]
    if added:
        constraints.append(
            sa.ForeignKeyConstraint(["follows_id"], ["invitation.id"], name=op.f("fk_invitation_follows_id"))
        )
    op.create_table("invitation_new", *columns, *constraints, sqlite_strict=True)
    kept = ", ".join(column.name for column in _old_columns())
    more, values = (", remind, reminders", ", 1, 0") if added else ("", "")
    op.execute(f"INSERT INTO invitation_new ({kept}{more}) SELECT {kept}{values} FROM invitation")
    if not added:
        op.execute("UPDATE invitation SET follows_id = NULL")
    op.drop_table("invitation")
    op.rename_table("invitation_new", "invitation")
    for column in ("member_id", "email_key", "state"):
        op.create_index(op.f(f"ix_invitation_{column}"), "invitation", [column])
