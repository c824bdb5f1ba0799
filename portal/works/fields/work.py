"""One work as a member lists it: its fields, and the words for what they can say. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, fields, replace
from enum import StrEnum
from fractions import Fraction
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.works.fields.identifiers import Identifier, Scheme


class Kind(StrEnum):
    """What a work is."""

    tv = "tv"
    film = "film"
    ova = "ova"
    ona = "ona"
    special = "special"
    series = "series"
    game = "game"
    manga = "manga"
    novel = "novel"
    book = "book"
    music = "music"
    recording = "recording"
    character = "character"
    illustration = "illustration"
    photograph = "photograph"
    other = "other"


class Listing(StrEnum):
    """Where a work may be listed. The order is from the widest to the narrowest."""

    public = "public"
    addressee = "addressee"
    withheld = "withheld"


class Role(StrEnum):
    """By what right a member speaks for a work; ``committee``: a member of its production committee."""

    owner = "owner"
    author = "author"
    licensee = "licensee"
    committee = "committee"
    agent = "agent"


class Right(StrEnum):
    """Which rights a member has in a work; none said means all that its role gives."""

    reproduction = "reproduction"
    transmission = "transmission"
    adaptation = "adaptation"
    merchandising = "merchandising"
    neighbouring = "neighbouring"


class TitleType(StrEnum):
    """What another title is; ``search``: what people type who look for the work."""

    formal = "formal"
    short = "short"
    former = "former"
    translated = "translated"
    search = "search"


KIND_WORDS: Final[Mapping[Kind, LazyMessage]] = {
    Kind.tv: msg("Television"),
    Kind.film: msg("Film"),
    Kind.ova: msg("Video release"),
    Kind.ona: msg("Web series"),
    Kind.special: msg("Special"),
    Kind.series: msg("Series"),
    Kind.game: msg("Game"),
    Kind.manga: msg("Manga"),
    Kind.novel: msg("Novel"),
    Kind.book: msg("Book"),
    Kind.music: msg("Music"),
    Kind.recording: msg("Recording"),
    Kind.character: msg("Character"),
    Kind.illustration: msg("Illustration"),
    Kind.photograph: msg("Photograph"),
    Kind.other: msg("Other"),
}
LISTING_WORDS: Final[Mapping[Listing, LazyMessage]] = {
    Listing.public: msg("Publicly"),
    Listing.addressee: msg("To the addressee only"),
    Listing.withheld: msg("Not at all"),
}
ROLE_WORDS: Final[Mapping[Role, LazyMessage]] = {
    Role.owner: msg("Owner of the copyright"),
    Role.author: msg("Author"),
    Role.licensee: msg("Exclusive licensee"),
    Role.committee: msg("Member of the production committee"),
    Role.agent: msg("Agent of the owner"),
}
RIGHT_WORDS: Final[Mapping[Right, LazyMessage]] = {
    Right.reproduction: msg("Reproduction"),
    Right.transmission: msg("Public transmission"),
    Right.adaptation: msg("Adaptation"),
    Right.merchandising: msg("Merchandising"),
    Right.neighbouring: msg("Neighbouring rights"),
}
TITLE_WORDS: Final[Mapping[TitleType, LazyMessage]] = {
    TitleType.formal: msg("full title"),
    TitleType.short: msg("short title"),
    TitleType.former: msg("former title"),
    TitleType.translated: msg("translation"),
    TitleType.search: msg("to be found by"),
}


@dataclass(frozen=True, slots=True)
class OtherTitle:
    """A further title. ``language`` is a BCP 47 tag, or empty."""

    text: str
    type: TitleType | None = None
    language: str = ""

    def __str__(self) -> str:
        about = [one for one in (self.type.value if self.type else "", self.language) if one]
        return f"{self.text} [{', '.join(about)}]" if about else self.text


@dataclass(frozen=True, slots=True)
class CoOwner:
    """Somebody else who owns a work, by name as typed: it need not be a member.

    ``share`` is a part of 1, None where not said; ``agrees`` whether it agrees to the listing, None where
    nobody knows.
    """

    name: str
    share: Fraction | None = None
    agrees: bool | None = None

    def __str__(self) -> str:
        agrees = {True: "agrees", False: "disagrees", None: ""}[self.agrees]
        about = [one for one in (percent(self.share) if self.share is not None else "", agrees) if one]
        return f"{self.name} [{', '.join(about)}]" if about else self.name


def in_cell(some: Iterable[OtherTitle | CoOwner]) -> list[str]:
    """Titles or names as they stand in a cell, where ``|`` and ``;`` part one from the next."""
    return [re.sub(r"([|;；])", r"\\\1", str(one)) for one in some]


def percent(share: Fraction) -> str:
    """A share as people write it: ``12.5%``, or ``1/3`` where a decimal number would not be exact."""
    hundredths = share * 100_00
    if hundredths.denominator != 1:
        return f"{share.numerator}/{share.denominator}"
    return f"{float(share * 100):.2f}".rstrip("0").rstrip(".") + "%"


@dataclass(frozen=True, slots=True)
class WorkRow:
    """One work as its member lists it.

    ``title`` is the one the member calls it by; the other titles are empty where unknown. ``published``
    is the date of first publication as far as known (``2012``, ``2012-04`` or ``2012-04-13``), ``year``
    its year. ``consent`` None means: as the list's default says. ``territories`` are codes
    (`portal.works.fields.territories`) where rights are claimed, empty where the member does not say; ``origin``
    the countries the work comes from. ``role``, ``rights``, ``share`` (a part of 1), ``since`` and ``until``
    (dates as in ``published``) say what the member has in it; ``notice`` is the ©-line as printed.
    ``reserved``: text and data mining is reserved (Directive (EU) 2019/790, Art. 4(3)), and ``reservation``
    where that is declared. ``line`` is the line of the file it was read from (not part of the row's JSON).
    """

    title: str
    title_ja: str = ""
    title_en: str = ""
    romanised: str = ""
    reading: str = ""
    kind: Kind = Kind.other
    published: str = ""
    identifiers: tuple[Identifier, ...] = ()
    co_owners: tuple[CoOwner, ...] = ()
    url: str = ""
    code: str = ""
    consent: Listing | None = None
    territories: tuple[str, ...] = ()
    other_titles: tuple[OtherTitle, ...] = ()
    origin: tuple[str, ...] = ()
    role: Role | None = None
    rights: tuple[Right, ...] = ()
    share: Fraction | None = None
    since: str = ""
    until: str = ""
    notice: str = ""
    reserved: bool | None = None
    reservation: str = ""
    line: int = 0

    @property
    def year(self) -> int | None:
        """The year of first publication."""
        return int(self.published[:4]) if self.published else None

    def as_json(self) -> dict[str, Any]:
        """The row as a JSON value; `from_json` gives it back (but for ``line``).

        What few works have stands under ``details``. Without any, and without territories, there is no such
        key: so it was before these fields were there, and the digests of then stay.
        """
        value: dict[str, Any] = {
            "code": self.code,
            "co_owners": [co_owner_json(one) for one in self.co_owners],
            "consent": None if self.consent is None else self.consent.value,
            "identifiers": [[one.scheme.value, one.value, one.checked] for one in self.identifiers],
            "kind": self.kind.value,
            "published": self.published,
            "reading": self.reading,
            "romanised": self.romanised,
            "title": self.title,
            "title_en": self.title_en,
            "title_ja": self.title_ja,
            "url": self.url,
            "year": self.year,
        }
        if self.territories:
            value["territories"] = list(self.territories)
        if details := details_json({name: getattr(self, name) for name in DETAILS}):
            value["details"] = details
        return value

    def with_consent(self, default: Listing) -> WorkRow:
        """The row with its consent spelled out."""
        return self if self.consent is not None else replace(self, consent=default)


FIELDS: Final = tuple(field.name for field in fields(WorkRow))
DETAILS: Final = (
    "notice",
    "origin",
    "other_titles",
    "reservation",
    "reserved",
    "rights",
    "role",
    "share",
    "since",
    "until",
)
"""The fields that few works have; they are kept together."""


def from_json(value: Mapping[str, Any]) -> WorkRow:
    """The row of `WorkRow.as_json`."""
    return WorkRow(
        title=value["title"],
        title_ja=value["title_ja"],
        title_en=value["title_en"],
        romanised=value["romanised"],
        reading=value["reading"],
        kind=Kind(value["kind"]),
        published=value["published"],
        identifiers=identifiers_of(value["identifiers"]),
        co_owners=co_owners_of(value["co_owners"]),
        url=value["url"],
        code=value["code"],
        consent=None if value["consent"] is None else Listing(value["consent"]),
        territories=tuple(value.get("territories", ())),
        **details_of(value.get("details", {})),
    )


def co_owner_json(one: CoOwner) -> Any:
    """A co-owner as JSON: the name alone, or name, share and whether it agrees."""
    if one.share is None and one.agrees is None:
        return one.name
    return [one.name, None if one.share is None else str(one.share), one.agrees]


def co_owners_of(value: list[Any]) -> tuple[CoOwner, ...]:
    """What `co_owner_json` made of each."""
    return tuple(
        CoOwner(one) if isinstance(one, str) else CoOwner(one[0], _fraction(one[1]), one[2]) for one in value
    )


def identifiers_of(value: list[Any]) -> tuple[Identifier, ...]:
    """Identifiers from their JSON, ``[scheme, number, whether a check character agreed]`` each."""
    return tuple(Identifier(Scheme(scheme), number, checked) for scheme, number, checked in value)


def details_json(given: Mapping[str, Any]) -> dict[str, Any]:
    """The fields of `DETAILS` that say something, as JSON."""
    value = {name: given[name] for name in DETAILS if given[name] not in {None, "", ()}}
    if "other_titles" in value:
        value["other_titles"] = [
            [one.text, one.type.value if one.type else None, one.language] for one in value["other_titles"]
        ]
    for name in ("origin", "rights"):
        if name in value:
            value[name] = [str(one) for one in value[name]]
    for name in ("role", "share"):
        if name in value:
            value[name] = str(value[name])
    return value


def details_of(value: Mapping[str, Any]) -> dict[str, Any]:
    """The fields of `details_json`."""
    found = dict(value)
    if "other_titles" in found:
        found["other_titles"] = tuple(
            OtherTitle(text, TitleType(type_) if type_ else None, language)
            for text, type_, language in found["other_titles"]
        )
    if "origin" in found:
        found["origin"] = tuple(found["origin"])
    if "rights" in found:
        found["rights"] = tuple(Right(one) for one in found["rights"])
    if "role" in found:
        found["role"] = Role(found["role"])
    if "share" in found:
        found["share"] = _fraction(found["share"])
    return found


def _fraction(text: str | None) -> Fraction | None:
    return None if text is None else Fraction(text)
