"""The clause library: passages of letters as data files, each with its source and who checked it. Pure.

A clause is one TOML file under ``clauses/<jurisdiction>/`` (``any`` where no law is pleaded). One that nobody
has verified stands in the library, and `usable` says why no letter may have it before counsel releases it.
The association's own clauses are in the database; `portal.drafting.composition.library` gives both kinds together.
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import date
from enum import StrEnum
from functools import lru_cache
from pathlib import Path
from typing import Final

from portal.core.digest import digest_of
from portal.core.i18n.dates import on as day_on
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.composition.brief import Tone

FOLDER: Final = Path(__file__).resolve().parent / "clause_files"
SLOT: Final = re.compile(r"\{([a-z_]+)\}")
SLOTS: Final = frozenset(
    {"association", "addressee", "product", "release", "kind", "launched", "fields", "channel"}
)
"""The places a clause may have; `portal.drafting.composition.composer` fills them from the brief."""

JURISDICTIONS: Final = ("any", "jp", "eu", "uk", "us")
NOTES: Final = ("citation", "source", "verified_by", "contested_by")
"""The fields about a clause that a file gives in English and, in a table named by the language, in others."""


class Purpose(StrEnum):
    """What a clause does in the letter; the order is the order of the letter."""

    subject = "subject"
    standing = "standing"
    trigger = "trigger"
    capture = "capture"
    belief = "belief"
    finding = "finding"
    law = "law"
    frame = "frame"
    demands = "demands"
    demand = "demand"
    talks = "talks"
    rights = "rights"


class State(StrEnum):
    """Whether somebody answers for what a clause says of the law, and who."""

    verified = "verified"
    released = "released"
    unverified = "unverified"


@dataclass(frozen=True)
class Clause:
    """A passage of the library.

    ``order`` sorts the clauses of one purpose. ``text`` has named places in braces. ``verified_on`` is
    None for a clause that nobody has checked against its source; ``released_on`` is the day (UTC) on which
    counsel released these very words nevertheless. ``keep`` holds, by language, the words without which the
    text would say more than the law does; they stand in the text. An ``optional`` clause is in a letter only
    where the brief names it. ``not_with``: ids of clauses that say the contrary, or the same again.
    """

    id: str
    purpose: Purpose
    jurisdiction: str
    tones: frozenset[Tone]
    order: int
    text: Mapping[str, str]
    citation: str
    source: str
    verified_by: str
    verified_on: date | None
    contested_by: str
    source_url: str = ""
    valid_from: date | None = None
    valid_until: date | None = None
    not_with: frozenset[str] = frozenset()
    keep: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    optional: bool = False
    released_by: str | None = None
    released_on: date | None = None
    notes: Mapping[str, Mapping[str, str]] = field(default_factory=dict)

    @property
    def digest(self) -> str:
        """Of the words, what they plead and how long they hold: what counsel releases, and nothing else."""
        return digest_of(
            {
                "id": self.id,
                "jurisdiction": self.jurisdiction,
                "purpose": self.purpose.value,
                "text": dict(self.text),
                "citation": self.citation,
                "valid_from": self.valid_from and self.valid_from.isoformat(),
                "valid_until": self.valid_until and self.valid_until.isoformat(),
            }
        )

    @property
    def state(self) -> State:
        """Verified against its source, released by counsel without that, or neither."""
        if self.verified_on is not None:
            return State.verified
        return State.unverified if self.released_on is None else State.released

    def note(self, name: str, language: str) -> str:
        """One of `NOTES` in *language*, or in English where it is not given in that."""
        english: str = getattr(self, name)
        return self.notes.get(language, {}).get(name, english)


def usable(clause: Clause, on: date) -> LazyMessage | None:
    """Why a letter of the day *on* may not have *clause*; None where it may."""
    if clause.state is State.unverified:
        return msg("Nobody has verified this clause against its source, and counsel has not released it.")
    if clause.valid_from is not None and on < clause.valid_from:
        return msg("This clause holds only from %(day)s on.", day=day_on(clause.valid_from))
    if clause.valid_until is not None and on > clause.valid_until:
        return msg(
            "This clause held until %(day)s and has to be looked at again.", day=day_on(clause.valid_until)
        )
    return None


def parse(data: str, jurisdiction: str) -> Clause:
    """The clause in one file's text; a `ValueError` names what is wrong (the library is code, not input)."""
    value = tomllib.loads(data)
    text = {language: one_line(words, language) for language, words in value["text"].items()}
    notes = {key: one for key, one in value.items() if isinstance(one, dict) and key not in {"text", "keep"}}
    clause = Clause(
        id=value["id"],
        purpose=Purpose(value["purpose"]),
        jurisdiction=jurisdiction,
        tones=frozenset(Tone(one) for one in value.get("tones", list(Tone))),
        order=value.get("order", 50),
        text=text,
        verified_on=value.get("verified_on"),
        source_url=value.get("source_url", ""),
        valid_from=value.get("valid_from"),
        valid_until=value.get("valid_until"),
        not_with=frozenset(value.get("not_with", ())),
        keep={language: tuple(words) for language, words in value.get("keep", {}).items()},
        optional=value.get("optional", False),
        notes=notes,
        **{name: value.get(name, "") for name in NOTES},
    )
    wrong = set(value) - set(Clause.__dataclass_fields__) - set(notes)
    wrong |= {name for table in notes.values() for name in table} - set(NOTES)
    if wrong:
        raise ValueError(f"{clause.id} has unknown fields: {', '.join(sorted(wrong))}")
    for language, words in text.items():
        if strange := strange_places(words):
            raise ValueError(f"{clause.id} ({language}) has unknown places: {', '.join(strange)}")
    for language, kept in clause.keep.items():
        if missing := [one for one in kept if one not in text.get(language, "")]:
            raise ValueError(f"{clause.id} ({language}) lacks what must be kept: {', '.join(missing)}")
    return clause


def strange_places(words: str) -> list[str]:
    """The places in *words* that the composer does not know, and braces that are no place at all."""
    return sorted({*SLOT.findall(words)} - SLOTS) + sorted(set(re.findall(r"[{}]", SLOT.sub("", words))))


def one_line(words: str, language: str) -> str:
    """*words* as one paragraph.

    Japanese lines are joined without the space of the line break; a space inside Latin words stays.
    """
    joined = " ".join(words.split())
    return re.sub(r"(?<![!-~]) | (?![!-~])", "", joined) if language == "ja" else joined


@lru_cache(maxsize=1)
def library() -> tuple[Clause, ...]:
    """All clauses that ship with the portal, sorted by id."""
    clauses = [
        parse(path.read_text(encoding="utf-8"), path.parent.name) for path in sorted(FOLDER.glob("*/*.toml"))
    ]
    ids = {clause.id for clause in clauses}
    if len(ids) != len(clauses):
        raise ValueError("two clauses have the same id")
    for clause in clauses:
        if unknown := clause.not_with - ids:
            raise ValueError(f"{clause.id} may not stand with clauses that do not exist: {sorted(unknown)}")
    return tuple(sorted(clauses, key=lambda clause: clause.id))


def chosen(
    clauses: Iterable[Clause],
    purpose: Purpose,
    jurisdiction: str,
    tone: Tone,
    named: Collection[str] = (),
) -> tuple[Clause, ...]:
    """The clauses of one purpose for a jurisdiction and tone, in their order.

    Optional ones are among them only where *named* has their ids.
    """
    fitting = [
        clause
        for clause in clauses
        if clause.purpose is purpose
        and clause.jurisdiction in {"any", jurisdiction}
        and tone in clause.tones
        and (not clause.optional or clause.id in named)
    ]
    return tuple(sorted(fitting, key=lambda clause: (clause.order, clause.id)))
