"""What the text of one cell means, by its column: dates, kinds, shares, names. Pure.

Each function takes a text and gives the value, or raises `CellError` with what is wrong and what to write
instead. An empty text is the field's empty value; nobody is asked to know everything.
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


class CellError(ValueError):  # noqa: N818 - it reads as what happened
    """The text cannot be what the column holds; ``sentence`` says why."""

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
"""Columns whose cells may have several lines."""

# Cc: control characters, which break tables and cannot be stored everywhere; the others turn the
# direction of text around and can make a title read as another on the page.
INVISIBLE: Final = re.compile(
    r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ufffe\uffff\ud800-\udfff]"
)
_ESCAPED_FORMULA = re.compile(r"'+[=+\-@\t\r＝＋－＠]")


# --- texts ----------------------------------------------------------------------------------------


def longest(column: Column) -> int:
    """How many characters a cell may have."""
    return MAX_SEVERAL if column in SEVERAL else MAX_URL if column is Column.url else MAX_TEXT


def text(column: Column, cell: str) -> str:
    """The cell without spaces at its ends and more than one between words."""
    if _ESCAPED_FORMULA.match(cell):
        cell = cell[1:]  # what our own exports put in front, see `portal.works.formats.spreadsheet.harmless`
    if INVISIBLE.search(cell):
        raise CellError(msg("There are invisible control characters in this cell. Type the text again."))
    found = cell.strip() if column in SEVERAL else " ".join(cell.split())
    if len(found) > longest(column):
        raise CellError(msg("This is longer than %(most)s characters.", most=longest(column)))
    if column in PRINTED and not found.isascii() and (code := unprintable(found, "sans")):
        raise CellError(
            msg("No typeface of the letter has the character %(code)s; write it another way.", code=code)
        )
    return found


def url(given: str) -> str:
    """An address of the web, unchanged."""
    if given and not re.fullmatch(r"https?://[^\s/?#\"'<>]+[^\s\"'<>]*", given):
        raise CellError(msg("“%(text)s” is no web address. It begins with https://.", text=given[:80]))
    return given


# --- one of a few words ---------------------------------------------------------------------------

_KINDS: Final = {word: Kind(value) for word, value in words("kinds").items()}
_LISTINGS: Final = {word: Listing(value) for word, value in words("listing").items()}
_ROLES: Final = {word: Role(value) for word, value in words("roles").items()}
_RIGHTS: Final = {word: Right(value) for word, value in words("rights").items() if value != "all"}
_ALL_RIGHTS: Final = frozenset(word for word, value in words("rights").items() if value == "all")
_TITLE_TYPES: Final = {word: TitleType(value) for word, value in words("title_types").items()}
_YES_NO: Final = {word: value == "yes" for word, value in words("reserved").items()}
_AGREES: Final = {word: value == "yes" for word, value in words("agrees").items()}


def kind(given: str) -> Kind:
    """What a work is; *other* where nothing is said."""
    if not given:
        return Kind.other
    found = _KINDS.get(normalize_header(given))
    if found is None:
        raise CellError(
            msg(
                "“%(text)s” is no kind of work we know. Write film, tv, manga, novel, game, music, or other.",
                text=given,
            )
        )
    return found


def listing(given: str) -> Listing | None:
    """Where a work may be listed."""
    if not given:
        return None
    found = _LISTINGS.get(normalize_header(given))
    if found is None:
        raise CellError(
            msg("“%(text)s” is not understood. Write public, addressee, or withheld.", text=given)
        )
    return found


def role(given: str) -> Role | None:
    """By what right the member speaks for the work."""
    if not given:
        return None
    found = _ROLES.get(normalize_header(given))
    if found is None:
        raise CellError(
            msg(
                "“%(text)s” is no role we know. Write owner, author, licensee, committee, or agent.",
                text=given[:80],
            )
        )
    return found


def rights(given: str) -> tuple[Right, ...]:
    """Which rights the member has, in their own order; none for all of them."""
    parts = [normalize_header(part) for part in re.split(r"[|;,、，；\n/・]", given) if part.strip()]
    if any(part in _ALL_RIGHTS for part in parts):
        return ()
    found = {_RIGHTS.get(part) for part in parts}
    if None in found:
        raise CellError(
            msg(
                "“%(text)s” is not understood. Write all, or some of: reproduction, transmission, "
                "adaptation, merchandising, neighbouring.",
                text=given[:80],
            )
        )
    return tuple(one for one in Right if one in found)


def reserved(given: str) -> bool | None:
    """Whether text and data mining is reserved."""
    if not given:
        return None
    found = _YES_NO.get(normalize_header(given))
    if found is None:
        raise CellError(msg("“%(text)s” is not understood. Write yes or no.", text=given[:80]))
    return found


# --- numbers and dates ----------------------------------------------------------------------------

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
    """A date as ISO 8601 as far as it is known; years of Japanese eras are turned into Gregorian ones.

    Five digits are what spreadsheets make of a date without its format: days since 1899-12-30.
    """
    if not given:
        return ""
    normal = unicodedata.normalize("NFKC", given).casefold().strip()
    if _SERIAL.fullmatch(normal):
        return (_DAY_ZERO + timedelta(days=int(normal))).isoformat()
    if found := _ERA_DATE.fullmatch(normal):
        year = _ERAS[found["era"]] + (1 if found["y"] == "元" else int(found["y"]))
    elif found := _DATE.fullmatch(normal):
        year = int(found["y"])
    else:
        raise CellError(msg("“%(text)s” is not a date. Write 2012, 2012-04-13 or 平成24年.", text=given[:80]))
    month, number = int(found["m"] or 0), int(found["d"] or 0)
    if not _possible(year, month, number, has_month=bool(found["m"])):
        raise CellError(msg("“%(text)s” is no possible date.", text=given[:80]))
    return f"{year:04d}" + (f"-{month:02d}" if month else "") + (f"-{number:02d}" if number else "")


def _possible(year: int, month: int, number: int, *, has_month: bool) -> bool:
    if not FIRST_YEAR <= year <= LAST_YEAR or month > 12 or (has_month and not month):
        return False
    if not number:
        return True
    try:
        date(year, month, number)
    except ValueError:
        return False
    return True


_FRACTION = re.compile(r"([0-9]{1,6})\s*/\s*([0-9]{1,6})")
_PERCENT = re.compile(r"([0-9]{1,3}(?:\.[0-9]{1,6})?|\.[0-9]{1,6})\s*(%?)")


def share(given: str) -> Fraction | None:
    """A share of a right, as a part of 1: ``50%``, ``50``, ``1/3``, and ``0.5`` as spreadsheets keep 50 %."""
    if not given.strip():
        return None
    normal = unicodedata.normalize("NFKC", given).strip().removesuffix("パーセント").strip()
    found = None
    if (both := _FRACTION.fullmatch(normal)) and int(both[2]):
        found = Fraction(int(both[1]), int(both[2]))
    elif number := _PERCENT.fullmatch(normal):
        value = Fraction(number[1])
        found = value if value <= 1 and not number[2] else value / 100
    if found is None or not 0 < found <= 1:
        raise CellError(msg("“%(text)s” is no share. Write 50%% or 1/3.", text=given[:80]))
    return found


# --- several in one cell --------------------------------------------------------------------------

_SPACES = re.compile(r"\s+")
_IN_BRACKETS = re.compile(r"(?P<text>.+?)\s*[\[［【](?P<about>[^\[\]［］【】]+)[\]］】]", re.DOTALL)
"""Square ones only: round ones belong to names and titles, ``Cowboy Bebop (TV)``."""
_APART = re.compile(r"(?<!\\)\||\n")
_AT_SEMICOLONS = re.compile(r"(?<!\\)[|;；]|\n")


def _entries(given: str, parted: re.Pattern[str]) -> Iterator[str]:
    """The parts of a cell. A separator behind a backslash belongs to the text: so writes `rows.in_cell`."""
    for part in parted.split(given):
        if entry := _SPACES.sub(" ", re.sub(r"\\([|;；])", r"\1", part)).strip():
            yield entry


def _about(entry: str) -> tuple[str, list[str]]:
    """An entry and the words in brackets behind it, ``Example [50%, agrees]``."""
    found = _IN_BRACKETS.fullmatch(entry)
    if found is None:
        return entry, []
    return found["text"], [one.strip() for one in re.split(r"[,、，]", found["about"]) if one.strip()]


def co_owners(given: str) -> tuple[CoOwner, ...]:
    """Names, each with its share and whether it agrees behind it in brackets, where that is known.

    Commas part nothing: "Example Co., Ltd." is one name.
    """
    found: dict[str, CoOwner] = {}
    for entry in _entries(given, _AT_SEMICOLONS):
        one = _co_owner(entry)
        found.setdefault(one.name, one)
    if len(found) > MAX_CO_OWNERS:
        raise CellError(msg("There are more than %(most)s names.", most=MAX_CO_OWNERS))
    total = sum((one.share for one in found.values() if one.share is not None), Fraction(0))
    if total > 1:
        raise CellError(msg("The shares of the co-owners add up to more than 100 %."))
    return tuple(found.values())


def _co_owner(entry: str) -> CoOwner:
    """Brackets that say anything else belong to the name: 霧島映像（旧・霧島映画）."""
    name, about = _about(entry)
    part, agrees = None, None
    for word in about:
        if normalize_header(word) in _AGREES:
            agrees = _AGREES[normalize_header(word)]
            continue
        try:
            part = share(word)
        except CellError:
            return CoOwner(entry)
    return CoOwner(name, part, agrees) if about else CoOwner(entry)


_TAG = re.compile(r"([a-z]{2,3})(?:-[a-z0-9]{2,8}){0,3}", re.IGNORECASE)


def _is_language(word: str) -> bool:
    """Whether *word* is a BCP 47 tag of a language that CLDR knows."""
    found = _TAG.fullmatch(word)
    return found is not None and found[1].lower() in Locale("en").languages


def other_titles(given: str) -> tuple[OtherTitle, ...]:
    """Further titles, each with its type and language behind it in brackets, ``FMA [short, en]``.

    Semicolons part nothing: STEINS;GATE is one title.
    """
    found = dict.fromkeys(_other_title(entry) for entry in _entries(given, _APART))
    if len(found) > MAX_TITLES:
        raise CellError(msg("There are more than %(most)s titles.", most=MAX_TITLES))
    if any(len(one.text) > MAX_TEXT for one in found):
        raise CellError(msg("This is longer than %(most)s characters.", most=MAX_TEXT))
    return tuple(found)


def _other_title(entry: str) -> OtherTitle:
    """Brackets that say anything else belong to the title."""
    title, about = _about(entry)
    type_, language = None, ""
    for word in about:
        if normalize_header(word) in _TITLE_TYPES:
            type_ = _TITLE_TYPES[normalize_header(word)]
        elif _is_language(word) and not language:
            language = word
        else:
            return OtherTitle(entry)
    return OtherTitle(title, type_, language) if about else OtherTitle(entry)


def territories(given: str) -> tuple[str, ...]:
    """Codes of countries, or of the whole world."""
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
    """The numbers in a cell of one scheme's column, or of the column for all of them."""
    scheme = _SCHEMES.get(column)
    parts = (_PARTS if scheme in _WITH_COMMAS else _ALL_PARTS).split(given)
    try:
        found = [
            recognise(part) if scheme is None else check(scheme, part)
            for part in parts
            if part and not part.isspace()
        ]
    except BadIdentifier as error:
        raise CellError(error.sentence) from error
    return distinct(found)


_SCHEMES: Final = {Column(scheme.value): scheme for scheme in Scheme}
_PARTS = re.compile(r"[|;\n；、，]|,(?=\s)|\s/\s")
_ALL_PARTS = re.compile(r"[|;\n；、，,]|\s/\s")
_WITH_COMMAS: Final = frozenset({None, Scheme.doi})
"""A DOI may have commas in it."""


def distinct(found: Iterable[Identifier]) -> tuple[Identifier, ...]:
    """Each number once, whatever its spelling."""
    given = tuple(found)
    if len(given) < 2:
        return given
    return tuple(_by_key(given).values())


def _by_key(given: tuple[Identifier, ...]) -> Mapping[str, Identifier]:
    found: dict[str, Identifier] = {}
    for one in given:
        found.setdefault(one.key, one)
    return found
