"""Parse the text of a cell according to its column: dates, kinds, shares, names and so on.

Each parser returns the value, or raises `CellError` with a message that says what is wrong and what to write
instead. Empty text gives the field's empty value, because members are not expected to know every field.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable, Iterator, Mapping
from datetime import date, timedelta
from fractions import Fraction
from typing import Final

from babel.core import Locale

from portal.core.i18n.messages import LazyMessage, msg
from portal.lib.pdf.text.font_fallback import unprintable
from portal.works.fields.columns import Column, normalize_header, words
from portal.works.fields.identifiers import BadIdentifier, Identifier, Scheme, check, recognise
from portal.works.fields.territories import UnknownTerritory, parse
from portal.works.fields.work import CoOwner, Kind, Listing, OtherTitle, Right, Role, TitleType


class CellError(ValueError):  # noqa: N818
    """The text is not valid for its column. ``sentence`` is the error message."""

    def __init__(self, sentence: LazyMessage) -> None:
        super().__init__(str(sentence))
        self.sentence = sentence


MAX_TEXT: Final = 500
MAX_URL: Final = 1_000
MAX_SEVERAL: Final = 5_000
MAX_CO_OWNERS: Final = 50
MAX_TITLES: Final = 50
FIRST_YEAR: Final = 1400
LAST_YEAR: Final = 2100

PRINTED: Final = frozenset({Column.title_main, Column.title_ja, Column.title_en})
SEVERAL: Final = frozenset({Column.co_owners, Column.identifiers, Column.other_titles})
"""Columns whose cells can hold several values, on several lines."""

# Control characters (Cc), which break tables and cannot be stored everywhere, and bidirectional controls,
# which can make one title display as another.
INVISIBLE: Final = re.compile(
    r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ufffe\uffff\ud800-\udfff]"
)
_ESCAPED_FORMULA = re.compile(r"'+[=+\-@\t\r＝＋－＠]")


# --- Text ---


def longest(column: Column) -> int:
    """Return the maximum number of characters in a cell of *column*."""
    return MAX_SEVERAL if column in SEVERAL else MAX_URL if column is Column.url else MAX_TEXT


def text(column: Column, cell: str) -> str:
    """Validate a cell's text and trim it. Collapse whitespace unless the column is multi-valued."""
    if _ESCAPED_FORMULA.match(cell):
        # Undo the escaping that exports add (`portal.works.formats.spreadsheet.escape_formula`).
        cell = cell[1:]
    if INVISIBLE.search(cell):
        raise CellError(msg("There are invisible control characters in this cell. Type the text again."))
    cleaned = cell.strip() if column in SEVERAL else " ".join(cell.split())
    if len(cleaned) > longest(column):
        raise CellError(msg("This is longer than %(most)s characters.", most=longest(column)))
    if column in PRINTED and not cleaned.isascii() and (code := unprintable(cleaned, "sans")):
        raise CellError(
            msg("No typeface of the letter has the character %(code)s; write it another way.", code=code)
        )
    return cleaned


def url(given: str) -> str:
    """Validate an HTTP or HTTPS URL and return it unchanged."""
    if given and not re.fullmatch(r"https?://[^\s/?#\"'<>]+[^\s\"'<>]*", given):
        raise CellError(msg("“%(text)s” is no web address. It begins with https://.", text=given[:80]))
    return given


# --- Choices ---

_KINDS: Final = {word: Kind(value) for word, value in words("kinds").items()}
_LISTINGS: Final = {word: Listing(value) for word, value in words("listing").items()}
_ROLES: Final = {word: Role(value) for word, value in words("roles").items()}
_RIGHTS: Final = {word: Right(value) for word, value in words("rights").items() if value != "all"}
_ALL_RIGHTS: Final = frozenset(word for word, value in words("rights").items() if value == "all")
_TITLE_TYPES: Final = {word: TitleType(value) for word, value in words("title_types").items()}
_YES_NO: Final = {word: value == "yes" for word, value in words("reserved").items()}
_AGREES: Final = {word: value == "yes" for word, value in words("agrees").items()}


def kind(given: str) -> Kind:
    """Parse the kind of work. Empty text means ``other``."""
    if not given:
        return Kind.other
    parsed = _KINDS.get(normalize_header(given))
    if parsed is None:
        raise CellError(
            msg(
                "“%(text)s” is no kind of work we know. Write film, tv, manga, novel, game, music, or other.",
                text=given,
            )
        )
    return parsed


def listing(given: str) -> Listing | None:
    """Parse the consent that specifies where a work may be listed."""
    if not given:
        return None
    parsed = _LISTINGS.get(normalize_header(given))
    if parsed is None:
        raise CellError(
            msg("“%(text)s” is not understood. Write public, addressee, or withheld.", text=given)
        )
    return parsed


def role(given: str) -> Role | None:
    """Parse the capacity in which the member represents the work."""
    if not given:
        return None
    parsed = _ROLES.get(normalize_header(given))
    if parsed is None:
        raise CellError(
            msg(
                "“%(text)s” is no role we know. Write owner, author, licensee, committee, or agent.",
                text=given[:80],
            )
        )
    return parsed


def rights(given: str) -> tuple[Right, ...]:
    """Parse the rights that the member holds, in enum order. An empty tuple means all rights."""
    parts = [normalize_header(part) for part in re.split(r"[|;,、，；\n/・]", given) if part.strip()]
    if any(part in _ALL_RIGHTS for part in parts):
        return ()
    parsed = {_RIGHTS.get(part) for part in parts}
    if None in parsed:
        raise CellError(
            msg(
                "“%(text)s” is not understood. Write all, or some of: reproduction, transmission, "
                "adaptation, merchandising, neighbouring.",
                text=given[:80],
            )
        )
    return tuple(right for right in Right if right in parsed)


def reserved(given: str) -> bool | None:
    """Parse whether text and data mining is reserved."""
    if not given:
        return None
    parsed = _YES_NO.get(normalize_header(given))
    if parsed is None:
        raise CellError(msg("“%(text)s” is not understood. Write yes or no.", text=given[:80]))
    return parsed


# --- Numbers and dates ---

_ERAS: Final = {
    "明治": 1867,
    "大正": 1911,
    "昭和": 1925,
    "平成": 1988,
    "令和": 2018,
    "m": 1867,
    "t": 1911,
    "s": 1925,
    "h": 1988,
    "r": 2018,
}
_DATE = re.compile(
    r"(?P<y>[0-9]{4})(?:年|[-‐/.])?(?:\s*(?P<m>[0-9]{1,2})(?:月|[-‐/.])?(?:\s*(?P<d>[0-9]{1,2})日?)?)?"
    r"(?:[ t][0-9:.z+]+)?"
)
_ERA_DATE = re.compile(
    r"(?P<era>明治|大正|昭和|平成|令和|[mtshr])\.?\s*(?P<y>[0-9]{1,2}|元)(?:年|[-‐/.])?"
    r"(?:\s*(?P<m>[0-9]{1,2})(?:月|[-‐/.])?(?:\s*(?P<d>[0-9]{1,2})日?)?)?"
)
_SERIAL = re.compile(r"[2-7][0-9]{4}")
_DAY_ZERO: Final = date(1899, 12, 30)


def day(given: str) -> str:
    """Parse a full or partial date into ISO 8601, converting Japanese era years to Gregorian.

    Five digits are read as a spreadsheet serial date: days since 1899-12-30.
    """
    if not given:
        return ""
    normal = unicodedata.normalize("NFKC", given).casefold().strip()
    if _SERIAL.fullmatch(normal):
        return (_DAY_ZERO + timedelta(days=int(normal))).isoformat()
    if match := _ERA_DATE.fullmatch(normal):
        year = _ERAS[match["era"]] + (1 if match["y"] == "元" else int(match["y"]))
    elif match := _DATE.fullmatch(normal):
        year = int(match["y"])
    else:
        raise CellError(msg("“%(text)s” is not a date. Write 2012, 2012-04-13 or 平成24年.", text=given[:80]))
    month, day_of_month = int(match["m"] or 0), int(match["d"] or 0)
    if not _possible(year, month, day_of_month, has_month=bool(match["m"])):
        raise CellError(msg("“%(text)s” is no possible date.", text=given[:80]))
    return (
        f"{year:04d}" + (f"-{month:02d}" if month else "") + (f"-{day_of_month:02d}" if day_of_month else "")
    )


def _possible(year: int, month: int, day_of_month: int, *, has_month: bool) -> bool:
    if not FIRST_YEAR <= year <= LAST_YEAR or month > 12 or (has_month and not month):
        return False
    if not day_of_month:
        return True
    try:
        date(year, month, day_of_month)
    except ValueError:
        return False
    return True


_FRACTION = re.compile(r"([0-9]{1,6})\s*/\s*([0-9]{1,6})")
_PERCENT = re.compile(r"([0-9]{1,3}(?:\.[0-9]{1,6})?|\.[0-9]{1,6})\s*(%?)")


def share(given: str) -> Fraction | None:
    """Parse a share as a fraction of 1: ``50%``, ``50``, ``1/3`` or ``0.5`` (a spreadsheet's 50%)."""
    if not given.strip():
        return None
    normal = unicodedata.normalize("NFKC", given).strip().removesuffix("パーセント").strip()
    parsed = None
    if (fraction := _FRACTION.fullmatch(normal)) and int(fraction[2]):
        parsed = Fraction(int(fraction[1]), int(fraction[2]))
    elif number := _PERCENT.fullmatch(normal):
        value = Fraction(number[1])
        parsed = value if value <= 1 and not number[2] else value / 100
    if parsed is None or not 0 < parsed <= 1:
        raise CellError(msg("“%(text)s” is no share. Write 50%% or 1/3.", text=given[:80]))
    return parsed


# --- Multi-valued cells ---

_SPACES = re.compile(r"\s+")
_IN_BRACKETS = re.compile(r"(?P<text>.+?)\s*[\[［【](?P<about>[^\[\]［］【】]+)[\]］】]", re.DOTALL)
"""Square brackets only: parentheses can be part of a name or title, as in ``Cowboy Bebop (TV)``."""
_APART = re.compile(r"(?<!\\)\||\n")
_AT_SEMICOLONS = re.compile(r"(?<!\\)[|;；]|\n")


def _entries(cell: str, separator: re.Pattern[str]) -> Iterator[str]:
    """Split a cell into entries. A backslash escapes a separator, as in `work.escape_cell_entries`."""
    for part in separator.split(cell):
        if entry := _SPACES.sub(" ", re.sub(r"\\([|;；])", r"\1", part)).strip():
            yield entry


def _about(entry: str) -> tuple[str, list[str]]:
    """Split an entry such as ``Example [50%, agrees]`` into its text and bracketed annotations."""
    match = _IN_BRACKETS.fullmatch(entry)
    if match is None:
        return entry, []
    return match["text"], [
        annotation.strip() for annotation in re.split(r"[,、，]", match["about"]) if annotation.strip()
    ]


def co_owners(given: str) -> tuple[CoOwner, ...]:
    """Parse co-owner names, each with an optional share and agreement in square brackets.

    Commas are not separators: "Example Co., Ltd." is one name.
    """
    by_name: dict[str, CoOwner] = {}
    for entry in _entries(given, _AT_SEMICOLONS):
        owner = _co_owner(entry)
        by_name.setdefault(owner.name, owner)
    if len(by_name) > MAX_CO_OWNERS:
        raise CellError(msg("There are more than %(most)s names.", most=MAX_CO_OWNERS))
    total = sum((owner.share for owner in by_name.values() if owner.share is not None), Fraction(0))
    if total > 1:
        raise CellError(msg("The shares of the co-owners add up to more than 100 %."))
    return tuple(by_name.values())


def _co_owner(entry: str) -> CoOwner:
    """Parse one co-owner. Other bracketed text is part of the name: 霧島映像（旧・霧島映画）."""
    name, annotations = _about(entry)
    part, agrees = None, None
    for word in annotations:
        if normalize_header(word) in _AGREES:
            agrees = _AGREES[normalize_header(word)]
            continue
        try:
            part = share(word)
        except CellError:
            return CoOwner(entry)
    return CoOwner(name, part, agrees) if annotations else CoOwner(entry)


_TAG = re.compile(r"([a-z]{2,3})(?:-[a-z0-9]{2,8}){0,3}", re.IGNORECASE)


def _is_language(word: str) -> bool:
    """Return True if *word* is the BCP 47 tag of a language in CLDR."""
    match = _TAG.fullmatch(word)
    return match is not None and match[1].lower() in Locale("en").languages


def other_titles(given: str) -> tuple[OtherTitle, ...]:
    """Parse alternative titles, each with an optional type and language: ``FMA [short, en]``.

    Semicolons are not separators: STEINS;GATE is one title.
    """
    titles = dict.fromkeys(_other_title(entry) for entry in _entries(given, _APART))
    if len(titles) > MAX_TITLES:
        raise CellError(msg("There are more than %(most)s titles.", most=MAX_TITLES))
    if any(len(title.text) > MAX_TEXT for title in titles):
        raise CellError(msg("This is longer than %(most)s characters.", most=MAX_TEXT))
    return tuple(titles)


def _other_title(entry: str) -> OtherTitle:
    """Parse one alternative title. Unrecognised bracketed text is part of the title."""
    title, annotations = _about(entry)
    type_, language = None, ""
    for word in annotations:
        if normalize_header(word) in _TITLE_TYPES:
            type_ = _TITLE_TYPES[normalize_header(word)]
        elif _is_language(word) and not language:
            language = word
        else:
            return OtherTitle(entry)
    return OtherTitle(title, type_, language) if annotations else OtherTitle(entry)


def territories(given: str) -> tuple[str, ...]:
    """Parse a cell into country codes, or the code for the whole world."""
    try:
        return parse(given)
    except UnknownTerritory as error:
        raise CellError(
            msg(
                "“%(text)s” is no country we know. Write names or codes of countries, or “worldwide”.",
                text=error.text[:80],
            )
        ) from error


def identifiers(column: Column, given: str) -> tuple[Identifier, ...]:
    """Parse the identifiers in a cell of a single scheme's column or the mixed identifiers column."""
    scheme = _SCHEMES.get(column)
    parts = (_PARTS if scheme in _WITH_COMMAS else _ALL_PARTS).split(given)
    try:
        parsed = [
            recognise(part) if scheme is None else check(scheme, part)
            for part in parts
            if part and not part.isspace()
        ]
    except BadIdentifier as error:
        raise CellError(error.sentence) from error
    return distinct(parsed)


_SCHEMES: Final = {Column(scheme.value): scheme for scheme in Scheme}
_PARTS = re.compile(r"[|;\n；、，]|,(?=\s)|\s/\s")
_ALL_PARTS = re.compile(r"[|;\n；、，,]|\s/\s")
_WITH_COMMAS: Final = frozenset({None, Scheme.doi})
"""Schemes that are not split at every comma, because a DOI can contain commas."""


def distinct(found: Iterable[Identifier]) -> tuple[Identifier, ...]:
    """Remove duplicate identifiers, however they are formatted."""
    items = tuple(found)
    if len(items) < 2:
        return items
    return tuple(_by_key(items).values())


def _by_key(items: tuple[Identifier, ...]) -> Mapping[str, Identifier]:
    unique: dict[str, Identifier] = {}
    for identifier in items:
        unique.setdefault(identifier.key, identifier)
    return unique
