"""Keys by which works meet, packed for each submission; members' words on works that may stand twice."""

import json
import re
import unicodedata
from collections import defaultdict
from hashlib import sha256
from urllib.parse import urlsplit

import sqlalchemy as sa
from alembic import op

from portal.db import Json
from portal.db.triggers import append_only_sql
from portal.works.fields.validation import WorkColumns
from portal.works.matching.keys import packed_keys, unpacked_keys
from portal.works.fields.work import Kind, WorkRow, details_of, identifiers_of

revision = "0019"
down_revision = "0018"
branch_labels = None
depends_on = None

BATCH = 10_000
TITLES = ("title", "title_ja", "title_en")


def upgrade() -> None:
    op.drop_index("ix_works_key_key", table_name="works_key")
    op.drop_table("works_key")
    op.create_table(
        "works_submitted_keys",
        sa.Column("submission_id", sa.String(length=32), nullable=False),
        sa.Column("keys", sa.LargeBinary(), nullable=False, comment="64 bits each, in the order of the works"),
        sa.Column("numbers", sa.LargeBinary(), nullable=False, comment="32 bits each: of the work with this key"),
        sa.ForeignKeyConstraint(
            ["submission_id"], ["works_submission.id"], name=op.f("fk_works_submitted_keys_submission_id")
        ),
        sa.PrimaryKeyConstraint("submission_id", name=op.f("pk_works_submitted_keys")),
        info={"append_only": True},
        sqlite_strict=True,
    )
    op.create_table(
        "works_key",
        sa.Column(
            "key", sa.BigInteger(), autoincrement=False, nullable=False, comment="portal.works.matching.packed_keys"
        ),
        sa.Column("submission_id", sa.String(length=32), nullable=False),
        sa.Column("number", sa.Integer(), autoincrement=False, nullable=False),
        sa.ForeignKeyConstraint(["submission_id"], ["works_submission.id"], name=op.f("fk_works_key_submission_id")),
        sa.PrimaryKeyConstraint("key", "submission_id", "number", name=op.f("pk_works_key")),
        info={"append_only": True},
        sqlite_strict=True,
        sqlite_with_rowid=False,
    )
    op.create_index(op.f("ix_works_key_submission_id"), "works_key", ["submission_id"])
    _pack()
    _append_only("works_submitted_keys", "works_key")
    op.create_table(
        "works_doubles",
        sa.Column("list_id", sa.String(length=32), nullable=False),
        sa.Column("version", sa.Integer(), nullable=False, comment="of the list that was looked through"),
        sa.Column("found", Json(), nullable=False, comment="list of pairs of numbers of rows"),
        sa.ForeignKeyConstraint(["list_id"], ["works_list.id"], name=op.f("fk_works_doubles_list_id")),
        sa.PrimaryKeyConstraint("list_id", name=op.f("pk_works_doubles")),
        sqlite_strict=True,
    )
    op.create_table(
        "works_two",
        sa.Column("member_id", sa.String(length=32), nullable=False),
        sa.Column("pair", sa.String(length=71), nullable=False, comment="portal.works.doubles.pair_digest"),
        sa.ForeignKeyConstraint(["member_id"], ["member.id"], name=op.f("fk_works_two_member_id")),
        sa.PrimaryKeyConstraint("member_id", "pair", name=op.f("pk_works_two")),
        sqlite_strict=True,
    )


def downgrade() -> None:
    op.drop_table("works_two")
    op.drop_table("works_doubles")
    op.drop_index(op.f("ix_works_key_submission_id"), table_name="works_key")
    op.drop_table("works_key")
    op.drop_table("works_submitted_keys")
    op.create_table(
        "works_key",
        sa.Column("submission_id", sa.String(length=32), nullable=False),
        sa.Column("number", sa.Integer(), autoincrement=False, nullable=False),
        sa.Column("key", sa.String(length=64), nullable=False, comment="SHA-256, hexadecimal"),
        sa.ForeignKeyConstraint(["submission_id"], ["works_submission.id"], name=op.f("fk_works_key_submission_id")),
        sa.PrimaryKeyConstraint("submission_id", "number", "key", name=op.f("pk_works_key")),
        info={"append_only": True},
        sqlite_strict=True,
    )
    op.create_index("ix_works_key_key", "works_key", ["key", "submission_id"], unique=False)
    _spell_out()
    _append_only("works_key")


def _append_only(*tables) -> None:
    for table in tables:
        for statement in append_only_sql(table, op.get_bind().dialect.name):
            op.execute(sa.text(statement.replace(":", "\\:")))


def _table(name, *columns):
    return sa.table(name, *(sa.column(one) for one in columns))


def _submissions():
    table = _table("works_submission", "id", "campaign_id", "member_id")
    return op.get_bind().execute(sa.select(table).order_by(table.c.id)).all()


def _rows(submission_id):
    """The works of a submission in order."""
    names = (*TITLES, "kind", "published", "identifiers", "url", "details")
    table = _table("works_submitted_row", "submission_id", "number", *names)
    query = sa.select(*(table.c[name] for name in names)).where(table.c.submission_id == submission_id)
    for row in op.get_bind().execute(query.order_by(table.c.number)):
        found = row._asdict()
        yield WorkRow(
            **{name: found[name] for name in (*TITLES, "published", "url")},
            kind=Kind(row.kind),
            identifiers=identifiers_of(json.loads(row.identifiers)),
            **details_of(json.loads(row.details)),
        )


def _pack() -> None:
    """The keys of every submission, made anew from its works; and those that several members have."""
    packed = _table("works_submitted_keys", "submission_id", "keys", "numbers")
    campaigns = defaultdict(list)
    for one in _submissions():
        keys, numbers = packed_keys(WorkColumns.of(_rows(one.id)))
        op.get_bind().execute(packed.insert(), {"submission_id": one.id, "keys": keys, "numbers": numbers})
        campaigns[one.campaign_id].append((one.id, one.member_id, keys, numbers))
    for of_campaign in campaigns.values():
        first: dict[int, str] = {}
        shared = {
            key
            for _id, member_id, keys, _numbers in of_campaign
            for key in unpacked_keys(keys)
            if first.setdefault(key, member_id) != member_id
        }
        _insert(
            _table("works_key", "key", "submission_id", "number"),
            (
                {"key": key, "submission_id": submission_id, "number": number}
                for submission_id, _member, keys, numbers in of_campaign
                for key, number in zip(unpacked_keys(keys), unpacked_keys(numbers, "i"), strict=True)
                if key in shared
            ),
        )


def _spell_out() -> None:
    """All keys of all works as rows, by the rule of then."""
    _insert(
        _table("works_key", "submission_id", "number", "key"),
        (
            {"submission_id": one.id, "number": number, "key": sha256(key.encode()).hexdigest()}
            for one in _submissions()
            for number, row in enumerate(_rows(one.id), start=1)
            for key in _keys_before(row)
        ),
    )


def _insert(table, rows) -> None:
    waiting = []
    for row in rows:
        waiting.append(row)
        if len(waiting) == BATCH:
            op.get_bind().execute(table.insert(), waiting)
            waiting = []
    if waiting:
        op.get_bind().execute(table.insert(), waiting)


def _keys_before(row):
    keys = [f"id:{one.key}" for one in row.identifiers]
    if row.url:
        parts = urlsplit(row.url)
        path = parts.path.rstrip("/")
        if path or parts.query:
            host = (parts.hostname or "").removeprefix("www.")
            keys.append(f"at:{host}{path}" + (f"?{parts.query}" if parts.query else ""))
    titles = dict.fromkeys(_title_before(title) for title in (row.title, row.title_ja, row.title_en) if title)
    keys += [f"title:{row.kind.value}:{row.year or ''}:{title}" for title in titles if title]
    return dict.fromkeys(keys)


def _title_before(title):
    text = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", title).casefold())
    text = "".join(chr(ord(c) + 0x60) if "ぁ" <= c <= "ゖ" else c for c in text)
    return re.sub(r"[\W_ー]", "", text) or re.sub(r"\s", "", text)
