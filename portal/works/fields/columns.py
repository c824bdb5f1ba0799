"""The columns of a works list, their English and Japanese headers, and header detection in files."""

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
    """A field that a column of a works list can hold."""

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
"""The header of each column in the template and in exports, as (English, Japanese)."""

_WORDS: Final = tomllib.loads(Path(__file__).with_name("words.toml").read_text(encoding="utf-8"))


def words(table: str) -> Mapping[str, str]:
    """Map each normalized synonym in a table of ``words.toml`` to its value."""
    return {
        normalize_header(word): value
        for value, synonyms in _WORDS[table].items()
        for word in synonyms.split()
    }


def normalize_header(text: str) -> str:
    """Normalize *text* for lookup: apply NFKC, fold case, and remove spaces and punctuation.

    Text that consists only of punctuation keeps it.
    """
    normal = unicodedata.normalize("NFKC", text).casefold()
    return re.sub(r"[\W_]", "", normal) or normal.strip()


_KNOWN: Final = {word: Column(value) for word, value in words("columns").items()}
LOOK_AT: Final = 25
"""Number of leading rows searched for the header, which may have captions and notes above it."""


@dataclass(frozen=True)
class ColumnMapping:
    """The mapping from a file's columns to work fields.

    ``columns`` gives the field at each position (None if ignored) and ``names`` the headers as written.
    ``row`` is the index of the header row, or -1 if there is none. ``guessed`` holds the positions detected
    from their values rather than their headers.
    """

    row: int
    names: tuple[str, ...]
    columns: tuple[Column | None, ...]
    guessed: frozenset[int] = frozenset()

    @property
    def taken(self) -> tuple[tuple[str, Column], ...]:
        """The imported columns, as (header, field) pairs."""
        return tuple((n, c) for n, c in zip(self.names, self.columns, strict=True) if c is not None)

    @property
    def left_out(self) -> tuple[str, ...]:
        """The headers of the ignored columns."""
        return tuple(n for n, c in zip(self.names, self.columns, strict=True) if c is None and n)

    @property
    def names_title(self) -> bool:
        """Whether a title column was identified by its header rather than guessed."""
        return any(
            column in TITLES and position not in self.guessed for position, column in enumerate(self.columns)
        )

    @property
    def has_title(self) -> bool:
        """Whether any column holds a title. No works can be read without one."""
        return any(title in self.columns for title in TITLES)


Remembered = Mapping[str, Column | None]
"""Saved column choices, keyed by `normalize_header` name. None means that the column is ignored."""


def column_of(name: str) -> Column | None:
    """Return the field for the header *name*, which may be bilingual (``題名 / Title``), or None."""
    normal = unicodedata.normalize("NFKC", name)
    without_brackets = re.sub(r"[(\[【「〔].*?[)\]】」〕]", "", normal)
    for text in (normal, without_brackets, *re.split(r"[/|\n]", without_brackets)):
        column = _KNOWN.get(normalize_header(text))
        if column is not None:
            return column
    return None


def find_mapping(rows: Sequence[Sequence[str]], remembered: Remembered | None = None) -> ColumnMapping | None:
    """Find the header row among the first 25 and map its columns. Return None if none names a title.

    Saved choices in *remembered* take precedence over the built-in headers. If two columns map to the same
    field, the first is used.
    """
    best: ColumnMapping | None = None
    for number, row in enumerate(rows[:LOOK_AT]):
        mapping = mapping_of(number, row, rows[number - 1] if number else (), remembered)
        if not mapping.has_title:
            continue
        # Headers merged over two rows appear in both. Take the lower row, as the data starts below it.
        if best is None or len(mapping.taken) > len(best.taken) or mapping.names == best.names:
            best = mapping
    return best


def mapping_of(
    number: int, row: Sequence[str], above: Sequence[str] = (), remembered: Remembered | None = None
) -> ColumnMapping:
    """Map the columns using *row* as the header. An unknown name is retried with the cell *above*."""
    columns: list[Column | None] = []
    for position, name in enumerate(row):
        column = None
        if 0 < len(name) <= _LONGEST_NAME:
            if remembered and normalize_header(name) in remembered:
                column = remembered[normalize_header(name)]
            else:
                column = column_of(name) or (
                    column_of(f"{above[position]} {name}") if position < len(above) else None
                )
        columns.append(None if column in columns else column)
    return ColumnMapping(number, tuple(name.strip() for name in row), tuple(columns))


_LONGEST_NAME: Final = 60
