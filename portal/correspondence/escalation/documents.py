"""Generate press statements and escalation documents from a letter's record.

Counts and names are computed, never typed (invariant 7). Each document has the same content in every
language.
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
"""The languages of generated documents, regardless of the letter's. A follow-up uses the letter's."""

Text = Mapping[str, str]
Part = tuple[LazyMessage, Sequence[LazyMessage]]
"""A heading and its paragraphs."""


def _day(day: date) -> LazyMessage:
    return in_languages({language: western(day, language) for language in LANGUAGES})


@dataclass(frozen=True)
class Case:
    """The input for a document: the public edition's projection, its addenda and its demand statuses."""

    letter: Mapping[str, Any]
    sequel: Sequel
    demands: Sequence[Standing]

    @property
    def who(self) -> dict[str, object]:
        """The placeholder values that most messages use."""
        return {
            "association": in_languages(self.letter["association"]["names"]),
            "addressee": in_languages(self.letter["addressee"]["names"]),
            "subject": in_languages(self.letter["subject"]),
            "reference": self.letter["reference"],
            "day": _day(date.fromisoformat(self.letter["date"])),
        }

    @property
    def lead(self) -> LazyMessage:
        """A one-sentence summary of the letter."""
        return msg_plural(
            "%(association)s issued the letter %(reference)s to %(addressee)s on %(day)s, on behalf of "
            "%(n)s member.",
            "%(association)s issued the letter %(reference)s to %(addressee)s on %(day)s, on behalf of "
            "%(n)s members.",
            self.letter["signatories"]["total"],
            **self.who,
        )


def press_statement(case: Case) -> Document:
    """Build the press statement. It omits the addressee's responses, which are not public."""
    demands = [_demand(status) for status in case.demands]
    title = msg("%(association)s writes to %(addressee)s: “%(subject)s”", **case.who)
    return _document(
        case, title, [_about(case), (msg("What is asked"), demands), _backers(case), _check(case)]
    )


def public_statement(case: Case) -> Document:
    """Build a statement on how the addressee responded, which the association may choose to publish."""
    position = msg(
        "We welcome technology that respects the rights of those who create. We expect each of our demands "
        "to be met, and remain ready to talk."
    )
    parts = [_about(case), _outcome(case), (msg("Our position"), [position]), _backers(case), _check(case)]
    return _document(case, msg("Statement on our letter to %(addressee)s", **case.who), parts)


def to_regulator(case: Case) -> Document:
    """Build the association's own letter to a ministry or regulator, naming only public signatories."""
    request = [
        msg(
            "We ask you to examine the conduct that the enclosed letter describes, to ask %(addressee)s for "
            "an account of it, and to take the measures within your powers.",
            **case.who,
        ),
        msg("The association makes this request in its own name. It is ready to present the exhibits."),
    ]
    to = (msg("Addressee"), [msg("(Fill in: the ministry or authority, and its office.)")])
    parts = [to, _about(case), _outcome(case), (msg("Our request"), request), _backers(case), _check(case)]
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
    """Build a licence term sheet for the members that gave the mandate. It has no common price."""
    parties = msg("%(association)s negotiates with %(addressee)s for these members only:", **case.who)
    parts = [(msg("Parties"), [parties, *map(in_languages, mandators)]), *_TERMS]
    return _document(case, msg("Term sheet for a licence to %(addressee)s", **case.who), parts)


def to_addressee(case: Case, gone: Sequence[Text]) -> Document:
    """Build the notice of addenda for the addressee. *gone* lists the withdrawn members it may name."""
    parts = [_about(case), (msg("Companies that withdrew"), [*map(in_languages, gone)]), _check(case)]
    return _document(case, msg("Supplement to %(reference)s", **case.who), parts)


def follow_up(case: Case, deadline: date) -> Document:
    """Build a follow-up that reuses the opening and closing, and repeats unmet demands with *deadline*."""
    first = from_json(case.letter)
    unmet = [status for status in case.demands if status.assessment is not Assessment.met]
    recalled = (msg("Our earlier letter"), [case.lead, *(_stands(status) for status in case.demands)])

    def sections(language: str) -> Iterator[Section]:
        texts = {demand.number: demand.text for demand in first.demands(language)}
        again = tuple(
            Block(f"d{number}", BlockKind.demand, texts[status.demand.number], number, deadline)
            for number, status in enumerate(unmet, start=1)
        )
        yield from (section for section in first.sections[language] if section.id == "standing")
        yield _section("earlier", recalled, language)
        yield Section("demands", msg("What we ask again").render(language), again)
        yield from (section for section in first.sections[language] if section.id in {"talks", "rights"})

    title = msg("Follow-up to our letter %(reference)s", **case.who)
    return replace(
        first,
        subject={language: title.render(language) for language in first.languages},
        sections={language: tuple(sections(language)) for language in first.languages},
    )


def as_text(document: Document, language: str) -> str:
    """Render one language of a document as plain text, with one paragraph per line."""
    parts = (
        "\n".join([section.heading, *(plain(block.text) for block in section.blocks)])
        for section in document.sections[language]
    )
    return "\n\n".join([document.subject[language], *parts]) + "\n"


# --- Sections ---


def _about(case: Case) -> Part:
    return msg("The letter"), [case.lead, *case.sequel.sentences(withdrawals=True)]


def _backers(case: Case) -> Part:
    names = case.sequel.backers
    paragraphs = [*map(in_languages, names)]
    if unnamed := case.sequel.total - len(names):
        paragraphs.append(
            msg_plural(
                "%(n)s member is counted and not named.", "%(n)s members are counted and not named.", unnamed
            )
        )
    return msg("Who stands behind it"), paragraphs


def _check(case: Case) -> Part:
    paragraphs = [
        msg("Anyone can check the letter, and how it stands, at %(url)s", url=case.letter["verify_url"])
    ]
    if contact := case.letter["association"].get("contact"):
        paragraphs.append(msg("The association answers questions at %(email)s.", email=contact))
    return msg("How to check it"), paragraphs


def _outcome(case: Case) -> Part:
    return msg("What was asked, and what came of it"), [
        message for status in case.demands for message in (_demand(status), _stands(status))
    ]


def _demand(status: Standing) -> LazyMessage:
    return msg("Demand %(n)s: %(text)s", n=status.demand.number, text=in_languages(status.demand.text))


def _stands(status: Standing) -> LazyMessage:
    n = status.demand.number
    return {
        Assessment.met: msg("Demand %(n)s has been met.", n=n),
        Assessment.partly: msg("Demand %(n)s has been met only in part.", n=n),
        Assessment.refused: msg("Demand %(n)s has been refused.", n=n),
        Assessment.unanswered: msg("Demand %(n)s has not been answered.", n=n),
    }[status.assessment]


def _section(section_id: str, part: Part, language: str) -> Section:
    heading, paragraphs = part
    blocks = (
        Block(f"p{number}", BlockKind.paragraph, escaped(paragraph.render(language)))
        for number, paragraph in enumerate(paragraphs, start=1)
    )
    return Section(section_id, heading.render(language), tuple(blocks))


def _document(case: Case, title: LazyMessage, parts: Sequence[Part]) -> Document:
    """Assemble a document, omitting sections that have no paragraphs."""
    stamp = "予行 / REHEARSAL " if case.letter["rehearsal"] else ""
    filled = [part for part in parts if part[1]]
    sections = {
        language: tuple(_section(f"s{n}", part, language) for n, part in enumerate(filled, start=1))
        for language in LANGUAGES
    }
    return Document(LANGUAGES, LANGUAGES[0], {tag: stamp + title.render(tag) for tag in LANGUAGES}, sections)
