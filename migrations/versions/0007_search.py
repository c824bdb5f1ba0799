"""Add search keys for users, members, campaigns and works, and a bigram index of submitted works."""

import re
import unicodedata
import zlib
from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Final

import sqlalchemy as sa
from alembic import op

from portal.db import Json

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
    _fill(_search_key, identifiers=True)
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
        texts = [(one.number, _search_key(_texts(one, True))) for one in works]
        if texts:
            connection.execute(
                text.insert(), [{"submission_id": row.id, "number": n, "text": kept} for n, kept in texts]
            )
        if texts and row.id in latest.values():
            connection.execute(
                gram.insert(),
                [{"gram": g, "submission_id": row.id, "numbers": bits} for g, bits in _build_index(texts)],
            )


# --- Search keys and the bigram index as of this revision. A frozen copy: do not update. ---

VOICED: Final = "\u3099"


SEMI_VOICED: Final = "\u309a"


LONG: Final = "ー"


_SMALL: Final = dict(zip("ァィゥェォッャュョヮヵヶ", "アイウエオツヤユヨワカケ", strict=True))


_ROWS: Final = {
    "ア": "アカサタナハマヤラワ",
    "イ": "イキシチニヒミリヰ",
    "ウ": "ウクスツヌフムユル",
    "エ": "エケセテネヘメレヱ",
    "オ": "オコソトノホモヨロヲ",
}


_VOWEL: Final = {kana: vowel for vowel, row in _ROWS.items() for kana in row}


def katakana(text: str) -> str:
    normal = unicodedata.normalize("NFKC", text)
    return "".join(chr(ord(c) + 0x60) if "ぁ" <= c <= "ゖ" or c in "ゝゞ" else c for c in normal)


def is_kana(char: str) -> bool:
    return "ァ" <= char <= "ヺ" or char in {LONG, "ヽ", "ヾ"}


def fold_kana(text: str) -> str:
    return "".join(base for base, _, _ in signs(katakana(text)))


def signs(text: str) -> Iterable[tuple[str, int, int]]:
    before = ""
    for char in text:
        decomposed = unicodedata.normalize("NFD", char)
        base, marks = decomposed[0], decomposed[1:]
        if unicodedata.category(base) == "Mn" and before:
            continue  # A stray combining mark; NFKC has composed the others.
        sort = 0 if base == LONG else 1 if base in _SMALL else 2
        if base == LONG and before in _VOWEL:
            base = _VOWEL[before]
        elif base == "ヽ" and before:
            base = before
        base = _SMALL.get(base, base)
        kana = is_kana(base)
        yield base if kana else char, sort, 1 if VOICED in marks else 2 if SEMI_VOICED in marks else 0
        before = base if kana else ""


_LETTERS: Final = str.maketrans(
    {"æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "þ": "th", "ı": "i", "ħ": "h", "ŋ": "ng"}
)


def _plain(text: str) -> str:
    normal = unicodedata.normalize("NFKC", text).casefold()
    plain = unicodedata.normalize("NFKD", normal).translate(_LETTERS)
    return "".join(c for c in plain if unicodedata.category(c) != "Mn")


_VARIANTS: Final = (
    # Pairs of an old or variant kanji and its standard form. The variants occur in names and in titles from
    # before 1946.
    "髙高 﨑崎 嵜崎 碕崎 𠮷吉 邊辺 邉辺 齋斎 齊斉 嶋島 嶌島 濵浜 濱浜 廣広 澤沢 櫻桜 瀧滝 籠篭 檜桧 舘館 "
    "冨富 峯峰 嶽岳 邨村 埜野 栁柳 桒桑 曻昇 舩船 藪薮 槇槙 淵渕 渊渕 曾曽 彌弥 恆恒 惠恵 德徳 眞真 壽寿 "
    "龍竜 龜亀 鷗鴎 穗穂 榮栄 條条 巖巌 萬万 晉晋 靜静 淸清 靑青 增増 橫横 黑黒 緣縁 錄録 綠緑 郞郎 凜凛 "
    "遙遥 堯尭 莊荘 國国 學学 會会 實実 與与 圓円 樂楽 藝芸 畫画 圖図 寫写 戰戦 轉転 讀読 賣売 發発 變変 "
    "續続 豐豊 鐵鉄 驛駅 體体 點点 來来 兒児 內内 兩両 冰氷 劍剣 劒剣 劔剣 勞労 勳勲 區区 卷巻 參参 雙双 "
    "號号 囑嘱 團団 圍囲 壓圧 壞壊 壯壮 聲声 奧奥 獎奨 寶宝 寳宝 將将 專専 對対 屆届 屬属 廢廃 廳庁 彈弾 "
    "從従 徑径 應応 戀恋 惡悪 懷懐 戲戯 拂払 拔抜 擇択 擔担 據拠 擧挙 攝摂 收収 敎教 數数 斷断 舊旧 晝昼 "
    "曉暁 曆暦 朞期 權権 歐欧 歡歓 歷歴 歸帰 殘残 氣気 沒没 淺浅 滿満 潛潜 澁渋 濟済 濕湿 灣湾 燈灯 營営 "
    "爐炉 爲為 牀床 犧犠 狀状 獨独 獸獣 獻献 瓣弁 辨弁 辯弁 甁瓶 疊畳 瘦痩 皷鼓 盜盗 盡尽 眾衆 礦鉱 鑛鉱 "
    "禮礼 禪禅 祕秘 稻稲 稱称 竊窃 竝並 絲糸 經経 繪絵 繼継 總総 縣県 纖繊 罐缶 聽聴 肅粛 膽胆 臺台 舍舎 "
    "艷艶 莖茎 萠萌 藏蔵 藥薬 蘆芦 處処 虛虚 蟲虫 蠶蚕 衞衛 裝装 襃褒 覺覚 覽覧 觀観 觸触 證証 譯訳 譽誉 "
    "豫予 貳弐 贊賛 踐践 輕軽 辭辞 遞逓 遲遅 醉酔 醫医 釋釈 釀醸 錢銭 鎭鎮 鑄鋳 關関 險険 隨随 隱隠 雜雑 "
    "靈霊 顏顔 顯顕 飜翻 餘余 騷騒 驅駆 驗験 髓髄 鬪闘 鬭闘 鷄鶏 鹽塩 麥麦 黃黄 默黙 齒歯 齡齢 佛仏 假仮 "
    "價価 傳伝 僞偽 儉倹 剩剰 單単 嚴厳 墮堕 孃嬢 寢寝 峽峡 帶帯 徵徴 惱悩 慘惨 戾戻 搖揺 樣様 樓楼 檢検 "
    "殼殻 毆殴 涉渉 溪渓 滯滞 瀨瀬 燒焼 爭争 畧略 當当 癡痴 硏研 碎砕 祿禄 穩穏 粹粋 緖緒 縱縦 繩縄 脫脱 "
    "腦脳 臟臓 薰薫 螢蛍 謠謡 賴頼 迴回 鄕郷 閱閲 陷陥 隸隷 雞鶏 霸覇 飮飲 餠餅 驒騨 麵麺 麴麹 步歩 每毎 "
    "悅悦 稅税 說説 銳鋭 閒間 卽即 "
)


_KANJI: Final = {pair[0]: pair[1] for pair in _VARIANTS.split()}


class _Letters(dict[int, str | None]):
    def __missing__(self, code: int) -> str | None:
        text, before = chr(code), ""
        while text != before:
            before, text = text, "".join(_letter(char) for char in text)
        self[code] = text or None
        return self[code]


def _letter(char: str) -> str:
    if char.isspace():
        return " "
    kana = fold_kana(char)
    if is_kana(kana) or char == "々":
        return kana.replace("ヾ", "ヽ")
    return "".join(c for c in _plain(_KANJI.get(char, char)) if c.isalnum())


_EACH: Final = _Letters()


_AFTER: Final = re.compile(r"([^\0])([ーヽ々]+)")


def _after(match: re.Match[str]) -> str:
    char, out = match[1], [match[1]]
    for mark in match[2]:
        repeats = (mark == "ヽ" and is_kana(char)) or (mark == "々" and not is_kana(char))
        char = _VOWEL.get(char, mark) if mark == LONG else char if repeats else mark
        out.append(char)
    return "".join(out)


def letters(text: str) -> tuple[str, ...]:
    normal = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", text).casefold())
    folded = normal.translate(_EACH)
    return tuple((_AFTER.sub(_after, folded) if _AFTER.search(folded) else folded).split())


_KANA_SOUNDS: Final = {
    "ア": "a i u e o",
    "カ": "ka ki ku ke ko",
    "サ": "sa si su se so",
    "タ": "ta ti tu te to",
    "ナ": "na ni nu ne no",
    "ハ": "ha hi hu he ho",
    "マ": "ma mi mu me mo",
    "ラ": "ra ri ru re ro",
    "ガ": "ga gi gu ge go",
    "ザ": "za zi zu ze zo",
    "ダ": "da zi zu de do",
    "バ": "ba bi bu be bo",
    "パ": "pa pi pu pe po",
}


_KANA_ROWS: Final = {
    "ア": "アイウエオ",
    "カ": "カキクケコ",
    "サ": "サシスセソ",
    "タ": "タチツテト",
    "ナ": "ナニヌネノ",
    "ハ": "ハヒフヘホ",
    "マ": "マミムメモ",
    "ラ": "ラリルレロ",
    "ガ": "ガギグゲゴ",
    "ザ": "ザジズゼゾ",
    "ダ": "ダヂヅデド",
    "バ": "バビブベボ",
    "パ": "パピプペポ",
}


_SYLLABLES: Final[dict[str, str]] = {
    **{
        kana: sound
        for row, sounds in _KANA_SOUNDS.items()
        for kana, sound in zip(_KANA_ROWS[row], sounds.split(), strict=True)
    },
    "ヤ": "ya",
    "ユ": "yu",
    "ヨ": "yo",
    "ワ": "wa",
    "ヰ": "i",
    "ヱ": "e",
    "ヲ": "o",
    "ン": "n",
    "ヴ": "vu",
    "ヷ": "va",
    "ヸ": "vi",
    "ヹ": "ve",
    "ヺ": "vo",
    "ッ": "",
    LONG: "",
    "ヮ": "wa",
    "ヵ": "ka",
    "ヶ": "ke",
    "ァ": "a",
    "ィ": "i",
    "ゥ": "u",
    "ェ": "e",
    "ォ": "o",
    "ャ": "ya",
    "ュ": "yu",
    "ョ": "yo",
}


_SMALL_VOWEL: Final = dict(zip("ァィゥェォャュョ", "aiueoauo", strict=True))


_BETWEEN: Final = "\0"


_SAME_SOUND: Final = (
    (("ch",), re.compile(r"[tc]ch"), "ch"),
    (("sh",), re.compile(r"sh(?=i)"), "s"),
    (("sh",), re.compile(r"sh"), "sy"),
    (("chi",), re.compile(r"ch(?=i)"), "t"),
    (("ch", "cy"), re.compile(r"ch|cy"), "ty"),
    (("tsu",), re.compile(r"ts(?=u)"), "t"),
    (("fu",), re.compile(r"f(?=u)"), "h"),
    (("ji", "di"), re.compile(r"[jd](?=i)"), "z"),
    (("j", "dy"), re.compile(r"jy|dy|j"), "zy"),
    (("du", "dzu"), re.compile(r"dz?(?=u)"), "z"),
    (("mb", "mm", "mp"), re.compile(r"m(?=[bmp])"), "n"),
    (("ou", "oh"), re.compile(r"ou|oh(?![aiueoy])"), "o"),
)


_SOUNDING: Final = re.compile(r"[a-zァ-ヺーヽヾ]+")


_MORA: Final = re.compile(
    "([キシチニヒミリギジヂビピ])([ャュョェ])|([テデ])([ィュ])|([トド])(ゥ)|([フヴツ])([ァィェォ])|([ウクグ])([ァィェォ])"
    "|([^ \0])([ヽヾ])"
)


def _digraph(match: re.Match[str]) -> str:
    first, second = (group for group in match.groups() if group is not None)
    if second in "ヽヾ":
        return first + (unicodedata.normalize("NFC", first + VOICED) if second == "ヾ" else first)
    vowel = _SMALL_VOWEL[second]
    if match[2]:
        return _SYLLABLES[first][:-1] + "y" + vowel
    if match[4] or match[6]:
        return _SYLLABLES[first][:-1] + ("yu" if second == "ュ" else vowel)
    if match[8]:
        return {"フ": "f", "ヴ": "v", "ツ": "ts"}[first] + vowel
    return _SYLLABLES[first][:-1] + "w" + vowel


_EACH_KANA: Final = str.maketrans(_SYLLABLES)


@lru_cache(maxsize=1 << 16)
def _sound(run: str) -> str:
    return _romaji(run)


def _romaji(text: str) -> str:
    latin = text if text.isascii() else _MORA.sub(_digraph, text).translate(_EACH_KANA)
    for needed, pattern, sound in _SAME_SOUND:
        if any(substring in latin for substring in needed):
            latin = pattern.sub(sound, latin)
    for letter in set(latin) - {" ", _BETWEEN}:
        while letter + letter in latin:
            latin = latin.replace(letter + letter, letter)
    return latin


class _Spelling(dict[int, str | None]):
    def __missing__(self, code: int) -> str | None:
        char = katakana(chr(code))
        self[code] = char if is_kana(char) else " " if char.isspace() else _letter(char) or None
        return self[code]


_SPELLING: Final = _Spelling()


def sounds(text: str) -> tuple[str, ...]:
    spelt = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", text).casefold())
    return tuple(filter(None, map(_sound, _SOUNDING.findall(spelt.translate(_SPELLING)))))


def _search_key(texts: Iterable[str]) -> str:
    values = list(texts)
    lines = [*(" ".join(letters(text)) for text in values), *(" ".join(sounds(text)) for text in values)]
    return "\n".join(dict.fromkeys(line for line in lines if line))


def of_text(text: str) -> set[str]:
    bigrams = {text[n : n + 2] for n in range(len(text) - 1)}
    return {pair for pair in bigrams if " " not in pair and "\n" not in pair} | {
        char for char in text if is_kanji(char)
    }


def is_kanji(char: str) -> bool:
    return len(char) == 1 and ("\u3400" <= char <= "\u9fff" or char > "\U0001ffff")


def _build_index(texts: Iterable[tuple[int, str]]) -> Iterator[tuple[str, bytes]]:
    numbers: dict[str, list[int]] = {}
    for number, text in texts:
        for gram in of_text(text):
            numbers.setdefault(gram, []).append(number)
    for gram in sorted(numbers):
        yield gram, pack(numbers[gram])


def pack(numbers: Iterable[int]) -> bytes:
    values = list(numbers)
    bits = bytearray((max(values, default=0) >> 3) + 1)
    for number in values:
        bits[number >> 3] |= 1 << (number & 7)
    # Use a small window: the bitmaps are numerous and short.
    compressor = zlib.compressobj(1, zlib.DEFLATED, -9, 1)
    return compressor.compress(bytes(bits)) + compressor.flush()
