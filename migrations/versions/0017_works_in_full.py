"""Add the remaining fields of works, upload options and invalid rows."""

import sqlalchemy as sa
from alembic import op

from portal.db import Json
from portal.db.triggers import append_only_sql

revision = "0017"
down_revision = "0016"
branch_labels = None
depends_on = None

WORKS = ("works_row", "works_staged_row", "works_submitted_row")
DETAILS = "what few works have: portal.works.rows.DETAILS"
KEYS = dict(zip(WORKS, ("list_id", "upload_id", "submission_id"), strict=True))
NEW_SCHEMES = ("wikidata", "ndl", "jpno", "madb")
CO_OWNERS = ("list of names as typed", "list of names as typed, or of [name, share, whether it agrees]")

ORDERED = (
    ("works_row", "search", "the beginning of search in UTF-8, whose order is that of kana", "list_id"),
    ("works_staged_row", "search", None, None),
    ("works_text", "text", "the beginning of text in UTF-8, whose order is that of kana", "submission_id"),
)


def _order() -> None:
    """Lists of 100,000 are looked through by title: an index, over bytes, which both databases sort alike."""
    binary = "CAST(substr({0}, 1, 24) AS BLOB)" if op.get_bind().dialect.name == "sqlite" else "convert_to(substr({0}, 1, 24), 'UTF8')"
    for table, text, comment, owner in ORDERED:
        op.add_column(table, sa.Column("sorted_by", sa.LargeBinary(), nullable=True, comment=comment))
        op.execute(f"UPDATE {table} SET sorted_by = {binary.format(text)}")
        if owner:
            op.create_index(f"ix_{table}_sorted_by", table, [owner, "sorted_by", "number"])


def upgrade() -> None:
    for table in WORKS:
        op.add_column(
            table, sa.Column("details", Json(), nullable=False, server_default=sa.text("'{}'"), comment=DETAILS)
        )
    _co_owners(1)
    _order()
    op.add_column(
        "works_staged_row",
        sa.Column(
            "target", sa.Integer(), nullable=True, comment="the row of the list that it is, where it is there already"
        ),
    )
    op.add_column(
        "works_staged_row",
        sa.Column(
            "same", sa.Boolean(), nullable=False, server_default=sa.false(), comment="whether that row says just the same"
        ),
    )
    op.add_column(
        "works_upload",
        sa.Column(
            "file",
            sa.LargeBinary(),
            nullable=True,
            comment="the file itself, to be read in another way; null: among the passing files",
        ),
    )
    op.add_column(
        "works_upload",
        sa.Column(
            "version",
            sa.Integer(),
            nullable=False,
            server_default=sa.text("0"),
            comment="of the list with which the rows were compared",
        ),
    )
    _drop_uploads()
    op.add_column(
        "works_undo",
        sa.Column(
            "to_mend", Json(), nullable=True, comment="the rows that waited to be mended; null: the change let them be"
        ),
    )
    op.create_table(
        "works_to_mend",
        sa.Column("list_id", sa.String(length=32), nullable=False),
        sa.Column("number", sa.Integer(), autoincrement=False, nullable=False, comment="from 1, with gaps"),
        sa.Column("line", sa.Integer(), nullable=False, comment="of the file"),
        sa.Column("cells", Json(), nullable=False, comment="texts by column (portal.works.columns.Column)"),
        sa.Column("problems", Json(), nullable=False, comment="list of [column, sentence]"),
        sa.ForeignKeyConstraint(["list_id"], ["works_list.id"], name=op.f("fk_works_to_mend_list_id")),
        sa.PrimaryKeyConstraint("list_id", "number", name=op.f("pk_works_to_mend")),
        sqlite_strict=True,
    )
    op.create_table(
        "works_column",
        sa.Column("member_id", sa.String(length=32), nullable=False),
        sa.Column("name", sa.String(length=200), nullable=False, comment="portal.works.columns.plain"),
        sa.Column("holds", sa.String(length=32), nullable=True, comment="null: nothing that is read"),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name=op.f("fk_works_column_member_id")),
        sa.PrimaryKeyConstraint("member_id", "name", name=op.f("pk_works_column")),
        sqlite_strict=True,
    )


def downgrade() -> None:
    _drop_uploads()
    _say_as_before()
    op.drop_table("works_column")
    op.drop_table("works_to_mend")
    op.drop_column("works_undo", "to_mend")
    op.drop_column("works_upload", "version")
    op.drop_column("works_upload", "file")
    op.drop_column("works_staged_row", "same")
    op.drop_column("works_staged_row", "target")
    _co_owners(0)
    for table, _text, _comment, _owner in reversed(ORDERED):
        if _owner:
            op.drop_index(f"ix_{table}_sorted_by", table_name=table)
        op.drop_column(table, "sorted_by")
    for table in reversed(WORKS):
        op.drop_column(table, "details")


def _drop_uploads() -> None:
    """What waits was read by rules that are not these any more, and its file is not there to be read again."""
    op.execute("DELETE FROM works_staged_row WHERE upload_id IN (SELECT upload_id FROM works_upload)")
    op.execute("DELETE FROM works_upload")


def _say_as_before() -> None:
    """Co-owners are names alone again, and there are no numbers of schemes that were not known.

    Submitted works too: with these they could not be read at all. As without their details, the digest of such
    a submission is not that of its rows any more.
    """
    dialect, trigger = op.get_bind().dialect.name, "works_submitted_row_no_update"
    op.execute(f"DROP TRIGGER {trigger}" + ("" if dialect == "sqlite" else " ON works_submitted_row"))
    for table in WORKS:
        _change(table, "co_owners", ["_%[%"], lambda one: one if isinstance(one, str) else one[0])
        new = [f'%["{scheme}",%' for scheme in NEW_SCHEMES]
        _change(table, "identifiers", new, lambda one: None if one[0] in NEW_SCHEMES else one)
    for statement in append_only_sql("works_submitted_row", dialect):
        if trigger in statement:
            op.execute(statement)


def _change(table, column, like, change) -> None:
    """Make of each part of a list what *change* says (None: nothing), in rows whose text is *like* one of these."""
    key = KEYS[table]
    works = sa.table(table, sa.column(key), sa.column("number"), sa.column(column, Json()))
    text = sa.type_coerce(works.c[column], sa.Text)
    query = sa.select(works).where(sa.or_(*(text.like(one) for one in like)))
    changed = [
        {"whose": whose, "at": number, "new": [new for new in map(change, parts) if new is not None]}
        for whose, number, parts in op.get_bind().execute(query)
    ]
    if changed:
        where = works.c[key] == sa.bindparam("whose"), works.c.number == sa.bindparam("at")
        op.get_bind().execute(works.update().where(*where).values({column: sa.bindparam("new")}), changed)


def _co_owners(which: int) -> None:
    """Set column comments on PostgreSQL only; SQLite would rebuild the tables for them."""
    if op.get_bind().dialect.name == "sqlite":
        return
    for table in WORKS:
        op.alter_column(
            table, "co_owners", comment=CO_OWNERS[which], existing_type=Json(), existing_comment=CO_OWNERS[1 - which]
        )
