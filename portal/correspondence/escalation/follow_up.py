"""Draft a follow-up letter from the earlier letter and the status of its demands."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import date
from itertools import dropwhile, takewhile

from portal.core.i18n.messages import LazyMessage, get_localized_text, msg
from portal.core.letter.annexes import AnnexLetters, assign_annex_letters
from portal.correspondence.case_demands import compute_case_status
from portal.correspondence.demand_status import Assessment, DemandStatus
from portal.correspondence.escalation.documents import (
    EscalationCase,
    build_paragraphs,
    join_sentences,
    omit_unusable_answers,
)
from portal.correspondence.escalation.narrative import format_day, is_answer_missing
from portal.document.blocks import LIST_KINDS, OPENING_ID, Entry, Heading, build_sections, list_entries
from portal.document.document import MAX_SUBJECT, Block, BlockKind, Document, document_from_json
from portal.document.head_lines import remove_own_references
from portal.document.inline import escape_inline, to_plain_text
from portal.document.numbering import JAPANESE_FORMULAS
from portal.document.quantities import replace_date
from portal.drafting.composition.formulas import remove_demand_summary
from portal.drafting.imports.head_order import find_salutation
from portal.letters.publishing import is_embargo_legend


def build_follow_up_letter(
    case: EscalationCase, deadline: date, *, annexes: AnnexLetters | None = None
) -> Document:
    """Build a follow-up that acknowledges the last response and repeats the unmet demands, if any.

    *deadline* replaces a demand's earlier one, also in its wording. The wording and the earlier letter's
    reference identify the demand (`portal.correspondence.case_demands`). The template's
    citations of annexes take their letters from *annexes*, which defaults to a schedule of works.
    """
    case = omit_unusable_answers(_drop_settled_demands(case))
    annexes = annexes or assign_annex_letters(has_exhibits=False, has_schedule=True)
    original = remove_own_references(document_from_json(case.letter))
    unmet = [status for status in case.demands if status.assessment is not Assessment.met]

    def iter_entries(language: str) -> Iterator[Entry]:
        sections = original.sections[language]
        yield from _iter_reused_opening(case, original, language)
        yield from build_paragraphs(_iter_introduction(case, unmet, deadline), language)
        if annexes.exhibits:
            yield from _find_annex_citation(case, annexes, language)
        for entry in list_entries(section for section in sections if section.id == "standing"):
            yield _update_citations(entry, annexes) if isinstance(entry, Block) else entry
        if case.demands:
            yield Heading(msg("Status of our earlier requests").render(language), id="earlier")
            for status in case.demands:
                yield from build_paragraphs([join_sentences(_iter_recap(case, status, unmet))], language)
            yield Heading(msg("Outstanding requests").render(language), id="demands")
        for number, status in enumerate(unmet, start=1):
            text, items = _find_wording(case, status, language)
            old, due = _get_deadlines(case, status, deadline)
            yield Block("", BlockKind.demand, replace_date(text, old, due), number=number, deadline=due)
            yield from (replace(item, text=replace_date(item.text, old, due)) for item in items)
        ending = list_entries(section for section in sections if section.id in {"talks", "rights", "about"})
        yield from ending
        blocks = list(original.iter_blocks(language))
        # In a letter with particulars (記), the closing that pairs with the salutation is in the body.
        paired = next((b.text for b in blocks if b.text in JAPANESE_FORMULAS - {"記", "以上"}), None)
        for block in blocks:
            if block.kind is BlockKind.closing and block not in ending:
                yield replace(block, id="", text=paired or block.text)

    title = msg("Follow-up: %(subject)s", **(case.letters or [case])[0].placeholders)
    return replace(
        original,
        subject={language: title.render(language)[:MAX_SUBJECT] for language in original.languages},
        sections={language: build_sections(iter_entries(language)) for language in original.languages},
        pdf=None,
    )


def _drop_settled_demands(case: EscalationCase) -> EscalationCase:
    """Leave out what the shared responses met, if an unshared one keeps the letter from acknowledging it."""
    if case.has_several_recipients or not (case.chronology and case.chronology.view.unshared_responses):
        return case
    shared = [one for letter in case.chronology.view.issues for one in letter.responses if one.is_shared]
    demands = [
        status
        for status in case.demands
        if compute_case_status(status.mentions, shared, None).assessment is not Assessment.met
    ]
    return replace(case, demands=demands)


def _iter_reused_opening(case: EscalationCase, original: Document, language: str) -> Iterator[Block]:
    """Yield the legends and salutation, and the paragraph in which a template letter defines its terms.

    Its summary of the demands is dropped, because some may have been met. So is an earlier follow-up's
    introduction, and an embargo. In any other letter, the untitled opening may be the whole text.
    """
    references = [entry.issue.reference for entry in case.chronology.view.issues] if case.chronology else []
    opening = original.sections[language][0]
    for block in opening.blocks:
        if block.kind is BlockKind.legend:
            if lines := [line for line in block.text.splitlines() if not is_embargo_legend(line)]:
                yield replace(block, text="\n".join(lines))
        elif block.kind in {BlockKind.reference, BlockKind.salutation}:
            yield block
        elif (
            case.from_template
            and opening.id == OPENING_ID
            and block.kind is BlockKind.paragraph
            and not any(r in block.text for r in references)
        ):
            text = remove_demand_summary(block.text, case.brief, language) if case.brief else block.text
            yield replace(block, text=text)
        else:
            break
    salutation = find_salutation(original.sections[language])
    if salutation and salutation.kind is BlockKind.paragraph and not case.from_template:
        yield replace(salutation, kind=BlockKind.salutation)


def _update_citations(block: Block, annexes: AnnexLetters) -> Block:
    return replace(block, text=annexes.update_citations(block.text))


def _find_annex_citation(case: EscalationCase, annexes: AnnexLetters, language: str) -> list[Block]:
    """Return the paragraph that ends a template letter's facts by citing the exhibits, if there is one."""
    sections = document_from_json((case.letters or [case])[0].letter).sections.get(language, ())
    citation = annexes.cite("exhibits", language)
    facts = (
        _update_citations(block, annexes)
        for section in sections
        if section.id == "facts"
        for block in section.blocks
    )
    return [replace(block, id="") for block in facts if citation in to_plain_text(block.text)][-1:]


def _get_deadlines(
    case: EscalationCase, status: DemandStatus, deadline: date
) -> tuple[date | None, date | None]:
    """Return the deadline that goes with a demand's latest wording, and its deadline in the follow-up.

    A demand without one gets none, or "stop immediately" would become leave to continue. The exception is a
    template letter, whose follow-up says that its deadlines permit no use in the meantime.
    """
    current = status.current_deadline or status.demand.deadline or (deadline if case.from_template else None)
    return (status.mentions or [status])[-1].demand.deadline, current and max(deadline, current)


def _may_keep_old_deadline(case: EscalationCase, status: DemandStatus, deadline: date) -> bool:
    """Return True if an extended demand's wording has no date to replace. It may say "by 15 February"."""
    old, due = _get_deadlines(case, status, deadline)
    texts = (status.mentions or [status])[-1].demand.text.values()
    return old != due and any(replace_date(text, old, due) == text for text in texts)


def _iter_introduction(
    case: EscalationCase, unmet: Sequence[DemandStatus], deadline: date
) -> Iterator[LazyMessage]:
    yield (
        # A finished PDF prints its own date and number, which may differ from the record's.
        msg(
            "We write further to our letter “%(subject)s” (verification number %(reference)s).",
            **case.placeholders,
        )
        if "pdf" in case.letter
        else msg("We write further to our letter %(reference)s of %(day)s.", **case.placeholders)
    )
    events = case.chronology.external_events if case.chronology else []
    responses = [(event.at, event.issue) for event in events if event.kind == "response" and event.issue]
    if responses:
        at, issue = responses[-1]
        yield msg(
            "Thank you for your response to %(reference)s, which we received on %(day)s.",
            reference=issue.reference,
            day=format_day(at.date(), case.letter),
        )
    day, dues = (
        format_day(deadline, case.letter),
        [_get_deadlines(case, status, deadline)[1] for status in unmet],
    )
    if not unmet:
        yield msg(
            "We ask you to consider the matters raised in our letter and to reply in writing by %(day)s.",
            day=day,
        )
    elif all(dues):
        yield msg("We ask you to address the outstanding requests below by the dates stated.")
    else:
        yield msg(
            "We repeat our outstanding requests below, and ask you to reply in writing by %(day)s.", day=day
        )
    if not case.from_template and any(_may_keep_old_deadline(case, status, deadline) for status in unmet):
        yield msg("If the wording of a request mentions an earlier deadline, the later one applies.")
    elif case.from_template and unmet:
        yield msg("These deadlines do not permit any use of the Members’ works in the meantime.")


def _iter_recap(
    case: EscalationCase, status: DemandStatus, unmet: Sequence[DemandStatus]
) -> Iterator[LazyMessage]:
    """Tell the recipient where a demand stands, in words that stay true while the letter is being signed."""
    cited = {"n": status.demand.number, "reference": status.reference or case.letter["reference"]}
    if status not in unmet:
        yield msg("We acknowledge that you have met request %(n)s of %(reference)s.", **cited)
        return
    if len(status.mentions) > 1:
        cited = {"n": status.mentions[-1].demand.number, "reference": status.mentions[-1].issue.reference}
    yield msg(
        "Request %(n)s of %(reference)s is repeated below as request %(number)s.",
        number=unmet.index(status) + 1,
        **cited,
    )
    if status.assessment is Assessment.partly:
        yield msg("You have met it in part, and we ask you to address the remainder.")
    elif status.assessment is Assessment.refused:
        yield msg("You have declined it, and we ask you to reconsider.")
    if case.today and status.current_deadline and is_answer_missing(status, case.chronology):
        yield msg(
            "We last asked for an answer by %(deadline)s and, as of %(day)s, were still awaiting it.",
            deadline=format_day(status.current_deadline, case.letter),
            day=format_day(case.today, case.letter),
        )


def _find_wording(case: EscalationCase, status: DemandStatus, language: str) -> tuple[str, list[Block]]:
    """Return a demand's latest wording with its markup, and the list items nested in it."""
    last = status.mentions[-1] if status.mentions else None
    source = document_from_json(last.issue.editions[0].projection if last else case.letter)
    text = get_localized_text((last or status).demand.text, language)
    blocks = dropwhile(
        lambda block: block.kind not in LIST_KINDS or to_plain_text(block.text) != text,
        source.iter_blocks(language) if language in source.languages else (),
    )
    found = next(blocks, Block("", BlockKind.demand, escape_inline(text)))
    items = takewhile(lambda block: block.level > found.level, blocks)
    return found.text, [replace(item, id="") for item in items]
