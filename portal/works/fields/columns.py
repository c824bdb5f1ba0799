"""The columns of a works list: their names in Japanese and English, and how a file's are told. Pure."""

from __future__ import annotations

import re
import tomllib
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Final

from portal.works.fields.identifiers import NAMES, Scheme


class Column(StrEnum):
    """What a column of a works list can hold."""

    code = "code"
    title_main = "title"
    reading = "reading"
    title_ja = "title_ja"
    title_en = "title_en"
    romanised = "romanised"
    kind = "kind"
    published = "published"
    territories = "territories"
    co_owners = "co_owners"
    url = "url"
    consent = "consent"
    identifiers = "identifiers"
    other_titles = "other_titles"
    origin = "origin"
    role = "role"
    rights = "rights"
    share = "share"
    since = "since"
    until = "until"
    notice = "notice"
    reserved = "reserved"
    reservation = "reservation"
    isan = "isan"
    eidr = "eidr"
    doi = "doi"
    isbn = "isbn"
    issn = "issn"
    ismn = "ismn"
    iswc = "iswc"
    isrc = "isrc"
    grid = "grid"
    isni = "isni"
    gtin = "gtin"
    jasrac = "jasrac"
    wikidata = "wikidata"
    ndl = "ndl"
    jpno = "jpno"
    madb = "madb"


TITLES: Final = (Column.title_main, Column.title_ja, Column.title_en)

HEADINGS: Final[Mapping[Column, tuple[str, str]]] = {
    Column.code: ("Your code", "自社コード"),
    Column.title_main: ("Title", "題名"),
    Column.reading: ("Reading", "ヨミ"),
    Column.title_ja: ("Japanese title", "日本語題名"),
    Column.title_en: ("English title", "英語題名"),
    Column.romanised: ("Romanised title", "ローマ字題名"),
    Column.kind: ("Kind", "種別"),
    Column.published: ("First published", "初公表"),
    Column.territories: ("Territories", "権利地域"),
    Column.co_owners: ("Co-owners", "共同権利者"),
    Column.url: ("URL", "URL"),
    Column.consent: ("Listing", "掲載"),
    Column.identifiers: ("Identifiers", "識別番号"),
    Column.other_titles: ("Other titles", "別題"),
    Column.origin: ("Country of origin", "製作国"),
    Column.role: ("Your role", "権利者区分"),
    Column.rights: ("Rights", "権利種別"),
    Column.share: ("Your share", "持分"),
    Column.since: ("Rights from", "権利開始日"),
    Column.until: ("Rights until", "権利終了日"),
    Column.notice: ("Copyright notice", "著作権表示"),
    Column.reserved: ("Data mining reserved", "データマイニング留保"),
    Column.reservation: ("Reserved where", "留保の表示場所"),
    **{Column(scheme.value): (NAMES[scheme], NAMES[scheme]) for scheme in Scheme},
}
"""How our own template and exports name each column: (English, Japanese)."""

_WORDS: Final = tomllib.loads(Path(__file__).with_name("words.toml").read_text(encoding="utf-8"))


def words(table: str) -> Mapping[str, str]:
    """Which value each known word of a table of ``words.toml`` stands for."""
    return {normalize_header(word): value for value, known in _WORDS[table].items() for word in known.split()}


def normalize_header(text: str) -> str:
    """*text* as it is looked up: NFKC, without case, spaces and punctuation (unless it is nothing else)."""
    normal = unicodedata.normalize("NFKC", text).casefold()
    return re.sub(r"[\W_]", "", normal) or normal.strip()


_KNOWN: Final = {word: Column(value) for word, value in words("columns").items()}
LOOK_AT: Final = 25
"""Rows at the top in which the column names are looked for; above them stand titles and remarks."""


@dataclass(frozen=True)
class ColumnMapping:
    """Which column of the file is which: ``columns`` by position (None: not taken), ``names`` as in the file.

    ``row`` is the index of the row of names, -1 where there is none. ``guessed`` are the positions of the
    columns whose values say what they are, for their names do not.
    """

    row: int
    names: tuple[str, ...]
    columns: tuple[Column | None, ...]
    guessed: frozenset[int] = frozenset()

    @property
    def taken(self) -> tuple[tuple[str, Column], ...]:
        """The columns that are read, as (name in the file, what it holds)."""
        return tuple((n, c) for n, c in zip(self.names, self.columns, strict=True) if c is not None)

    @property
    def left_out(self) -> tuple[str, ...]:
        """The names of the columns that nothing is read from."""
        return tuple(n for n, c in zip(self.names, self.columns, strict=True) if c is None and n)

    @property
    def names_title(self) -> bool:
        """Whether a column says by its name that it holds a title."""
        return any(
            column in TITLES and place not in self.guessed for place, column in enumerate(self.columns)
        )

    @property
    def has_title(self) -> bool:
        """Whether some column holds a title; without one there are no works."""
        return any(title in self.columns for title in TITLES)


Remembered = Mapping[str, Column | None]
"""What somebody has said about columns before, by `normalize_header` name; None: not to be read."""


def column_of(name: str) -> Column | None:
    """What a column called *name* holds; names in two languages (``題名 / Title``) are understood."""
    normal = unicodedata.normalize("NFKC", name)
    without_brackets = re.sub(r"[(\[【「〔].*?[)\]】」〕]", "", normal)
    for text in (normal, without_brackets, *re.split(r"[/|\n]", without_brackets)):
        found = _KNOWN.get(normalize_header(text))
        if found is not None:
            return found
    return None


def find_mapping(rows: Sequence[Sequence[str]], remembered: Remembered | None = None) -> ColumnMapping | None:
    """The row of column names among the first 25, and what each holds; None if no row names a title.

    What is *remembered* of a name counts before what the name says. Where two columns hold the same, the
    first is taken.
    """
    best: ColumnMapping | None = None
    for number, row in enumerate(rows[:LOOK_AT]):
        found = mapping_of(number, row, rows[number - 1] if number else (), remembered)
        if not found.has_title:
            continue
        # Names that are merged over two rows stand in both; the works begin below.
        if best is None or len(found.taken) > len(best.taken) or found.names == best.names:
            best = found
    return best


def mapping_of(
    number: int, row: Sequence[str], above: Sequence[str] = (), remembered: Remembered | None = None
) -> ColumnMapping:
    """What the columns hold if *row* has their names; a name alone may need the heading *above* it."""
    columns: list[Column | None] = []
    for place, name in enumerate(row):
        column = None
        if 0 < len(name) <= _LONGEST_NAME:
            if remembered and normalize_header(name) in remembered:
                column = remembered[normalize_header(name)]
            else:
                column = column_of(name) or (
                    column_of(f"{above[place]} {name}") if place < len(above) else None
                )
        columns.append(None if column in columns else column)
    return ColumnMapping(number, tuple(name.strip() for name in row), tuple(columns))


_LONGEST_NAME: Final = 60
