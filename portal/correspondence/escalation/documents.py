"""Texts that are prepared from a letter's record: for the press, and for the steps after it. Pure.

Count and names are computed, never typed (DESIGN §3.7). Each function says the same in every language.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, in_languages, msg, msg_plural
from portal.correspondence.demand_status import Assessment, Standing
from portal.drafting.text.document import Block, BlockKind, Document, Section, from_json
from portal.drafting.text.markup import escaped, plain
from portal.letters.pdf.labels import western
from portal.letters.register.addenda import Sequel

LANGUAGES: Final = ("en", "ja")
"""In which a text for others than the addressee is written, whatever the letter's languages are."""

Text = Mapping[str, str]
Part = tuple[LazyMessage, Sequence[LazyMessage]]
"""A heading and its paragraphs."""


def _day(day: date) -> LazyMessage:
    return in_languages({language: western(day, language) for language in LANGUAGES})


@dataclass(frozen=True)
class Case:
    """What a text is made from: the public edition's projection, what came after it, the demands."""

    letter: Mapping[str, Any]
    sequel: Sequel
    demands: Sequence[Standing]

    @property
    def who(self) -> dict[str, object]:
        """What most sentences name."""
        return {
            "association": in_languages(self.letter["association"]["names"]),
            "addressee": in_languages(self.letter["addressee"]["names"]),
            "subject": in_languages(self.letter["subject"]),
            "reference": self.letter["reference"],
            "day": _day(date.fromisoformat(self.letter["date"])),
        }

    @property
    def lead(self) -> LazyMessage:
        """The letter in one sentence."""
        return msg_plural(
            "%(association)s issued the letter %(reference)s to %(addressee)s on %(day)s, on behalf of "
            "%(n)s member.",
            "%(association)s issued the letter %(reference)s to %(addressee)s on %(day)s, on behalf of "
            "%(n)s members.",
            self.letter["signatories"]["total"],
            **self.who,
        )


def press_statement(case: Case) -> Document:
    """What the press is told; nothing of the addressee's answers, which are not public."""
    demands = [_demand(one) for one in case.demands]
    title = msg("%(association)s writes to %(addressee)s: “%(subject)s”", **case.who)
    return _document(
        case, title, [_about(case), (msg("What is asked"), demands), _backers(case), _check(case)]
    )


def public_statement(case: Case) -> Document:
    """How the addressee has answered, for the association to make public if it decides so."""
    position = msg(
        "We welcome technology that respects the rights of those who create. We expect each of our demands "
        "to be met, and remain ready to talk."
    )
    parts = [_about(case), _outcome(case), (msg("Our position"), [position]), _backers(case), _check(case)]
    return _document(case, msg("Statement on our letter to %(addressee)s", **case.who), parts)


def to_regulator(case: Case) -> Document:
    """The association's own letter to a ministry or regulator; members are named as they are in public."""
    asked = [
        msg(
            "We ask you to examine the conduct that the enclosed letter describes, to ask %(addressee)s for "
            "an account of it, and to take the measures within your powers.",
            **case.who,
        ),
        msg("The association makes this request in its own name. It is ready to present the exhibits."),
    ]
    to = (msg("Addressee"), [msg("(Fill in: the ministry or authority, and its office.)")])
    parts = [to, _about(case), _outcome(case), (msg("Our request"), asked), _backers(case), _check(case)]
    return _document(case, msg("Request to examine the conduct of %(addressee)s", **case.who), parts)


_TERMS: Final[Sequence[Part]] = (
    (msg("Works and uses"), [msg("(Fill in: which works; training, output or both; where; how long.)")]),
    (msg("Safeguards"), [msg("(Fill in: filters, credit, reports, audit, and how a work is taken out.)")]),
    (msg("Past use"), [msg("(Fill in: what is disclosed and what is deleted.) No claim is waived here.")]),
    (msg("Remuneration"), [msg("Each member agrees on it by itself, and tells no other member.")]),
    (msg("Law and disputes"), [msg("(Fill in: the governing law, and the court or arbitration.)")]),
    (msg("No commitment"), [msg("This sheet binds nobody. Each member is free to license, or not to.")]),
)


def term_sheet(case: Case, mandators: Sequence[Text]) -> Document:
    """The skeleton of a licence for those who gave the mandate. It has no place for a common price."""
    parties = msg("%(association)s negotiates with %(addressee)s for these members only:", **case.who)
    parts = [(msg("Parties"), [parties, *map(in_languages, mandators)]), *_TERMS]
    return _document(case, msg("Term sheet for a licence to %(addressee)s", **case.who), parts)


def to_addressee(case: Case, gone: Sequence[Text]) -> Document:
    """What the register has gained since the letter; *gone* are those who withdrew and may be named to it."""
    parts = [_about(case), (msg("Companies that withdrew"), [*map(in_languages, gone)]), _check(case)]
    return _document(case, msg("Supplement to %(reference)s", **case.who), parts)


def follow_up(case: Case, deadline: date) -> Document:
    """A letter that opens and closes as the first did, and asks again by *deadline* what is not met."""
    first = from_json(case.letter)
    unmet = [one for one in case.demands if one.assessment is not Assessment.met]
    recalled = (msg("Our earlier letter"), [case.lead, *(_stands(one) for one in case.demands)])

    def sections(language: str) -> Iterator[Section]:
        words = {one.number: one.text for one in first.demands(language)}
        again = tuple(
            Block(f"d{number}", BlockKind.demand, words[one.demand.number], number, deadline)
            for number, one in enumerate(unmet, start=1)
        )
        yield from (one for one in first.sections[language] if one.id == "standing")
        yield _section("earlier", recalled, language)
        yield Section("demands", msg("What we ask again").render(language), again)
        yield from (one for one in first.sections[language] if one.id in {"talks", "rights"})

    title = msg("Follow-up to our letter %(reference)s", **case.who)
    return replace(
        first,
        subject={language: title.render(language) for language in first.languages},
        sections={language: tuple(sections(language)) for language in first.languages},
    )


def as_text(document: Document, language: str) -> str:
    """One language of a document as plain text, a paragraph a line."""
    parts = (
        "\n".join([section.heading, *(plain(block.text) for block in section.blocks)])
        for section in document.sections[language]
    )
    return "\n\n".join([document.subject[language], *parts]) + "\n"


# --- parts ----------------------------------------------------------------------------------------


def _about(case: Case) -> Part:
    return msg("The letter"), [case.lead, *case.sequel.sentences(withdrawals=True)]


def _backers(case: Case) -> Part:
    names = case.sequel.backers
    said = [*map(in_languages, names)]
    if unnamed := case.sequel.total - len(names):
        said.append(
            msg_plural(
                "%(n)s member is counted and not named.", "%(n)s members are counted and not named.", unnamed
            )
        )
    return msg("Who stands behind it"), said


def _check(case: Case) -> Part:
    said = [msg("Anyone can check the letter, and how it stands, at %(url)s", url=case.letter["verify_url"])]
    if contact := case.letter["association"].get("contact"):
        said.append(msg("The association answers questions at %(email)s.", email=contact))
    return msg("How to check it"), said


def _outcome(case: Case) -> Part:
    return msg("What was asked, and what came of it"), [
        said for one in case.demands for said in (_demand(one), _stands(one))
    ]


def _demand(one: Standing) -> LazyMessage:
    return msg("Demand %(n)s: %(text)s", n=one.demand.number, text=in_languages(one.demand.text))


def _stands(one: Standing) -> LazyMessage:
    n = one.demand.number
    return {
        Assessment.met: msg("Demand %(n)s has been met.", n=n),
        Assessment.partly: msg("Demand %(n)s has been met only in part.", n=n),
        Assessment.refused: msg("Demand %(n)s has been refused.", n=n),
        Assessment.unanswered: msg("Demand %(n)s has not been answered.", n=n),
    }[one.assessment]


def _section(section_id: str, part: Part, language: str) -> Section:
    heading, said = part
    blocks = (
        Block(f"p{number}", BlockKind.paragraph, escaped(one.render(language)))
        for number, one in enumerate(said, start=1)
    )
    return Section(section_id, heading.render(language), tuple(blocks))


def _document(case: Case, title: LazyMessage, parts: Sequence[Part]) -> Document:
    """A part without paragraphs is left out."""
    stamp = "予行 / REHEARSAL " if case.letter["rehearsal"] else ""
    filled = [part for part in parts if part[1]]
    sections = {
        language: tuple(_section(f"s{n}", part, language) for n, part in enumerate(filled, start=1))
        for language in LANGUAGES
    }
    return Document(LANGUAGES, LANGUAGES[0], {one: stamp + title.render(one) for one in LANGUAGES}, sections)
