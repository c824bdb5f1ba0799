"""Validate and normalize work identifiers (ISBN, ISAN, EIDR, DOI and others) offline.

Three properties are distinct: the format is valid, the check character is valid, and the number is
registered. Only the first two can be checked offline. `IdentifierValidity` reports which of them hold, and
`docs/identifiers.md` describes what each scheme can detect.

python-stdnum validates the schemes it supports. ISWC (ISO 15707), EIDR, DOI, JASRAC codes and catalogue
numbers are implemented here. `portal.works.fields.identifier_cleanup` strips the text around a number, and
`portal.works.fields.identifier_fast_path` gives the same results faster for the usual formats.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum
from types import ModuleType
from typing import Final
from urllib.parse import quote

from stdnum import ean, grid, isan, isbn, ismn, isni, isrc, issn
from stdnum.exceptions import InvalidChecksum, InvalidLength, ValidationError
from stdnum.iso7064 import mod_37_36

from portal.core.i18n.messages import LazyMessage, msg
from portal.works.fields import identifier_fast_path
from portal.works.fields.identifier_cleanup import number_in, scheme_of


class Scheme(StrEnum):
    """An identifier scheme that works lists accept."""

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


NAMES: Final[dict[Scheme, str]] = {
    **{scheme: scheme.value.upper() for scheme in Scheme},
    Scheme.grid: "GRid",
    Scheme.wikidata: "Wikidata",
}
_BY_NAME: Final = {name: scheme for scheme, name in NAMES.items()}


class Truth(StrEnum):
    """How far an accepted identifier was validated. Registration is never checked."""

    fits = "fits"
    not_written = "not_written"
    no_character = "no_character"

    @property
    def words(self) -> LazyMessage:
        """The display label."""
        return _TRUTHS[self]


_TRUTHS: Final = {
    Truth.fits: msg("check character fits"),
    Truth.not_written: msg("form only: check character left out"),
    Truth.no_character: msg("form only: no check character"),
}
WITHOUT_CHARACTER: Final = frozenset(
    {Scheme.doi, Scheme.isrc, Scheme.jasrac, Scheme.wikidata, Scheme.ndl, Scheme.jpno, Scheme.madb}
)
"""Schemes that have no check character."""


@dataclass(frozen=True, slots=True)
class Identifier:
    """A valid identifier. ``value`` is its canonical form; ``checked`` means its checksum matched."""

    scheme: Scheme
    value: str
    checked: bool

    @property
    def truth(self) -> Truth:
        """Whether the check character was verified, or only the format."""
        if self.checked:
            return Truth.fits
        return Truth.no_character if self.scheme in WITHOUT_CHARACTER else Truth.not_written

    @property
    def key(self) -> str:
        """A comparison key that ignores formatting, such as ``isbn:9784088725093``."""
        if self.scheme is Scheme.doi:
            return f"doi:{self.value}"
        bare = self.value.replace("-", "").replace(" ", "").replace(".", "").replace("/", "")
        if self.scheme is Scheme.isan:
            bare = _without_check_characters(bare)
        return f"{self.scheme}:{bare}"

    @property
    def link(self) -> str:
        """The public HTTPS lookup URL, or an empty string if the scheme has none."""
        base_url = _PLACES.get(self.scheme, "")
        return base_url and base_url + quote(self.value.replace(" ", ""), safe="/:;()-._")

    def __str__(self) -> str:
        return f"{NAMES[self.scheme]} {self.value}"


_PLACES: Final = {
    Scheme.doi: "https://doi.org/",
    Scheme.eidr: "https://doi.org/",
    Scheme.issn: "https://portal.issn.org/resource/ISSN/",
    Scheme.isni: "https://isni.org/isni/",
    Scheme.wikidata: "https://www.wikidata.org/wiki/",
    Scheme.ndl: "https://id.ndl.go.jp/bib/",
    Scheme.jpno: "https://id.ndl.go.jp/jpno/",
    Scheme.madb: "https://mediaarts-db.artmuseums.go.jp/id/",
}


def _without_check_characters(bare: str) -> str:
    """Return an ISAN's 16 digits, plus the 8 digits of its version if it has one."""
    version = bare[17:25] if len(bare) == 26 else bare[16:24] if len(bare) > 17 else ""
    return bare[:16] + version


class BadIdentifier(ValueError):  # noqa: N818
    """The text is not a valid identifier of the scheme. ``sentence`` is the error message."""

    def __init__(self, sentence: LazyMessage) -> None:
        super().__init__(str(sentence))
        self.sentence = sentence


def check(scheme: Scheme | str, text: str) -> Identifier:
    """Parse *text* as an identifier of *scheme*, or raise `InvalidIdentifierError`.

    Accept full-width characters, spaces, hyphens, the scheme's name or URL as a prefix, and a trailing note
    in brackets.
    """
    if type(scheme) is not Scheme:
        scheme = Scheme(scheme)
    if identifier := _plainly(scheme, text):
        return identifier
    plain = number_in(scheme, text)
    return _plainly(scheme, plain) or thoroughly(scheme, plain)


def _plainly(scheme: Scheme, text: str) -> Identifier | None:
    try:
        parsed = identifier_fast_path.read(scheme, text)
    except InvalidChecksum as error:
        raise _bad_check(scheme, text.strip()) from error
    return Identifier(scheme, *parsed) if parsed else None


_SHORTENED: Final = re.compile(r"[0-9](?:\.[0-9]+)?E\+?[0-9]{1,2}", re.IGNORECASE)
"""A long number that a spreadsheet has turned into scientific notation: 9.78409E+12."""


def thoroughly(scheme: Scheme, plain: str) -> Identifier:
    """Parse the output of `extract_identifier` in any format. This slow path is authoritative."""
    if len(plain) > 300:
        raise _bad_form(scheme, plain[:40] + "…")
    if _SHORTENED.fullmatch(plain):
        raise BadIdentifier(
            msg(
                "A spreadsheet has shortened this number to “%(text)s”. "
                "Make its column one of texts there, and enter the number again.",
                text=plain,
            )
        )
    try:
        return _CHECKS[scheme](scheme, plain)
    except InvalidChecksum as error:
        raise _bad_check(scheme, plain) from error
    except InvalidLength as error:
        raise BadIdentifier(
            msg("“%(text)s” has the wrong length for %(scheme)s.", text=plain, scheme=NAMES[scheme])
        ) from error
    except (ValidationError, ValueError) as error:
        if isinstance(error, BadIdentifier):
            raise
        raise _bad_form(scheme, plain) from error


def recognise(text: str) -> Identifier:
    """Parse an identifier whose prefix shows its scheme, such as ``ISBN 978-…`` or ``10.5240/…``.

    Raise `InvalidIdentifierError` if the scheme is unknown or the number is invalid.
    """
    name, _, number = text.partition(" ")
    if name in _BY_NAME and (identifier := _plainly(_BY_NAME[name], number)):
        return identifier  # The format of the portal's own exports.
    plain = unicodedata.normalize("NFKC", text).strip()
    if scheme := scheme_of(plain):
        return check(scheme, plain)
    raise BadIdentifier(
        msg(
            "“%(text)s” does not say what it is. Write its kind in front, as in “ISBN 978-…”.",
            text=plain[:80],
        )
    )


# --- Schemes ---


def _bare(text: str) -> str:
    return re.sub(r"[\s.\-‐‑‒–—−/]", "", text).upper()  # Users type every kind of dash.


def _bad_form(scheme: Scheme, text: str) -> BadIdentifier:
    return BadIdentifier(
        msg("“%(text)s” does not have the form of %(scheme)s.", text=text, scheme=NAMES[scheme])
    )


def _bad_check(scheme: Scheme, text: str) -> BadIdentifier:
    return BadIdentifier(
        msg(
            "The check character of %(scheme)s “%(text)s” does not fit: "
            "a digit was mistyped or two changed places.",
            text=text,
            scheme=NAMES[scheme],
        )
    )


def _by_stdnum(module: ModuleType, *, checked: bool) -> Callable[[Scheme, str], Identifier]:
    def check_one(scheme: Scheme, text: str) -> Identifier:
        compact: str = module.validate(_bare(text))
        written = module.format(compact) if hasattr(module, "format") else compact
        return Identifier(scheme, written, checked)

    return check_one


def _isbn(scheme: Scheme, text: str) -> Identifier:
    return Identifier(scheme, isbn.format(isbn.to_isbn13(isbn.validate(_bare(text)))), checked=True)


def _ismn(scheme: Scheme, text: str) -> Identifier:
    return Identifier(scheme, ismn.format(ismn.to_ismn13(ismn.validate(_bare(text)))), checked=True)


def _isan(scheme: Scheme, text: str) -> Identifier:
    compact: str = isan.validate(_bare(text))
    # 16 or 24 hexadecimal digits mean that the check characters were omitted.
    checked = len(compact) not in {16, 24}
    return Identifier(scheme, isan.format(compact, add_check_digits=False), checked)


def _eidr(scheme: Scheme, text: str) -> Identifier:
    """Parse an EIDR: a 10.5240 DOI with 20 hex digits and an ISO 7064 Mod 37,36 check character."""
    suffix = _bare(text.removeprefix("10.5240/"))
    if not re.fullmatch(r"[0-9A-F]{20}[0-9A-Z]", suffix):
        raise _bad_form(scheme, text)
    mod_37_36.validate(suffix)
    groups = [suffix[i : i + 4] for i in range(0, 20, 4)]
    return Identifier(scheme, "10.5240/" + "-".join([*groups, suffix[20]]), checked=True)


def _doi(scheme: Scheme, text: str) -> Identifier:
    """Parse a DOI (ISO 26324). DOIs are case-insensitive, so store them in lower case."""
    name = text.casefold()
    if not re.fullmatch(r"10\.[0-9]{4,9}(?:\.[0-9]+)*/[^\s\x00-\x1f]+", name):
        raise _bad_form(scheme, text)
    return Identifier(scheme, name, checked=False)


def _iswc(scheme: Scheme, text: str) -> Identifier:
    """Parse an ISWC (ISO 15707).

    The check digit is (10 − (1 + Σ i·dᵢ) mod 10) mod 10 over the nine digits, with i from 1. This is not the
    Luhn algorithm.
    """
    compact = _bare(text)
    if not re.fullmatch(r"T[0-9]{10}", compact):
        raise _bad_form(scheme, text)
    digits = [int(c) for c in compact[1:]]
    total = 1 + sum(place * digit for place, digit in enumerate(digits[:9], start=1))
    if (10 - total % 10) % 10 != digits[9]:
        raise _bad_check(scheme, text)
    n = compact[1:]
    return Identifier(scheme, f"T-{n[:3]}.{n[3:6]}.{n[6:9]}-{n[9]}", checked=True)


def _jasrac(scheme: Scheme, text: str) -> Identifier:
    """Parse a JASRAC code: a digit, a digit or letter, then six digits. No checksum is published."""
    compact = _bare(text)
    if not re.fullmatch(r"[0-9][0-9A-Z][0-9]{6}", compact):
        raise _bad_form(scheme, text)
    return Identifier(scheme, f"{compact[:3]}-{compact[3:7]}-{compact[7]}", checked=False)


def _catalogue(pattern: str) -> Callable[[Scheme, str], Identifier]:
    """Return a parser for catalogue numbers that match *pattern*."""
    form = re.compile(pattern)

    def check_one(scheme: Scheme, text: str) -> Identifier:
        compact = _bare(text)
        if not form.fullmatch(compact):
            raise _bad_form(scheme, text)
        return Identifier(scheme, compact, checked=False)

    return check_one


def _ndl(scheme: Scheme, text: str) -> Identifier:
    """Parse a National Diet Library number: a national bibliography number (JPNO) or a record ID.

    Users confuse the two columns, so the length decides: 8 digits for a JPNO, and 9 (formerly 12) for a
    record ID.
    """
    match = re.fullmatch(r"(?:JP)?([0-9]{8})|([0-9]{9}|[0-9]{12})", _bare(text))
    if match is None:
        raise _bad_form(scheme, text)
    if match[1]:
        return Identifier(Scheme.jpno, match[1], checked=False)
    return Identifier(Scheme.ndl, match[2], checked=False)


_CHECKS: Final[dict[Scheme, Callable[[Scheme, str], Identifier]]] = {
    Scheme.isan: _isan,
    Scheme.eidr: _eidr,
    Scheme.doi: _doi,
    Scheme.isbn: _isbn,
    Scheme.issn: _by_stdnum(issn, checked=True),
    Scheme.ismn: _ismn,
    Scheme.iswc: _iswc,
    Scheme.isrc: _by_stdnum(isrc, checked=False),
    Scheme.grid: _by_stdnum(grid, checked=True),
    Scheme.isni: _by_stdnum(isni, checked=True),
    Scheme.gtin: _by_stdnum(ean, checked=True),
    Scheme.jasrac: _jasrac,
    Scheme.wikidata: _catalogue(r"Q[1-9][0-9]{0,11}"),
    Scheme.ndl: _ndl,
    Scheme.jpno: _ndl,
    Scheme.madb: _catalogue(r"[CM][1-9][0-9]{0,11}"),
}
