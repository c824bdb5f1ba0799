"""Generate escalation documents from a case's letters and chronology.

Counts and names are computed, never typed (invariant 7). Each document has the same content in every
language.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from typing import Final

from portal.core.i18n.messages import LazyMessage, get_localized_text, msg, msg_plural, multilingual_message
from portal.core.i18n.stamps import localize_stamp
from portal.core.letter.address_blocks import list_all_further_recipients
from portal.core.letter.addressee import ShortNames
from portal.core.letter.later_date import get_printed_date
from portal.core.letter.record import Projection
from portal.core.letter.statements import is_statement
from portal.correspondence.chronology import Chronology
from portal.correspondence.citations import cite_reference
from portal.correspondence.demand_status import Assessment, DemandStatus
from portal.correspondence.escalation.complaint import quote_complaint
from portal.correspondence.escalation.narrative import format_day, iter_demand_history, iter_history
from portal.document.blocks import Heading, build_sections
from portal.document.document import Block, BlockKind, Document, Section
from portal.document.inline import escape_inline, to_plain_text
from portal.drafting.composition.brief import Brief
from portal.drafting.recipient_names import name_recipients
from portal.letters.record.supporters import count_supporters
from portal.letters.register.addenda import LetterAddenda, SignatoryStatus

LANGUAGES: Final = ("en", "ja")
"""The languages that generated documents can have. A follow-up uses the letter's."""

Text = Mapping[str, str]
DocumentPart = tuple[LazyMessage, Sequence[LazyMessage]]
"""A heading and its paragraphs."""


@dataclass(frozen=True, kw_only=True)
class EscalationCase:
    """The input for a document: the public edition's projection, its addenda and the case's demands.

    ``letters`` are all those in force, oldest first, without supplements. Only a letter from the
    questionnaire has a ``brief``. A document says nothing about what is missing here. ``removed_names`` were
    taken off the public page of any of the case's letters.
    """

    letter: Projection
    addenda: LetterAddenda
    demands: Sequence[DemandStatus]
    chronology: Chronology | None = None
    today: date | None = None
    brief: Brief | None = None
    letters: Sequence[EscalationCase] = ()
    removed_names: frozenset[str] = frozenset()
    short_names: ShortNames = field(default_factory=dict)

    @property
    def from_template(self) -> bool:
        """Whether the letter comes from the AI and copyright template. No other has a delivery line."""
        return bool(self.letter["delivery"])

    @property
    def has_several_recipients(self) -> bool:
        """Whether a letter went to several readers, so that a response may speak for only one of them."""
        return any(list_all_further_recipients(one.letter["addressee"]) for one in (self, *self.letters))

    @property
    def placeholders(self) -> dict[str, object]:
        """The placeholder values that most messages use."""
        recipients = name_recipients(self.letter["addressee"], self.short_names, has_honorifics=False)
        return {
            "association": multilingual_message(self.letter["association"]["names"]),
            "addressee": multilingual_message(recipients),
            "subject": multilingual_message(self.letter["subject"]),
            "reference": cite_reference(self.letter),
            "day": format_day(get_printed_date(self.letter), self.letter),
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

    def list_term_notes(self) -> list[LazyMessage]:
        """Explain the template's defined terms, because the definitions are not quoted."""
        note = msg(
            "In the quotations, “you” means %(addressee)s and “the Service” its product. “Members” are the "
            "members that approved the letter, and “Works” are their works as defined in it.",
            **self.placeholders,
        )
        return [note] if self.from_template else []


def omit_unusable_answers(case: EscalationCase) -> EscalationCase:
    """Return the case without any response or outcome, if one is unshared or may not be every recipient's.

    The shared ones go too, because the unshared one may have overtaken them.
    """
    if case.chronology is None:
        return case
    is_unattributed = case.has_several_recipients and case.chronology.latest_response
    if not (is_unattributed or case.chronology.view.unshared_responses):
        return case
    events = tuple(event for event in case.chronology.events if event.kind != "response")
    demands = [replace(one, assessment=Assessment.unanswered, answered_at=None) for one in case.demands]
    return replace(
        case, demands=demands, chronology=replace(case.chronology, events=events, omits_answers=True)
    )


def build_public_statement(case: EscalationCase) -> Document:
    """Build a statement on how the addressee responded, which the association may choose to publish."""
    case = omit_unusable_answers(case)
    position = msg(
        "We welcome technology that respects creators’ rights. We expect each of our demands to be met "
        "and remain open to dialogue."
    )
    if not case.from_template:
        position = msg("We stand by our letter and remain open to dialogue.")
    parts = [
        _build_complaint_part(case),
        *_build_background(case),
        _build_outcome_part(case),
        (msg("Our position"), [position]),
        *_build_supporters_parts(case),
        _build_verification_part(case),
    ]
    return _build_document(case, msg("Statement on our letter to %(addressee)s", **case.placeholders), parts)


def build_regulator_letter(case: EscalationCase) -> Document:
    """Build the association's own letter to a ministry or regulator, naming only public signatories."""
    case = omit_unusable_answers(case)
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
    enclosures = []
    for letter in case.letters or [case]:
        enclosures.append(
            msg("Letter %(reference)s (public edition)", **letter.placeholders)
            if "pdf" in letter.letter
            else msg("Letter %(reference)s of %(day)s (public edition)", **letter.placeholders)
        )
        enclosures += [
            msg("Supplement %(reference)s (public edition)", reference=reference)
            for reference in letter.addenda.active_supplements
        ]
    parts = [
        (msg("Our request"), request),
        _build_complaint_part(case, with_law=False),
        *_build_background(case),
        _build_outcome_part(case),
        *_build_supporters_parts(case),
        _build_verification_part(case),
    ]
    title = msg("Request to investigate the conduct of %(addressee)s", **case.placeholders)
    document = _build_document(case, title, ())
    sections = {tag: _build_letter_sections(case, parts, enclosures, tag) for tag in document.languages}
    return replace(document, sections=sections)


def _build_letter_sections(
    case: EscalationCase, parts: Sequence[DocumentPart], enclosures: Sequence[LazyMessage], language: str
) -> tuple[Section, ...]:
    """Put *parts* in the form of a letter. Japanese names the signer in the head, and English at the end."""
    association = case.letter["association"]
    name = get_localized_text(association["names"], language)
    address = get_localized_text(association.get("address"), language)
    day = _format_today(case, language)
    recipient = msg("(Insert the ministry or authority and the department.)").render(language)
    signer = msg("(Insert the title and name of the person who signs.)").render(language)
    closing = msg("Yours faithfully,").render(language)
    if language == "ja":
        head = _build_head(date=day, recipient=recipient, sender="\n".join([*address, name, signer]))
    else:
        head = _build_head(sender="\n".join([name, *address]), date=day, recipient=recipient)
        closing += f"\n{signer}"
    purpose = msg("We write to bring the conduct of %(addressee)s to your attention.", **case.placeholders)
    entries = [
        *head,
        Block("", BlockKind.salutation, msg("Dear Sir or Madam,").render(language)),
        *build_paragraphs([purpose], language),
        *_iter_part_entries(parts, language),
        Block("", BlockKind.closing, closing),
    ]
    heading = Heading(msg("Enclosures").render(language), id="enclosures")
    return build_sections(entries) + build_sections([heading, *build_paragraphs(enclosures, language)])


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
    parts = [
        (msg("Parties"), [parties, *map(multilingual_message, mandators)]),
        _build_product_part(case),
        *terms,
    ]
    return _build_document(case, msg("Term sheet for a licence to %(addressee)s", **case.placeholders), parts)


def build_addressee_notice(case: EscalationCase) -> Document:
    """Build the notice of addenda for the addressee. ``case.addenda`` must be that of its edition."""
    parts = [
        _build_summary_part(case),
        (msg("Signatories that withdrew"), [*map(multilingual_message, case.addenda.withdrawn_names)]),
        _build_verification_part(case),
    ]
    return _build_document(case, msg("Supplement to %(reference)s", **case.placeholders), parts)


def list_signatory_lines(case: EscalationCase) -> set[str]:
    """Return the text of each block in the case's lists of signatories, in every language."""
    lines = [line for _heading, paragraphs in _build_supporters_parts(case) for line in paragraphs]
    return {block.text for language in LANGUAGES for block in build_paragraphs(lines, language)}


def render_document_text(document: Document, language: str) -> str:
    """Render a document in *language*, or else its prevailing one, as text with one paragraph per line."""
    language = language if language in document.languages else document.prevails
    parts = (
        "\n".join([section.heading, *(to_plain_text(block.text) for block in section.blocks)]).lstrip("\n")
        for section in document.sections[language]
    )
    return "\n\n".join([document.subject[language], *parts]) + "\n"


# --- Sections ---


def _format_today(case: EscalationCase, language: str) -> str:
    return format_day(case.today, case.letter).render(language) if case.today else ""


def _build_head(**lines: str) -> list[Block]:
    """Return the lines above the title. Their keywords are the ids that `Block.is_date_or_sender` checks."""
    return [Block(key, BlockKind.reference, escape_inline(text)) for key, text in lines.items()]


def _build_complaint_part(case: EscalationCase, *, with_law: bool = True) -> DocumentPart:
    first = (case.letters or [case])[0]  # A follow-up does not repeat the facts.
    introduction = msg(
        "Our letter of %(day)s to %(addressee)s, “%(subject)s”, set out the matter as follows.",
        **first.placeholders,
    )
    introduction = join_sentences([introduction, *first.list_term_notes()])
    quotations = quote_complaint(first.letter, with_law=with_law)
    return msg("Our complaint"), [introduction, *quotations] if quotations else []


def _build_product_part(case: EscalationCase) -> DocumentPart:
    letters = case.letters or [case]
    products = {str(each.brief.product.names): each.brief.product.names for each in letters if each.brief}
    return msg("Product concerned"), [multilingual_message(names) for names in products.values()]


def _build_background(case: EscalationCase) -> list[DocumentPart]:
    summaries = [join_sentences(_build_summary_part(letter)[1]) for letter in case.letters or [case]]
    events = iter_history(case.chronology, exchanges_only=True, record=case.letter)
    return [
        _build_product_part(case),
        (msg("Our correspondence"), summaries),
        (msg("Course of events"), list(events)),
    ]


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
    return heading, [*opening, *case.addenda.omit_name_removals().list_messages(withdrawals=True)]


def _list_current_names(case: EscalationCase, entries: Sequence[SignatoryStatus]) -> list[LazyMessage]:
    return [
        multilingual_message(entry.names)
        for entry in entries
        if entry.names and not entry.withdrew_at and case.removed_names.isdisjoint(entry.names.values())
    ]


def _build_supporters_parts(case: EscalationCase) -> list[DocumentPart]:
    """Return a list of signatories for each letter. Letters whose lists read the same share one."""
    parts: dict[tuple[str, ...], DocumentPart] = {}
    references: dict[tuple[str, ...], list[str]] = {}
    for letter in case.letters or [case]:
        heading, paragraphs = _build_supporters_part(replace(letter, removed_names=case.removed_names))
        key = tuple(sorted(map(str, paragraphs)))
        references.setdefault(key, []).append(letter.letter["reference"])
        if len(case.letters) > 1:
            listed = multilingual_message(
                {"en": ", ".join(references[key]), "ja": "、".join(references[key])}
            )
            heading = msg("Signatories of %(reference)s", reference=listed)
        parts[key] = heading, paragraphs
    return list(parts.values())


def _build_supporters_part(case: EscalationCase) -> DocumentPart:
    letters = (case.addenda, *case.addenda.active_supplements.values())
    paragraphs = [name for letter in letters for name in _list_current_names(case, letter.names)]
    paragraphs += [
        msg("%(name)s (supporter)", name=name)
        for letter in letters
        for name in _list_current_names(case, letter.supporters.names)
    ]
    total = case.addenda.signatory_total
    if unnamed := total + case.addenda.duplicates - len(paragraphs):
        paragraphs.append(
            msg_plural("%(n)s signatory is not named.", "%(n)s signatories are not named.", unnamed)
        )
    paragraphs.insert(0, msg_plural("%(n)s signatory in total.", "%(n)s signatories in total.", total))
    return msg("Signatories"), paragraphs


def _build_verification_part(case: EscalationCase) -> DocumentPart:
    paragraphs = [
        msg("Verify the letter and check its current status at %(url)s", url=case.letter["verify_url"])
    ]
    if contact := case.letter["association"].get("contact"):
        paragraphs.append(msg("If you have questions, contact the association at %(email)s.", email=contact))
    return msg("How to verify"), paragraphs


def _build_outcome_part(case: EscalationCase) -> DocumentPart:
    paragraphs = []
    for status in case.demands:
        cited = replace(status, reference=status.reference or case.letter["reference"])
        wording, *history = iter_demand_history(cited, case.chronology, case.today, case.letter)
        paragraphs += [wording, join_sentences(history)]
    if case.chronology and case.chronology.omits_answers:
        note = msg(
            "The demands are quoted as we put them to %(addressee)s and use the terms of our letter.",
            **case.placeholders,
        )
        return msg("Demands"), [note, *paragraphs] if paragraphs else []
    note = msg(
        "The demands are quoted as we put them to %(addressee)s and use the terms of our letter. The "
        "outcomes are our own assessment.",
        **case.placeholders,
    )
    return msg("Demands and outcomes"), [note, *paragraphs] if paragraphs else []


def join_sentences(sentences: Iterable[LazyMessage]) -> LazyMessage:
    """Join sentences into a paragraph. Japanese puts no space between them."""
    parts = list(sentences)
    return multilingual_message(
        {tag: ("" if tag == "ja" else " ").join(part.render(tag) for part in parts) for tag in LANGUAGES}
    )


def build_paragraphs(paragraphs: Iterable[LazyMessage], language: str) -> list[Block]:
    return [Block("", BlockKind.paragraph, escape_inline(text.render(language))) for text in paragraphs]


def _iter_part_entries(parts: Sequence[DocumentPart], language: str) -> Iterator[Heading | Block]:
    for heading, paragraphs in parts:
        if paragraphs:
            yield Heading(heading.render(language))
            yield from build_paragraphs(paragraphs, language)


def _build_document(case: EscalationCase, title: LazyMessage, parts: Sequence[DocumentPart]) -> Document:
    """Assemble a document under its date and sender, omitting sections that have no paragraphs.

    It has a Japanese text only if the letter or the association's name does. The prevailing text is first.
    A letter that is only in Japanese has nothing to quote in English, so its documents have no English text.
    """
    has_japanese = "ja" in (*case.letter["languages"], *case.letter["association"]["names"])
    both = LANGUAGES[::-1] if case.letter["prevails"] == "ja" else LANGUAGES
    languages: tuple[str, ...] = both if has_japanese else ("en",)
    if set(case.letter["languages"]) == {"ja"}:
        languages = ("ja",)
    stamp = localize_stamp("予行 / REHEARSAL ", languages) if case.letter["rehearsal"] else ""
    sections = {}
    for language in languages:
        sender = get_localized_text(case.letter["association"]["names"], language)
        head = _build_head(date=_format_today(case, language), sender=sender)
        sections[language] = build_sections([*head, *_iter_part_entries(parts, language)])
    return Document(
        languages=languages,
        prevails=languages[0],
        subject={tag: stamp + title.render(tag) for tag in languages},
        sections=sections,
    )
