"""Store packed match keys per submission, and members' decisions on possible duplicates."""

import json
import re
import struct
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Sequence
from hashlib import sha256
from typing import Final
from urllib.parse import urlsplit

import sqlalchemy as sa
from alembic import op

from portal.db import Json
from portal.db.triggers import append_only_sql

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
    return op.get_bind().execute(query.order_by(table.c.number)).all()


def _pack() -> None:
    """Rebuild each submission's keys from its works, and the keys that several members share."""
    packed = _table("works_submitted_keys", "submission_id", "keys", "numbers")
    campaigns = defaultdict(list)
    for one in _submissions():
        keys, numbers = _pack_keys(_rows(one.id))
        op.get_bind().execute(packed.insert(), {"submission_id": one.id, "keys": keys, "numbers": numbers})
        campaigns[one.campaign_id].append((one.id, one.member_id, keys, numbers))
    for of_campaign in campaigns.values():
        first: dict[int, str] = {}
        shared = {
            key
            for _id, member_id, keys, _numbers in of_campaign
            for key in _unpack(keys, "q")
            if first.setdefault(key, member_id) != member_id
        }
        _insert(
            _table("works_key", "key", "submission_id", "number"),
            (
                {"key": key, "submission_id": submission_id, "number": number}
                for submission_id, _member, keys, numbers in of_campaign
                for key, number in zip(_unpack(keys, "q"), _unpack(numbers, "i"), strict=True)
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
    keys = _identifier_keys(row)
    if row.url:
        parts = urlsplit(row.url)
        path = parts.path.rstrip("/")
        if path or parts.query:
            host = (parts.hostname or "").removeprefix("www.")
            keys.append(f"at:{host}{path}" + (f"?{parts.query}" if parts.query else ""))
    titles = dict.fromkeys(_title_before(title) for title in (row.title, row.title_ja, row.title_en) if title)
    keys += [f"title:{row.kind}:{row.published[:4]}:{title}" for title in titles if title]
    return dict.fromkeys(keys)


def _title_before(title):
    text = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", title).casefold())
    text = "".join(chr(ord(c) + 0x60) if "ぁ" <= c <= "ゖ" else c for c in text)
    return re.sub(r"[\W_ー]", "", text) or re.sub(r"\s", "", text)


# --- Match keys as of this revision. A frozen copy: do not update. ---

_URL = re.compile(
    r"[a-z][a-z0-9+.-]*://(?:[^/?#@]*@)?(?:www\.)?([^/?#:\[\]]+)(?::[0-9]*)?(/[^?#]*)?(\?[^#]+)?", re.IGNORECASE
)
_MAX_ROWS_PER_KEY = {"id": float("inf"), "at": 1, "title": 20}


def _pack_keys(rows):
    """Return the keys that identify a work within its list (64 bits each), and each key's row number."""
    keys = [_match_keys(row) for row in rows]
    counts = Counter(key for row_keys in keys for key in row_keys)
    pairs = [
        (key, number)
        for number, row_keys in enumerate(keys, start=1)
        for key in row_keys
        if counts[key] <= _MAX_ROWS_PER_KEY[key.partition(":")[0]]
    ]
    return (
        b"".join(sha256(key.encode()).digest()[:8] for key, _ in pairs),
        b"".join(struct.pack("<i", number) for _, number in pairs),
    )


def _unpack(packed, code):
    return [value for (value,) in struct.iter_unpack(f"<{code}", packed)]


def _match_keys(row):
    keys = _identifier_keys(row)
    if match := _URL.match(row.url):
        host, path, query = match.groups("")
        if path.rstrip("/") or query:
            keys.append(f"at:{host.lower()}{path.rstrip('/')}{query}")
    other_titles = json.loads(row.details).get("other_titles", ())
    titles = [row.title, row.title_ja, row.title_en]
    titles += [text for text, type_, _language in other_titles if type_ not in {"short", "search"}]
    keys += [f"title:{row.kind}:{row.published[:4]}:{key}" for key in _title_keys(titles) if key]
    return list(dict.fromkeys(keys))


def _identifier_keys(row):
    keys = []
    for scheme, value, _checked in json.loads(row.identifiers):
        bare = value if scheme == "doi" else re.sub(r"[- ./]", "", value)
        if scheme == "isan":  # Drop the check characters.
            bare = bare[:16] + (bare[17:25] if len(bare) == 26 else bare[16:24] if len(bare) > 17 else "")
        keys.append(f"id:{scheme}:{bare}")
    return keys


_BETWEEN: Final = "\0"


class _Letters(dict[int, str]):
    def __missing__(self, code: int) -> str:
        char = chr(code)
        if "ぁ" <= char <= "ゖ":
            char = chr(code + 0x60)
        elif char == "ー":
            char = ""  # Users confuse long vowel marks, dashes and wave dashes.
        elif not char.isalnum():
            char = " "
        self[code] = char
        return char


_EACH: Final = _Letters({0: _BETWEEN})


_WORDS: Final = {
    word: number
    for number, words in enumerate(
        (
            "1st first one i ファスト 一",
            "2nd second two ii セカンド 二",
            "3rd third three iii サド 三",
            "4th fourth four iv フォス 四",
            "5th fifth five v フィフス 五",
            "6th sixth six vi 六",
            "7th seventh seven vii 七",
            "8th eighth eight viii 八",
            "9th ninth nine ix 九",
            "10th tenth ten x 十",
        ),
        start=1,
    )
    for word in words.split()
}


_ORDINAL: Final = "[0-9]{1,2}(?:st|nd|rd|th)|first|second|third|fourth|fifth|sixth|seventh|eighth|ninth|tenth"


_AFTER: Final = (
    "(?: ?([0-9]{1,2}|ii|iii|iv|v|vi|vii|viii|ix)| (i|x|one|two|three|four|five|six|seven|eight|nine|ten))"
    "(?![a-z0-9])"
)


_NUMBER: Final = "[0-9]{1,2}|[一二三四五六七八九十]"


_ENDS: Final = r"(?= |$)"


_FORMS: Final = tuple(
    (re.compile(pattern), unit)
    for pattern, unit in (
        (rf"(?<![a-z])(?:the )?({_ORDINAL}) ?(?:season|シズン)", "期"),
        (r"(ファスト|セカンド|サド|フォス|フィフス) ?シズン", "期"),
        (rf"(?:season|シズン){_AFTER}", "期"),
        (rf"第 ?({_NUMBER}) ?(?:期|シズン)", "期"),
        (rf"(?<![0-9第])([0-9]{{1,2}}) ?(?:期|シズン){_ENDS}", "期"),
        (rf"(?<![a-z0-9])s([0-9]{{1,2}}){_ENDS}", "期"),
        (rf"(?<![a-z])(?:part|パト){_AFTER}", "部"),
        (rf"第 ?({_NUMBER}) ?部", "部"),
        (r"(?<![a-z0-9])(ii|iii|iv|vi|vii|viii|ix) ?$", "期"),
    )
)


_ANY: Final = re.compile("[期部]|シズン|season|part|パト|s[0-9]{1,2}(?![0-9])|(?:ii|iv|vi|ix)$")


def _title_keys(titles: Sequence[str]) -> list[str]:
    if not titles:
        return []
    plain = _plain(titles)
    keys = plain.replace(" ", "").split(_BETWEEN)
    words = plain.split(_BETWEEN)
    for index, key in enumerate(keys):
        if not key:
            keys[index] = _signs(titles[index])
        elif _ANY.search(key):
            keys[index] = _numbered(words[index]).replace(" ", "")
    return keys


def _plain(titles: Sequence[str]) -> str:
    joined = unicodedata.normalize("NFKC", _BETWEEN.join(titles)).casefold()
    # Normalize again, because case folding can undo NFKC (İ).
    return unicodedata.normalize("NFKC", joined).translate(_EACH)


def _signs(title: str) -> str:
    return "".join(unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", title).casefold()).split())


def _numbered(title: str) -> str:
    title = " ".join(title.split())
    if not _ANY.search(title):
        return title
    for pattern, unit in _FORMS:
        title = pattern.sub(lambda match, unit=unit: _written(match, unit), title)  # type: ignore[misc]  # the default argument binds the loop variable
    return " ".join(title.split())


def _written(match: re.Match[str], unit: str) -> str:
    number = next(filter(None, match.groups()))
    digits = re.match("[0-9]+", number)
    value = int(digits[0]) if digits else _WORDS.get(number)
    return match[0] if value is None else f" 第{value}{unit} "
