"""What the readiness check of a letter's text is given, and the text as it looks at it. Pure."""

from __future__ import annotations

import re
import tomllib
import unicodedata
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import date
from enum import StrEnum
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Any, Final

from rapidfuzz import fuzz

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.composition.brief import Brief
from portal.drafting.composition.clauses import SLOT, Clause, Purpose
from portal.drafting.text.alignment import Place
from portal.drafting.text.document import Block, BlockKind, Document, Section
from portal.drafting.text.markup import SpanKind, spans
from portal.drafting.text.quantities import Figure, figures

FILE: Final = Path(__file__).resolve().with_name("strength.toml")
ALIKE: Final = 65
"""From how many of 100 on a passage is still that clause's; texts that have nothing in common reach 50."""


class Severity(StrEnum):
    """How an item stands: ``stop`` keeps the round from opening, ``mind`` is to be thought about."""

    good = "good"
    mind = "mind"
    stop = "stop"


@dataclass(frozen=True)
class CheckResult:
    """One thing looked at, and where it is mended.

    ``fix`` is where it is mended: text, brief, counsel, wording, letter, works, claims, members, campaign,
    exhibits, round, officers, seal (by whoever runs the portal), or nothing. ``where`` names the passage,
    ``language`` is the text's (BCP 47).
    """

    code: str
    standing: Severity
    sentence: LazyMessage
    fix: str = ""
    where: LazyMessage | None = None
    language: str = ""

    @property
    def told(self) -> LazyMessage:
        """The sentence with its place in front."""
        if self.where is None:
            return self.sentence
        return msg("%(where)s: %(sentence)s", where=self.where, sentence=self.sentence)


@dataclass(frozen=True)
class Given:
    """Everything the check looks at.

    ``association``: its names by language. ``origins``: by ``section/block`` the id of the clause that it
    was composed from. ``clauses``: by id, as they are on the day. ``members``: the names of those that have
    joined. ``country``: the addressee's (ISO 3166-1 alpha-2, "" where it is not known). The letter is sent
    after ``today``, most of the time after ``due``, the end of the vote. ``cleared``: texts that counsel
    has cleared; ``asked``: those that wait; ``refused``: those refused, with the reason.
    """

    document: Document
    brief: Brief
    association: Mapping[str, str]
    origins: Mapping[str, str]
    clauses: Mapping[str, Clause]
    exhibits: frozenset[int]
    members: tuple[Mapping[str, str], ...]
    country: str
    today: date
    due: date | None = None
    cleared: frozenset[str] = frozenset()
    asked: frozenset[str] = frozenset()
    refused: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Passage:
    """A paragraph or demand in one language; ``text`` is `folded`, ``number`` counts in its section."""

    language: str
    section: Section
    block: Block
    number: int
    text: str
    source: Clause | None

    @cached_property
    def figures(self) -> tuple[Figure, ...]:
        """Its dates, articles, exhibits, amounts and periods."""
        return figures(_all_words(self.block.text), self.language)

    @property
    def exhibits(self) -> frozenset[int]:
        """The numbers of the exhibits that it names."""
        return frozenset(int(one.value) for one in self.figures if one.kind == "exhibit")

    @property
    def place(self) -> Place:
        return self.section.id, self.block.id

    @property
    def is_demand(self) -> bool:
        return self.block.kind is BlockKind.demand

    def is_of(self, purpose: Purpose) -> bool:
        """Whether it can do what clauses of *purpose* do: it is one, or somebody's own words."""
        return not self.is_demand and (self.source is None or self.source.purpose is purpose)

    def item(self, code: str, standing: Severity, sentence: LazyMessage, fix: str = "text") -> CheckResult:
        """An item about this passage."""
        where = (
            msg("Demand %(n)s", n=self.block.number)
            if self.is_demand
            else msg("“%(heading)s”, paragraph %(n)s", heading=self.section.heading, n=self.number)
        )
        return CheckResult(code, standing, sentence, fix, where, self.language)


@dataclass(frozen=True)
class CheckContext:
    """The letter as the check reads it."""

    given: Given

    @cached_property
    def passages(self) -> tuple[Passage, ...]:
        """Every passage in every language, in the order of the letter."""
        return tuple(self._passages())

    def _passages(self) -> Iterator[Passage]:
        document = self.given.document
        for language in document.languages:
            for section in document.sections[language]:
                for number, block in enumerate(section.blocks, 1):
                    text = folded(_all_words(block.text))
                    source = self._source(f"{section.id}/{block.id}", text, language)
                    yield Passage(language, section, block, number, text, source)

    def _source(self, place: str, text: str, language: str) -> Clause | None:
        """The clause that a passage still is: that of its place, else another one of the letter's."""
        origins = self.given.origins
        for one in dict.fromkeys([origins.get(place, ""), *origins.values()]):
            clause = self.given.clauses.get(one)
            if clause and _is_still(folded(clause.text.get(language, "")), text):
                return clause
        return None

    @cached_property
    def lines(self) -> tuple[tuple[str, str], ...]:
        """Subject and headings, each with its language before it."""
        document = self.given.document
        return tuple(
            (language, text)
            for language in document.languages
            for text in (document.subject[language], *(one.heading for one in document.sections[language]))
        )

    @cached_property
    def languages(self) -> tuple[str, ...]:
        return self.given.document.languages

    def of(self, language: str) -> tuple[Passage, ...]:
        """The passages in one language."""
        return tuple(one for one in self.passages if one.language == language)


def _is_still(clause: str, text: str) -> bool:
    """Whether *text* is mostly the clause's; what fills its places may be longer than its own words."""
    pieces = [one for one in SLOT.split(clause)[::2] if one]  # the odd ones are the places' names
    kept = sum(len(one) for one in pieces if one in text)
    return 100 * kept >= ALIKE * max(1, sum(map(len, pieces))) or fuzz.ratio(clause, text) >= ALIKE


def _all_words(source: str) -> str:
    """A paragraph's words, its footnotes in brackets: what they say counts too."""
    return "".join(f" ({one.text})" if one.kind is SpanKind.note else one.text for one in spans(source))


def line_item(
    code: str, standing: Severity, sentence: LazyMessage, line: tuple[str, str], fix: str = "text"
) -> CheckResult:
    """An item about the subject or a heading (`CheckContext.lines`)."""
    return CheckResult(code, standing, sentence, fix, msg("“%(text)s”", text=line[1]), line[0])


def folded(text: str) -> str:
    """*text* as the patterns want it: NFKC, small letters, straight apostrophes, one space."""
    return " ".join(unicodedata.normalize("NFKC", text).replace("’", "'").lower().split())


@lru_cache(maxsize=1)
def _words() -> dict[str, Any]:
    return tomllib.loads(FILE.read_text(encoding="utf-8"))


@lru_cache(maxsize=256)
def pattern(name: str, language: str) -> re.Pattern[str] | None:
    """The pattern of ``strength.toml`` called *name* (``laws.jp``) for *language*; None if it has none."""
    value: Any = _words()
    for key in name.split("."):
        value = value.get(key, {})
    found = value.get(language.partition("-")[0], value.get("any"))
    return re.compile(found) if found else None


def matches(name: str, passage: Passage) -> bool:
    """Whether the passage has the words of *name*; in a language without a list it is taken to have them."""
    found = pattern(name, passage.language)
    return found is None or bool(found.search(passage.text))


@dataclass(frozen=True)
class Admission:
    """Words by which a letter admits or waives something, as the list has them."""

    language: str
    pattern: re.Pattern[str]
    standing: Severity


@lru_cache(maxsize=1)
def admissions() -> tuple[Admission, ...]:
    """The list of words that admit or waive."""
    return tuple(
        Admission(one["language"], re.compile(one["pattern"]), Severity(one["weigh"]))
        for one in _words()["admits"]
    )
