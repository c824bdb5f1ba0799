"""Generate press statements and escalation documents from a letter's record.

Counts and names are computed, never typed (invariant 7). Each document has the same content in every
language.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg, msg_plural, multilingual_message
from portal.core.i18n.stamps import localize_stamp
from portal.core.statements import is_statement
from portal.correspondence.demand_status import Assessment, DemandStatus
from portal.drafting.text.blocks import OPENING_ID
from portal.drafting.text.document import Block, BlockKind, Document, Section, document_from_json
from portal.drafting.text.inline import escape_inline, to_plain_text
from portal.letters.pdf.labels import format_western_date
from portal.letters.record.supporters import count_supporters
from portal.letters.register.addenda import LetterAddenda, SignatoryStatus

LANGUAGES: Final = ("en", "ja")
"""The languages of generated documents, regardless of the letter's. A follow-up uses the letter's."""

Text = Mapping[str, str]
DocumentPart = tuple[LazyMessage, Sequence[LazyMessage]]
"""A heading and its paragraphs."""


def _format_date(day: date) -> LazyMessage:
    return multilingual_message({language: format_western_date(day, language) for language in LANGUAGES})


@dataclass(frozen=True)
class EscalationCase:
    """The input for a document: the public edition's projection, its addenda and its demand statuses."""

    letter: Mapping[str, Any]
    sequel: LetterAddenda
    demands: Sequence[DemandStatus]

    @property
    def from_template(self) -> bool:
        """Whether the letter comes from the AI and copyright template. No other has a delivery line."""
        return bool(self.letter["delivery"])

    @property
    def placeholders(self) -> dict[str, object]:
        """The placeholder values that most messages use."""
        return {
            "association": multilingual_message(self.letter["association"]["names"]),
            "addressee": multilingual_message(self.letter["addressee"]["names"]),
            "subject": multilingual_message(self.letter["subject"]),
            "reference": self.letter["reference"],
            "day": _format_date(date.fromisoformat(self.letter["date"])),
        }

    @property
    def summary(self) -> LazyMessage:
        """A one-sentence summary of the letter."""
        if not self.letter["signatories"]["total"]:
            return msg_plural(
                "%(association)s issued %(reference)s on %(day)s, with %(n)s supporter.",
                "%(association)s issued %(reference)s on %(day)s, with %(n)s supporters.",
                count_supporters(self.letter),
                **self.placeholders,
            )
        if is_statement(self.letter["addressee"]):
            return msg_plural(
                "%(association)s issued the statement %(reference)s on %(day)s, on behalf of %(n)s member.",
                "%(association)s issued the statement %(reference)s on %(day)s, on behalf of %(n)s members.",
                self.letter["signatories"]["total"],
                **self.placeholders,
            )
        return msg_plural(
            "%(association)s issued the letter %(reference)s to %(addressee)s on %(day)s, on behalf of "
            "%(n)s member.",
            "%(association)s issued the letter %(reference)s to %(addressee)s on %(day)s, on behalf of "
            "%(n)s members.",
            self.letter["signatories"]["total"],
            **self.placeholders,
        )


def build_press_statement(case: EscalationCase) -> Document:
    """Build the press statement. It omits the addressee's responses, which are not public."""
    demands = [_describe_demand(status) for status in case.demands]
    title = msg("%(association)s writes to %(addressee)s: “%(subject)s”", **case.placeholders)
    if is_statement(case.letter["addressee"]):
        title = msg("%(association)s issues a statement: “%(subject)s”", **case.placeholders)
    return _build_document(
        case,
        title,
        [
            _build_summary_part(case),
            (msg("Our demands"), demands),
            _build_supporters_part(case),
            _build_verification_part(case),
        ],
        LANGUAGES,
    )


def build_public_statement(case: EscalationCase) -> Document:
    """Build a statement on how the addressee responded, which the association may choose to publish."""
    position = msg(
        "We welcome technology that respects creators’ rights. We expect each of our demands to be met "
        "and remain open to dialogue."
    )
    if not case.from_template:
        position = msg("We stand by our letter and remain open to dialogue.")
    parts = [
        _build_summary_part(case),
        _build_outcome_part(case),
        (msg("Our position"), [position]),
        _build_supporters_part(case),
        _build_verification_part(case),
    ]
    return _build_document(case, msg("Statement on our letter to %(addressee)s", **case.placeholders), parts)


def build_regulator_letter(case: EscalationCase) -> Document:
    """Build the association's own letter to a ministry or regulator, naming only public signatories."""
    request = [
        msg(
            "We ask you to investigate the conduct described in the enclosed letter, seek an "
            "explanation from %(addressee)s and take such measures as are within your powers.",
            **case.placeholders,
        ),
        msg(
            "The association makes this request in its own name and can provide the supporting exhibits "
            "if required."
        ),
    ]
    recipient = (msg("Recipient"), [msg("(Insert the ministry or authority and the department.)")])
    parts = [
        recipient,
        _build_summary_part(case),
        _build_outcome_part(case),
        (msg("Our request"), request),
        _build_supporters_part(case),
        _build_verification_part(case),
    ]
    return _build_document(
        case, msg("Request to investigate the conduct of %(addressee)s", **case.placeholders), parts
    )


_TERMS: Final[Sequence[DocumentPart]] = (
    (
        msg("Works and uses"),
        [msg("(Insert the works, territory and term, and whether the use is for training, output or both.)")],
    ),
    (
        msg("Safeguards"),
        [msg("(Insert terms covering filters, attribution, reporting, audits and the removal of works.)")],
    ),
    (
        msg("Past use"),
        [msg("(Specify what must be disclosed and deleted.) This term sheet does not waive any claim.")],
    ),
    (
        msg("Remuneration"),
        [
            msg(
                "Each member agrees its remuneration individually and does not disclose the amount to other "
                "members."
            )
        ],
    ),
    (
        msg("Governing law and disputes"),
        [msg("(Insert the governing law and the court or arbitration forum.)")],
    ),
    (
        msg("Non-binding nature"),
        [msg("This term sheet is not binding. Each member is free to decide whether to grant a licence.")],
    ),
)
_GENERAL_SCOPE: Final[DocumentPart] = (
    msg("Works and uses"),
    [msg("(Insert the works, permitted uses, territory and licence period.)")],
)
"""Replaces the first three terms, which are about AI, for a letter on another subject."""


def build_term_sheet(case: EscalationCase, mandators: Sequence[Text]) -> Document:
    """Build a licence term sheet for the members that gave the mandate. It has no common price."""
    parties = msg(
        "%(association)s is negotiating with %(addressee)s on behalf of the following members only:",
        **case.placeholders,
    )
    terms = _TERMS if case.from_template else (_GENERAL_SCOPE, *_TERMS[3:])
    parts = [(msg("Parties"), [parties, *map(multilingual_message, mandators)]), *terms]
    return _build_document(case, msg("Term sheet for a licence to %(addressee)s", **case.placeholders), parts)


def build_addressee_notice(case: EscalationCase, gone: Sequence[Text]) -> Document:
    """Build the notice of addenda for the addressee. *gone* lists the withdrawn members it may name."""
    parts = [
        _build_summary_part(case),
        (msg("Members that withdrew"), [*map(multilingual_message, gone)]),
        _build_verification_part(case),
    ]
    return _build_document(case, msg("Supplement to %(reference)s", **case.placeholders), parts)


def build_follow_up_letter(case: EscalationCase, deadline: date) -> Document:
    """Build a follow-up that reuses the opening and closing, and repeats unmet demands with *deadline*."""
    original = document_from_json(case.letter)
    unmet = [status for status in case.demands if status.assessment is not Assessment.met]
    recap = (
        msg("Our previous letter"),
        [case.summary, *(_describe_demand_status(status) for status in case.demands)],
    )

    # Only a template letter's untitled opening is a summary; in any other letter it may be the whole text.
    opening_ids = {OPENING_ID, "standing"} if case.from_template else {"standing"}
    closing_ids = {"talks", "rights", "about"}

    def sections(language: str) -> Iterator[Section]:
        texts = {demand.number: demand.text for demand in original.demands(language)}
        repeated = tuple(
            Block(f"d{number}", BlockKind.demand, texts[status.demand.number], number, deadline)
            for number, status in enumerate(unmet, start=1)
        )
        yield from (section for section in original.sections[language] if section.id in opening_ids)
        yield _build_section("earlier", recap, language)
        yield Section("demands", msg("Outstanding demands").render(language), repeated)
        yield from (section for section in original.sections[language] if section.id in closing_ids)

    title = msg("Follow-up to our letter %(reference)s", **case.placeholders)
    return replace(
        original,
        subject={language: title.render(language) for language in original.languages},
        sections={language: tuple(sections(language)) for language in original.languages},
    )


def render_document_text(document: Document, language: str) -> str:
    """Render one language of a document as plain text, with one paragraph per line."""
    parts = (
        "\n".join([section.heading, *(to_plain_text(block.text) for block in section.blocks)])
        for section in document.sections[language]
    )
    return "\n\n".join([document.subject[language], *parts]) + "\n"


# --- Sections ---


def _build_summary_part(case: EscalationCase) -> DocumentPart:
    heading = msg("Statement") if is_statement(case.letter["addressee"]) else msg("Letter")
    opening = [case.summary]
    if case.letter["signatories"]["total"] and (count := count_supporters(case.letter)):
        opening.append(
            msg_plural(
                "%(n)s supporter from outside the association also signed.",
                "%(n)s supporters from outside the association also signed.",
                count,
            )
        )
    return heading, [*opening, *case.sequel.list_messages(withdrawals=True)]


def _list_current_names(entries: Sequence[SignatoryStatus]) -> list[LazyMessage]:
    return [multilingual_message(entry.names) for entry in entries if entry.names and not entry.withdrew_at]


def _build_supporters_part(case: EscalationCase) -> DocumentPart:
    letters = (case.sequel, *case.sequel.active_supplements.values())
    paragraphs = [name for letter in letters for name in _list_current_names(letter.names)]
    paragraphs += [
        msg("%(name)s (supporter)", name=name)
        for letter in letters
        for name in _list_current_names(letter.supporters.names)
    ]
    if unnamed := case.sequel.total + case.sequel.duplicates + case.sequel.supporter_total - len(paragraphs):
        paragraphs.append(
            msg_plural("%(n)s signatory is not named.", "%(n)s signatories are not named.", unnamed)
            if case.sequel.supporter_total
            else msg_plural(
                "%(n)s member is included in the total but not named.",
                "%(n)s members are included in the total but not named.",
                unnamed,
            )
        )
    return msg("Signatories") if case.sequel.supporter_total else msg("Supporting members"), paragraphs


def _build_verification_part(case: EscalationCase) -> DocumentPart:
    paragraphs = [
        msg("Verify the letter and check its current status at %(url)s", url=case.letter["verify_url"])
    ]
    if contact := case.letter["association"].get("contact"):
        paragraphs.append(msg("If you have questions, contact the association at %(email)s.", email=contact))
    return msg("How to verify"), paragraphs


def _build_outcome_part(case: EscalationCase) -> DocumentPart:
    return msg("Demands and outcomes"), [
        message
        for status in case.demands
        for message in (_describe_demand(status), _describe_demand_status(status))
    ]


def _describe_demand(status: DemandStatus) -> LazyMessage:
    return msg(
        "Demand %(n)s: %(text)s", n=status.demand.number, text=multilingual_message(status.demand.text)
    )


def _describe_demand_status(status: DemandStatus) -> LazyMessage:
    number = status.demand.number
    return {
        Assessment.met: msg("Demand %(n)s has been met.", n=number),
        Assessment.partly: msg("Demand %(n)s has been only partly met.", n=number),
        Assessment.refused: msg("Demand %(n)s has been rejected.", n=number),
        Assessment.unanswered: msg("Demand %(n)s has not been answered.", n=number),
    }[status.assessment]


def _build_section(section_id: str, part: DocumentPart, language: str) -> Section:
    heading, paragraphs = part
    blocks = (
        Block(f"p{number}", BlockKind.paragraph, escape_inline(paragraph.render(language)))
        for number, paragraph in enumerate(paragraphs, start=1)
    )
    return Section(section_id, heading.render(language), tuple(blocks))


def _build_document(
    case: EscalationCase, title: LazyMessage, parts: Sequence[DocumentPart], languages: tuple[str, ...] = ()
) -> Document:
    """Assemble a document, omitting sections that have no paragraphs.

    By default it has a Japanese text only if the letter or the association's name does.
    """
    has_japanese = "ja" in (*case.letter["languages"], *case.letter["association"]["names"])
    languages = languages or (LANGUAGES if has_japanese else ("en",))
    stamp = localize_stamp("予行 / REHEARSAL ", languages) if case.letter["rehearsal"] else ""
    filled = [part for part in parts if part[1]]
    sections = {
        language: tuple(_build_section(f"s{n}", part, language) for n, part in enumerate(filled, start=1))
        for language in languages
    }
    return Document(languages, languages[0], {tag: stamp + title.render(tag) for tag in languages}, sections)
