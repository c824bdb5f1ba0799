"""On what a person may commit a member: kinds of basis, roles in effect, files that may back it. Pure."""

from __future__ import annotations

import unicodedata
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from enum import StrEnum
from typing import Final

from portal.core.errors import FieldError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Role

BINDING: Final = frozenset({Role.signatory, Role.officer})
"""Roles whose holder's name stands under what it decides."""
MAX_WORDS: Final = 500
MAX_REASON: Final = 2_000
"""Characters of a basis in words; of a reason, a question or an answer."""
MAX_BYTES: Final = 10 << 20
MAX_FILES: Final = 10
"""Bytes of one file of evidence; files of one claim."""
MAX_PIXELS: Final = 100_000_000
"""Of a picture: more is a decompression bomb, or no scan of a document."""
WARN_BEFORE: Final = timedelta(days=30)
"""How long before an authority ends its people are told."""


class AuthorityKind(StrEnum):
    """What an authority rests on."""

    representative = "representative"
    power_of_attorney = "power_of_attorney"
    internal_rule = "internal_rule"
    office = "office"
    stated = "stated"


KIND_WORDS: Final[Mapping[AuthorityKind, LazyMessage]] = {
    AuthorityKind.representative: msg("Representative director, by the registry extract"),
    AuthorityKind.power_of_attorney: msg("Power of attorney"),
    AuthorityKind.internal_rule: msg("Delegated by an internal rule"),
    AuthorityKind.office: msg("Office held at the association"),
    AuthorityKind.stated: msg("Stated by whoever invited"),
}
DOCUMENTED: Final = frozenset(
    {AuthorityKind.representative, AuthorityKind.power_of_attorney, AuthorityKind.internal_rule}
)
"""Kinds that a dated document shows; they need its date and the document itself."""


@dataclass(frozen=True)
class Basis:
    """What somebody's authority is claimed to rest on; ``valid_until`` (UTC) is the last moment it holds."""

    kind: AuthorityKind
    words: str
    document_date: date | None = None
    valid_until: datetime | None = None


@dataclass(frozen=True)
class Standing:
    """A verified authority: what was checked, by whom and when, for which name.

    ``verified_by`` is the verifier's name; empty where the installation itself vouched.
    """

    id: str
    basis: Basis
    verified_at: datetime
    verified_name: str
    verified_by: str

    def holds(self, name: str, at: datetime) -> bool:
        """Whether somebody of this *name* may act on it at this time.

        People may rename themselves; were any name good, anybody could sign under somebody else's.
        """
        return same_name(name, self.verified_name) and not is_past(self.basis.valid_until, at)


def is_past(valid_until: datetime | None, at: datetime) -> bool:
    """Whether an authority that holds until then holds no more."""
    return valid_until is not None and at > valid_until


def days_left(valid_until: datetime | None, at: datetime) -> int | None:
    """Whole days until it ends, at least 0; None where it has no end or has ended."""
    if valid_until is None or is_past(valid_until, at):
        return None
    return (valid_until - at).days


def effective(
    granted: Collection[Role], standing: Standing | None, *, name: str, at: datetime
) -> frozenset[Role]:
    """The roles in effect: who binds does so only as the association has verified it, and while it holds."""
    binds = standing is not None and standing.holds(name, at)
    return frozenset(role for role in granted if binds or role not in BINDING)


def same_name(one: str, other: str) -> bool:
    """Whether two spellings are one name: width, case and spaces do not count."""
    return _key(one) == _key(other)


def _key(name: str) -> str:
    return "".join(unicodedata.normalize("NFKC", name).casefold().split())


def kinds_for(*, staff: bool) -> tuple[AuthorityKind, ...]:
    """What may be claimed as the basis of somebody of the association (*staff*), or of a member."""
    return (AuthorityKind.office,) if staff else tuple(one for one in AuthorityKind if one in DOCUMENTED)


def basis_problems(basis: Basis, *, staff: bool, files: int, at: datetime) -> list[FieldError]:
    """What is wrong with a claimed basis; *files* is how many pieces of evidence come with it."""
    problems = []
    if basis.kind not in kinds_for(staff=staff):
        problems.append(FieldError("kind", msg("Choose what the authority rests on.")))
    if not basis.words.strip():
        problems.append(
            FieldError("words", msg("Give the title held, or who gave the power, in a few words."))
        )
    elif len(basis.words) > MAX_WORDS:
        problems.append(FieldError("words", msg("At most %(n)s characters.", n=MAX_WORDS)))
    if basis.kind in DOCUMENTED and basis.document_date is None:
        problems.append(FieldError("document_date", msg("Give the date of the document.")))
    if basis.document_date is not None and basis.document_date > (at + timedelta(days=1)).date():
        problems.append(FieldError("document_date", msg("The document cannot be of a day in the future.")))
    if is_past(basis.valid_until, at):
        problems.append(FieldError("valid_until", msg("This day has passed: nobody could sign on it.")))
    if basis.kind in DOCUMENTED and not files:
        problems.append(FieldError("files", msg("Add the document: as PDF, PNG or JPEG.")))
    return problems


# --- files ------------------------------------------------------------------------------------------

SUFFIXES: Final[Mapping[str, str]] = {
    "application/pdf": ".pdf",
    "image/png": ".png",
    "image/jpeg": ".jpg",
}
"""The kinds of files that may back an authority, with the ending each is downloaded under."""


def media_type(data: bytes) -> str | None:
    """What the bytes are, whatever the file is called: PDF, PNG or JPEG, whole; else None.

    A file that only begins as one of them, or a picture of more than `MAX_PIXELS`, is none.
    """
    if data.startswith((b"%PDF-1.", b"%PDF-2.")):
        return "application/pdf" if b"%%EOF" in data[-2048:] else None
    if data.startswith(b"\x89PNG\r\n\x1a\n"):
        return "image/png" if _whole_png(data) else None
    if data.startswith(b"\xff\xd8\xff"):
        return "image/jpeg" if _whole_jpeg(data) else None
    return None


def _whole_png(data: bytes) -> bool:
    """PNG §5: the first chunk is IHDR with width and height, the last is IEND."""
    if data[8:16] != b"\0\0\0\rIHDR" or not data.endswith(b"\0\0\0\0IEND\xaeB`\x82"):
        return False
    return _few_pixels(int.from_bytes(data[16:20]), int.from_bytes(data[20:24]))


def _whole_jpeg(data: bytes) -> bool:
    """ITU-T T.81 annex B: segments, of which one is a frame with height and width; then the end marker."""
    if not data.rstrip(b"\0").endswith(b"\xff\xd9"):
        return False
    return any(_few_pixels(width, height) for width, height in _frames(data))


def _frames(data: bytes) -> Iterator[tuple[int, int]]:
    """Width and height in the first frame header, if one comes before the scan."""
    place = 2
    while place + 9 <= len(data) and data[place] == 0xFF:
        marker, length = data[place + 1], int.from_bytes(data[place + 2 : place + 4])
        if 0xC0 <= marker <= 0xCF and marker not in {0xC4, 0xC8, 0xCC}:
            yield int.from_bytes(data[place + 7 : place + 9]), int.from_bytes(data[place + 5 : place + 7])
            return
        if marker == 0xDA or length < 2:
            return
        place += 2 + length


def _few_pixels(width: int, height: int) -> bool:
    return width > 0 and height > 0 and width * height <= MAX_PIXELS


def file_problem(name: str, data: bytes) -> LazyMessage | None:
    """What is wrong with a file of evidence, or None."""
    if not data:
        return msg("%(name)s is empty.", name=name)
    if len(data) > MAX_BYTES:
        return msg("%(name)s is larger than %(n)s MB.", name=name, n=MAX_BYTES >> 20)
    if media_type(data) is None:
        return msg("%(name)s is not a whole PDF, PNG or JPEG file, whatever its name says.", name=name)
    return None


def kept_name(name: str, kind: str) -> str:
    """The name a file is downloaded under: its own, cleaned, with the ending of its *kind*."""
    stem = name.replace("\\", "/").rpartition("/")[2]
    stem = "".join(c for c in stem if c.isprintable() and unicodedata.category(c) != "Cf")
    stem = stem[:120].strip(". ")
    suffix = SUFFIXES[kind]
    known = (suffix, ".jpeg") if suffix == ".jpg" else (suffix,)
    return (
        stem if stem.casefold().endswith(known) and len(stem) > len(suffix) else f"{stem or 'file'}{suffix}"
    )
