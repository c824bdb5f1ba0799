"""From a brief and the clause library to a complete first draft. Pure: same input, same text.

The text never says how many members sign or who they are: that stands in the parts of the letter that
are computed when it is issued. So a revision's text is the issued text, to the letter.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import Any, Final

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg, text_in
from portal.drafting.composition.brief import Basis, Brief, Demand, Fact
from portal.drafting.composition.clauses import SLOT, Clause, Purpose, chosen, library, usable
from portal.drafting.composition.headings import heading
from portal.drafting.text.document import Block, BlockKind, Document, Section, check
from portal.drafting.text.markup import escaped

MONTHS: Final = (
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
)
PUBLIC: Final = "any-publication-"
"""The passage that tells the addressee what goes public is this and `portal.drafting.composition.brief.Publication`."""
ARGUMENTS: Final[Mapping[str, LazyMessage]] = {
    "opt-out": msg("Rightholders can ask for exclusion afterwards (opt-out)"),
    "publicly-available": msg("The works are publicly available on the internet"),
    "style": msg("It is only a style, and style is free"),
    "user-responsibility": msg("The user who writes the prompt is responsible"),
    "trained-elsewhere": msg("The training took place in another country"),
    "research-exception": msg("The training data was collected for research"),
    "fair-use": msg("Training is fair use"),
}
"""What the other side may say, by the name that the ids of the answers have; see `argument_of`."""

Passage = tuple[Block, Mapping[str, str]]
"""A block without its text, and its text by language."""


@dataclass(frozen=True)
class Composition:
    """The draft, and for each ``section/block`` the id of the clause it came from ("" for own words)."""

    document: Document
    origins: Mapping[str, str]


def compose(
    brief: Brief, association: Mapping[str, str], clauses: Iterable[Clause] | None = None, *, on: date
) -> Composition:
    """The draft of *brief*, as of the day *on*, for the association of these names (by language).

    Without *clauses* it is made from those that ship with the portal. Raises `ValidationError` where the library
    lacks a clause that is asked for, has it in not all of the letter's languages, where one may not be used
    on that day, or where two exclude each other.
    """
    return _Composer(brief, association, tuple(library() if clauses is None else clauses), on).run()


@dataclass
class _Composer:
    brief: Brief
    association: Mapping[str, str]
    clauses: tuple[Clause, ...]
    on: date
    problems: list[FieldError] = field(default_factory=list)
    origins: dict[str, str] = field(default_factory=dict)
    used: dict[str, Clause] = field(default_factory=dict)

    def run(self) -> Composition:
        subject = self.subject()
        parts: list[tuple[str, str, list[Passage]]] = [
            ("standing", "standing", self.passages("standing", Purpose.standing)),
            ("facts", "facts", self.facts()),
            ("finding", "finding", self.passages("finding", Purpose.finding)),
            *self.laws(),
            ("frame", "frame" if self.brief.frames == ("opt-out",) else "frames", self.frames()),
            ("demands", f"demands-{self.brief.tone}", self.demands()),
            ("talks", "talks", self.passages("talks", Purpose.talks)),
            ("rights", "rights", self.passages("rights", Purpose.rights)),
        ]
        self.exclusions()
        if self.problems:
            raise ValidationError(self.problems)
        languages = self.brief.languages
        document = Document(
            languages=languages,
            prevails=self.brief.prevails,
            subject={language: subject[language] for language in languages},
            sections={
                language: tuple(_section(*part, language) for part in parts if part[2])
                for language in languages
            },
        )
        return Composition(check(document), self.origins)

    def refuse(self, where: str, sentence: LazyMessage) -> None:
        """Say what is wrong, once: a clause may be used in several places."""
        problem = FieldError(where, sentence)
        if problem not in self.problems:
            self.problems.append(problem)

    # --- clauses ----------------------------------------------------------------------------------

    def fitting(self, purpose: Purpose, jurisdictions: Sequence[str] = ()) -> tuple[Clause, ...]:
        """The clauses of one purpose under these laws; without any, under the one that governs.

        A passage that the brief asks for takes the place of the usual ones that it may not stand with.
        """
        named = {*self.brief.clauses, f"{PUBLIC}{self.brief.publication}"}
        displaced = {other for one in self.clauses if one.id in named for other in one.not_with} - named
        found: dict[str, Clause] = {}
        for jurisdiction in jurisdictions or (self.brief.jurisdiction,):
            for one in chosen(self.clauses, purpose, jurisdiction, self.brief.tone, named):
                if one.id not in displaced:
                    found[one.id] = one
        return tuple(found.values())

    def words(self, clause: Clause, *, marks: bool = True) -> dict[str, str]:
        """The clause with its places filled, in each language; *marks*: whether the text may have any."""
        self.used[clause.id] = clause
        wrong = usable(clause, self.on)
        if wrong is not None:
            self.refuse(clause.id, wrong)
        result = {}
        for language in self.brief.languages:
            if language not in clause.text:
                self.refuse(clause.id, msg("This clause has no text in “%(language)s”.", language=language))
                continue
            slots = self.slots(language)
            for place in SLOT.findall(clause.text[language]):
                if not slots[place]:
                    self.refuse(place, msg("The letter speaks of this; say it in the brief."))
            if marks:
                slots = {place: escaped(words) for place, words in slots.items()}
            result[language] = _filled(clause.text[language], slots)
        return result

    def slots(self, language: str) -> dict[str, str]:
        product = self.brief.product
        return {
            "association": self.association.get(language) or next(iter(self.association.values()), ""),
            "addressee": self.brief.addressee.names[language],
            "product": product.names[language],
            "release": release_in_words(product.names[language], product.version, language),
            "kind": product.kind[language],
            "launched": day_in_words(product.launched, language),
            "fields": self.brief.fields[language],
            "channel": (self.brief.channel or {}).get(language, ""),
        }

    def exclusions(self) -> None:
        """Where two clauses of the letter may not stand together; each pair is named once."""
        for one in sorted(self.used):
            for other in sorted(self.used):
                if other in self.used[one].not_with and not (
                    one > other and one in self.used[other].not_with
                ):
                    self.refuse(one, msg("This clause may not stand in one letter with “%(id)s”.", id=other))

    # --- the parts of the letter --------------------------------------------------------------------

    def subject(self) -> Mapping[str, str]:
        found = self.found("subject", Purpose.subject)
        return self.words(found[0], marks=False) if found else {}

    def found(self, section: str, purpose: Purpose, jurisdiction: str = "") -> tuple[Clause, ...]:
        """The fitting clauses, of which there has to be one."""
        under = jurisdiction or self.brief.jurisdiction
        found = self.fitting(purpose, (under,))
        if not found:
            self.refuse(
                section,
                msg(
                    "The library has nothing for “%(purpose)s” under “%(jurisdiction)s” in this tone.",
                    purpose=purpose.value,
                    jurisdiction=under,
                ),
            )
        return found

    def passages(self, section: str, purpose: Purpose) -> list[Passage]:
        return self.paragraphs(section, self.found(section, purpose))

    def paragraphs(self, section: str, clauses: Iterable[Clause], after: int = 0) -> list[Passage]:
        return [
            self.paragraph(section, n, self.words(clause), clause.id)
            for n, clause in enumerate(clauses, after + 1)
        ]

    def paragraph(self, section: str, n: int, text: Mapping[str, str], clause: str) -> Passage:
        self.origins[f"{section}/p{n}"] = clause
        return Block(f"p{n}", BlockKind.paragraph, ""), text

    def laws(self) -> list[tuple[str, str, list[Passage]]]:
        """A section for each law that is pleaded; the one that governs comes first and has the plain id."""
        first, *others = self.brief.jurisdictions
        if not others:
            return [("law", "law", self.passages("law", Purpose.law))]
        result = [("law", f"law-{first}", self.passages("law", Purpose.law))]
        for one in others:
            section = f"law-{one}"
            clauses = [
                clause for clause in self.found(section, Purpose.law, one) if clause.id not in self.used
            ]
            result.append((section, section, self.paragraphs(section, clauses)))
        return result

    def facts(self) -> list[Passage]:
        result = self.passages("facts", Purpose.trigger)
        for fact in self.brief.facts:
            result.append(self.paragraph("facts", len(result) + 1, self.fact(fact), ""))
        if self.brief.exhibits:
            result += self.paragraphs("facts", self.fitting(Purpose.capture), len(result))
        return result

    def fact(self, fact: Fact) -> dict[str, str]:
        """The fact's own words, and behind them its exhibits or that it is believed."""
        ending: Mapping[str, str] = {}
        if fact.basis is Basis.belief:
            ending = self.words(self.found("facts", Purpose.belief)[0])
        result = {}
        for language in self.brief.languages:
            text = escaped(fact.text[language])
            if fact.exhibits:
                text = _with_reference(text, exhibits_in_words(fact.exhibits, language), language)
            extra = ending.get(language, "")
            result[language] = text + (("" if language == "ja" else " ") + extra if extra else "")
        return result

    def frames(self) -> list[Passage]:
        """The answers to the other side's arguments: what holds everywhere and what each law adds."""
        result: list[Passage] = []
        for n, frame in enumerate(self.brief.frames, 1):
            found = sorted(
                (
                    one
                    for one in self.fitting(Purpose.frame, self.brief.jurisdictions)
                    if argument_of(one) == frame
                ),
                key=lambda one: (
                    one.order,
                    ("any", *self.brief.jurisdictions).index(one.jurisdiction),
                    one.id,
                ),
            )
            if not found:
                self.refuse(
                    f"frames[{n}]",
                    msg(
                        "The library has no answer to “%(argument)s” under the laws that the letter pleads.",
                        argument=ARGUMENTS.get(frame, frame),
                    ),
                )
            result += self.paragraphs("frame", found, len(result))
        return result

    def demands(self) -> list[Passage]:
        result = self.passages("demands", Purpose.demands)
        for number, demand in enumerate(self.brief.demands, 1):
            self.origins[f"demands/d{number}"] = demand.clause or ""
            block = Block(f"d{number}", BlockKind.demand, "", number, demand.deadline)
            result.append((block, self.demand(demand, number)))
        return result

    def demand(self, demand: Demand, number: int) -> Mapping[str, str]:
        if demand.text is not None:
            return {language: escaped(text) for language, text in demand.text.items()}
        known = self.fitting(Purpose.demand, self.brief.jurisdictions)
        for clause in known:
            if clause.id == demand.clause:
                return self.words(clause)
        self.refuse(
            f"demands[{number}].clause",
            msg(
                "There is no demand “%(id)s” in the library; there are: %(known)s.",
                id=demand.clause,
                known=", ".join(clause.id for clause in known),
            ),
        )
        return {}


def argument_of(clause: Clause) -> str:
    """The other side's argument that *clause* answers: ``opt-out`` for ``any-frame-opt-out-2``."""
    found = re.fullmatch(r"[a-z]+-frame-(.+?)(-\d+)?", clause.id)
    return found[1] if found else clause.id


def _section(id_: str, head: str, blocks: Sequence[Passage], language: str) -> Section:
    return Section(
        id_,
        heading(head, language),
        tuple(Block(one.id, one.kind, text[language], one.number, one.deadline) for one, text in blocks),
    )


def _filled(text: str, slots: Mapping[str, str]) -> str:
    """*text* with its places filled, in one pass: what is filled in is not looked at again."""
    return SLOT.sub(lambda found: slots[found.group(1)], text)


def day_in_words(day: date, language: str) -> str:
    """30 September 2026, or 2026年9月30日."""
    if language == "ja":
        return f"{day.year}年{day.month}月{day.day}日"
    return f"{day.day} {MONTHS[day.month - 1]} {day.year}"


def due_in_words(day: date | str, language: str) -> str:
    """By 18 December 2026., or 期限：2026年12月18日, as printed; *day* may be ISO 8601, as in a record."""
    words = day_in_words(date.fromisoformat(day) if isinstance(day, str) else day, language)
    return f"期限：{words}" if language == "ja" else f"By {words}."


def release_in_words(name: str, version: str | None, language: str) -> str:
    """Version 3 of Playsmith, or 「Playsmith」バージョン3; without a version the name alone."""
    if language == "ja":
        return f"「{name}」バージョン{version}" if version else f"「{name}」"
    return f"version {version} of {name}" if version else name


def exhibits_in_words(numbers: Sequence[int], language: str) -> str:
    """Exhibit 1; Exhibits 1, 2 and 3; 証拠1・2・3."""
    if not numbers:
        return ""
    if language == "ja":
        return "証拠" + "・".join(str(number) for number in numbers)
    if len(numbers) == 1:
        return f"Exhibit {numbers[0]}"
    return f"Exhibits {', '.join(str(number) for number in numbers[:-1])} and {numbers[-1]}"


def _with_reference(text: str, reference: str, language: str) -> str:
    """The reference in brackets before the full stop."""
    if language == "ja":
        return f"{text.removesuffix('。')}（{reference}）。"
    return f"{text.removesuffix('.')} ({reference})."


def addressed(address: Mapping[str, Sequence[str]], agent: Mapping[str, Any] | None) -> dict[str, list[str]]:
    """The addressee's address lines by language, followed by its agent for service, if there is one."""
    if not agent:
        return {language: list(lines) for language, lines in address.items()}
    words = {"ja": "送達代理人："}
    return {
        language: [
            *lines,
            words.get(language, "Agent for service: ") + str(text_in(agent["names"], language)),
            *text_in(agent["address"], language),
        ]
        for language, lines in address.items()
    }
