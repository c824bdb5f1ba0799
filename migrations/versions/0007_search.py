"""What people, members, campaigns and works are found by, in any script; an index over submitted works."""

import unicodedata

import sqlalchemy as sa
from alembic import op

from portal.db import Json
from portal.core import normalization
from portal.works.search import bigram_index

revision = "0007"
down_revision = "0006"
branch_labels = None
depends_on = None

WORK = ("title", "title_ja", "title_en", "romanised", "reading", "code")
NOW = {
    ("member", "search_key"): "names, reading, codes: kernel.folding.stored",
    ("works_row", "search"): "reading, titles, code, identifiers: kernel.folding.stored",
}
BEFORE = {
    ("member", "search_key"): "names, reading, code: NFKC, casefolded",
    ("works_row", "search"): "titles, reading, code: NFKC, casefolded",
}
BATCH = 2_000


def upgrade() -> None:
    op.add_column(
        "person",
        sa.Column(
            "search_key",
            sa.Text(),
            server_default=sa.text("''"),
            nullable=False,
            comment="name and address: kernel.folding.stored",
        ),
    )
    op.add_column(
        "campaign",
        sa.Column(
            "search_key",
            sa.Text(),
            server_default=sa.text("''"),
            nullable=False,
            comment="title and addressee's names: kernel.folding.stored",
        ),
    )
    op.create_table(
        "works_text",
        sa.Column("submission_id", sa.String(length=32), nullable=False),
        sa.Column("number", sa.Integer(), autoincrement=False, nullable=False),
        sa.Column(
            "text",
            sa.Text(),
            nullable=False,
            comment="reading, titles, code, identifiers: kernel.folding.stored",
        ),
        sa.ForeignKeyConstraint(
            ["submission_id"], ["works_submission.id"], name=op.f("fk_works_text_submission_id")
        ),
        sa.PrimaryKeyConstraint("submission_id", "number", name=op.f("pk_works_text")),
        sqlite_strict=True,
    )
    op.create_table(
        "works_gram",
        sa.Column("gram", sa.String(length=4), nullable=False, comment="two letters, or one kanji"),
        sa.Column("submission_id", sa.String(length=32), nullable=False),
        sa.Column(
            "numbers",
            sa.LargeBinary(),
            nullable=False,
            comment="deflated; bit n, from the lowest, is set where work n has it",
        ),
        sa.ForeignKeyConstraint(
            ["submission_id"], ["works_submission.id"], name=op.f("fk_works_gram_submission_id")
        ),
        sa.PrimaryKeyConstraint("gram", "submission_id", name=op.f("pk_works_gram")),
        sqlite_strict=True,
        sqlite_with_rowid=False,
    )
    op.create_index(op.f("ix_works_gram_submission_id"), "works_gram", ["submission_id"])
    _comments(NOW)
    _fill(normalization.stored, identifiers=True)
    _index()


def downgrade() -> None:
    op.drop_index(op.f("ix_works_gram_submission_id"), table_name="works_gram")
    op.drop_table("works_gram")
    op.drop_table("works_text")
    op.drop_column("campaign", "search_key")
    op.drop_column("person", "search_key")
    _comments(BEFORE)
    _fill(_before, identifiers=False)


def _comments(comments) -> None:
    if op.get_bind().dialect.name == "sqlite":
        return  # it keeps none
    for (table, column), comment in comments.items():
        op.alter_column(table, column, comment=comment, existing_type=sa.Text(), existing_nullable=False)


def _before(texts) -> str:
    joined = " ".join(dict.fromkeys(text for text in texts if text))
    folded = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", joined).casefold())
    return " ".join(folded.split())


def _table(name, *columns):
    json = {"names", "title", "addressee"}
    return sa.table(name, *(sa.column(c, Json if c in json else None) for c in columns))


def _fill(folded, *, identifiers: bool) -> None:
    """Keys of members and drafts; on the way up (*identifiers*) those of people and campaigns too."""
    member = _table("member", "id", "names", "reading", "slug", "corporate_number", "lei", "search_key")
    _each(
        member,
        [member.c.id],
        "search_key",
        lambda row: folded(
            [*row.names.values(), row.reading, row.slug or "", row.corporate_number or ""]
            + ([row.lei or ""] if identifiers else [])
        ),
    )
    if identifiers:
        person = _table("person", "id", "name", "email", "search_key")
        _each(person, [person.c.id], "search_key", lambda row: folded([row.name, row.email]))
        campaign = _table("campaign", "id", "title", "addressee", "search_key")
        _each(
            campaign,
            [campaign.c.id],
            "search_key",
            lambda row: folded([*row.title.values(), *row.addressee["names"].values()]),
        )
    work = _work("works_row", "list_id", "search")
    _each(work, [work.c.list_id, work.c.number], "search", lambda row: folded(_texts(row, identifiers)))


def _work(name, owner, *more):
    columns = [sa.column(c) for c in (owner, "number", *WORK, *more)]
    return sa.table(name, *columns, sa.column("identifiers", Json))


def _texts(row, identifiers: bool):
    found = [row.reading, row.title, row.title_ja, row.title_en, row.romanised, row.code]
    if not identifiers:
        found = [row.title, row.title_ja, row.title_en, row.romanised, row.reading, row.code]
    return [*found, *(one[1] for one in row.identifiers)] if identifiers else found


def _each(table, key, column, value) -> None:
    """Set *column* of every row, some rows at a time, by their key."""
    connection, last = op.get_bind(), None
    update = (
        sa.update(table)
        .where(*(part == sa.bindparam(f"key_{part.name}") for part in key))
        .values({column: sa.bindparam("value")})
    )
    while True:
        query = sa.select(table).order_by(*key).limit(BATCH)
        if last is not None:
            query = query.where(sa.tuple_(*key) > last if len(key) > 1 else key[0] > last[0])
        rows = connection.execute(query).all()
        if not rows:
            return
        connection.execute(
            update,
            [
                {"value": value(row), **{f"key_{part.name}": getattr(row, part.name) for part in key}}
                for row in rows
            ],
        )
        last = tuple(getattr(rows[-1], part.name) for part in key)


def _index() -> None:
    """The texts of all submissions, and the pairs of letters of each member's latest."""
    connection = op.get_bind()
    submission = sa.table(
        "works_submission", *(sa.column(c) for c in ("id", "campaign_id", "member_id", "number"))
    )
    text = sa.table("works_text", *(sa.column(c) for c in ("submission_id", "number", "text")))
    gram = sa.table("works_gram", *(sa.column(c) for c in ("gram", "submission_id", "numbers")))
    work = _work("works_submitted_row", "submission_id")
    rows = connection.execute(sa.select(submission).order_by(submission.c.number)).all()
    latest = {(row.campaign_id, row.member_id): row.id for row in rows}
    for row in rows:
        works = connection.execute(sa.select(work).where(work.c.submission_id == row.id)).all()
        texts = [(one.number, normalization.stored(_texts(one, True))) for one in works]
        if texts:
            connection.execute(
                text.insert(), [{"submission_id": row.id, "number": n, "text": kept} for n, kept in texts]
            )
        if texts and row.id in latest.values():
            connection.execute(
                gram.insert(),
                [{"gram": g, "submission_id": row.id, "numbers": bits} for g, bits in bigram_index.index(texts)],
            )
