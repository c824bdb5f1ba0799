"""Write the default cover note of a letter's email, and update an edited one. No I/O."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any

from portal.core.i18n.dates import lazy_date
from portal.core.i18n.messages import (
    SOURCE_LANGUAGE,
    get_localized_text,
    match_language,
    msg,
    multilingual_message,
)
from portal.core.i18n.salutations import build_salutation
from portal.document.document import Section, document_from_json
from portal.document.inline import to_plain_text
from portal.drafting.imports.head_order import find_salutation
from portal.letters.dto import IssueView
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.conventions import format_date, is_american
from portal.letters.register.addenda import LetterAddenda


def get_language(record: Mapping[str, Any]) -> str:
    preferred = record.get("presentation", {}).get("recipient_language") or record.get("prevails")
    return match_language(preferred or record["languages"][0]) or SOURCE_LANGUAGE


def get_own_sections(record: Mapping[str, Any], language: str) -> Sequence[Section]:
    return () if "pdf" in record else document_from_json(record).sections.get(language, ())


def build_cover_note(
    issue: IssueView,
    addenda: LetterAddenda,
    is_confidential: bool,
    *,
    is_copy: bool,
    is_further: bool,
) -> str:
    record = issue.editions[0].projection
    language = get_language(record)
    company, person = (
        get_localized_text(record["addressee"].get(key), language) for key in ("names", "person")
    )
    letter, day = LayoutContext(record), date.fromisoformat(record["date"])
    # A Japanese salutation (拝啓) names nobody.
    own = find_salutation(get_own_sections(record, language)) if language != "ja" else None
    salutation = multilingual_message({language: to_plain_text(own.text)}) if own else None
    paragraphs = [
        None if is_copy else salutation or build_salutation(company, person),
        msg(
            "We write further to the letter “%(subject)s” (%(reference)s) from %(association)s. It is "
            "attached again for your convenience.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            reference=record["reference"],
        )
        if is_further
        # A finished PDF prints its own date and number, which may differ from the record's.
        else msg(
            "Please find attached the letter “%(subject)s” from %(association)s. Its verification "
            "number is %(reference)s.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            reference=record["reference"],
        )
        if "pdf" in record
        else msg(
            "Please find attached the letter “%(subject)s” from %(association)s, dated %(day)s. Its "
            "reference number is %(reference)s.",
            subject=multilingual_message(record["subject"]),
            association=multilingual_message(record["association"]["names"]),
            day=format_date(letter, day, language) if is_american(letter) else lazy_date(day),
            reference=record["reference"],
        ),
        msg("We would be grateful for your reply.")
        if is_further and not (is_copy or issue.is_statement)
        else None,
        msg(
            "The letter is addressed to %(name)s.",
            name=multilingual_message(record["addressee"]["names"]),
        )
        if is_copy and company
        else None,
        msg("This edition may include names or details that are not public. Please do not publish it.")
        if is_confidential
        else None,
        *addenda.omit_name_removals().list_messages(withdrawals=True),
        msg("You can verify that the letter is genuine at:\n%(url)s", url=record["verify_url"]),
        msg("Kind regards,"),
    ]
    return "\n\n".join(paragraph.render(language) for paragraph in paragraphs if paragraph)


def carry_note_edits(typed: str, old_default: str, new_default: str) -> str | None:
    """Return *typed* with the paragraphs that only *old_default* has exchanged for those of *new_default*.

    Return None if such a paragraph was edited, because it may name a company that the new edition omits.
    """
    edited, old, new = (
        text.replace("\r\n", "\n").strip().split("\n\n") for text in (typed, old_default, new_default)
    )
    outdated = set(old) - set(new)
    if not outdated.issubset(edited):
        return None
    paragraphs = [paragraph for paragraph in edited if paragraph not in outdated]
    for index, paragraph in enumerate(new):
        if paragraph not in old:
            following = (paragraphs.index(later) for later in new[index + 1 :] if later in paragraphs)
            paragraphs.insert(next(following, len(paragraphs)), paragraph)
    return "\n\n".join(paragraphs)
