"""Write the default cover note of a letter's email, and update an edited one. No I/O."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from portal.core.i18n.messages import (
    SOURCE_LANGUAGE,
    LazyMessage,
    get_localized_text,
    match_language,
    msg,
    msg_plural,
    multilingual_message,
)
from portal.core.i18n.salutations import build_salutation
from portal.core.letter.addressee import ShortNames
from portal.core.letter.later_date import get_printed_date
from portal.core.letter.record import Record
from portal.correspondence.citations import cite_reference
from portal.correspondence.demand_status import Demand
from portal.document.document import Section, document_from_json
from portal.document.inline import to_plain_text
from portal.drafting.imports.head_order import find_salutation
from portal.drafting.recipient_names import list_short_names
from portal.letters.dto import IssueView
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.conventions import format_date
from portal.letters.register.addenda import LetterAddenda, describe_withdrawals


def get_language(record: Record) -> str:
    """Return the language in which to write to a letter's recipient."""
    preferred = record.get("presentation", {}).get("recipient_language") or record.get("prevails")
    return match_language(preferred or record["languages"][0]) or SOURCE_LANGUAGE


def get_own_sections(record: Record, language: str) -> Sequence[Section]:
    """Return the letter's text in a language. A finished PDF has none."""
    return () if "pdf" in record else document_from_json(record).sections.get(language, ())


@dataclass(frozen=True)
class CoverNote:
    """A default note. ``status`` holds its paragraphs about what has changed since the letter was sealed."""

    text: str
    status: tuple[str, ...]
    language: str

    def update(self, stored: str) -> str:
        """Return an earlier email's note with today's status in place of the counts that it gave."""
        paragraphs = _split_paragraphs(stored)
        counts = tuple(_mask_numbers(message.render(self.language)) for message in _list_count_messages())
        old = [one for one in _split_paragraphs(self.text) if one in paragraphs or one not in self.status]
        totals = {_mask_numbers(_describe_total(n).render(self.language)) for n in (1, 2)}
        old += [one for one in paragraphs if (text := _mask_numbers(one)).endswith(counts) or text in totals]
        return carry_note_edits(stored, "\n\n".join(old), self.text)


def _list_count_messages() -> list[LazyMessage]:
    """Return every form of the paragraphs that count signatories."""
    return [
        message
        for n in (1, 2)
        for message in (
            describe_withdrawals(n),
            describe_withdrawals(n, has_supporters=True),
            msg_plural("The letter now has %(n)s signatory.", "The letter now has %(n)s signatories.", n),
        )
    ]


def _describe_total(n: int) -> LazyMessage:
    return msg_plural("The letter has %(n)s signatory.", "The letter has %(n)s signatories.", n)


def _describe_reply_date(record: Record, demands: Sequence[Demand], language: str) -> LazyMessage | None:
    """Return the sentence that gives the earliest deadline of the letter's demands, if they have one."""
    if not (deadlines := {demand.deadline for demand in demands if demand.deadline}):
        return None
    day = _format_day(record, min(deadlines), language)
    if len(deadlines) > 1:
        return msg("The earliest of the letter’s deadlines is %(day)s.", day=day)
    return msg("The letter asks for a reply by %(day)s.", day=day)


def _greet_recipients(record: Record, chosen: ShortNames, language: str) -> LazyMessage | None:
    """Return the letter's own salutation, or else a line for each recipient. 拝啓 names nobody."""
    if language != "ja" and (own := find_salutation(get_own_sections(record, language))):
        return multilingual_message({language: to_plain_text(own.text)})
    first, *others = list_short_names(record["addressee"], chosen, language) or [""]
    person = get_localized_text(record["addressee"].get("person"), language)
    omits_person = person == first or (others and language != "ja")  # "Dear …" must be last.
    lines = [build_salutation(first, "" if omits_person else person)]
    lines += [build_salutation(name, "") for name in others]
    text = "\n".join(line.render(language) for line in lines if line)
    return multilingual_message({language: text}) if text else None


def _format_day(record: Record, day: date, language: str) -> str:
    return format_date(LayoutContext(record), day, language)


def _mask_numbers(text: str) -> str:
    return re.sub(r"\d[\d,]*", "#", text)


def _split_paragraphs(text: str) -> list[str]:
    return text.replace("\r\n", "\n").strip().split("\n\n")


@dataclass(frozen=True)
class Occasion:
    """Why a letter is emailed. ``is_further`` means that staff are writing again about it."""

    is_sent: bool
    is_further: bool
    has_reply: bool


def build_cover_note(
    issue: IssueView,
    addenda: LetterAddenda,
    occasion: Occasion,
    demands: Sequence[Demand],
    *,
    is_copy: bool,
    is_confidential: bool,
    is_sealed: bool,
) -> CoverNote:
    """Return the default note for To or, with *is_copy*, for Cc. The other flags describe its attachment."""
    record = issue.editions[0].projection
    language = get_language(record)
    day = get_printed_date(record)
    status = addenda.omit_name_removals().list_messages(withdrawals=True)
    if not is_sealed:
        status.insert(0, msg("The attachment is an unsealed copy of the letter, without its annexes."))
    paragraphs = [
        None if is_copy else _greet_recipients(record, issue.short_names, language),
        msg(
            "We write further to the letter “%(subject)s” (%(reference)s) from %(association)s. It is "
            "attached again for your convenience.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            reference=cite_reference(record),
        )
        if occasion.is_further
        # A finished PDF prints its own date and number, which may differ from the record's.
        else msg(
            "Please find attached the letter “%(subject)s” from %(association)s. Its verification "
            "number is %(reference)s.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            reference=cite_reference(record),
        )
        if "pdf" in record
        else msg(
            "Please find attached the letter “%(subject)s” from %(association)s, dated %(day)s. Its "
            "reference number is %(reference)s.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            day=_format_day(record, day, language),
            reference=cite_reference(record),
        ),
        None if addenda.has_new_total else _describe_total(addenda.signatory_total),
        # A later email may follow the deadline, or its extension.
        None if occasion.is_further else _describe_reply_date(record, demands, language),
        msg("We would be grateful for your reply.")
        if occasion.is_further and not (is_copy or occasion.has_reply or issue.is_statement)
        else None,
        msg("The letter is addressed to %(name)s.", name=multilingual_message(issue.recipient_names))
        if is_copy and not issue.is_statement
        else None,
        msg("This edition may include names or details that are not public. Please do not publish it.")
        if is_confidential
        else None,
        *status,
        msg("You can verify that the letter is genuine at:\n%(url)s", url=record["verify_url"]),
        msg("Kind regards,"),
    ]
    text = "\n\n".join(paragraph.render(language) for paragraph in paragraphs if paragraph)
    return CoverNote(text, tuple(message.render(language) for message in status), language)


def carry_note_edits(typed: str, old_default: str, new_default: str) -> str:
    """Return *typed* with the paragraphs that only *old_default* has exchanged for those of *new_default*.

    A paragraph that the user edited stays.
    """
    edited, old, new = map(_split_paragraphs, (typed, old_default, new_default))
    paragraphs = [paragraph for paragraph in edited if paragraph in new or paragraph not in old]
    for index, paragraph in enumerate(new):
        if paragraph not in old and paragraph not in paragraphs:
            following = (paragraphs.index(later) for later in new[index + 1 :] if later in paragraphs)
            paragraphs.insert(next(following, len(paragraphs)), paragraph)
    return "\n\n".join(paragraphs)
