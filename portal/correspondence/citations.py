"""Cite a letter by its printed number and its recipients. No I/O."""

from portal.core.i18n.messages import LazyMessage, get_localized_text, msg, multilingual_message
from portal.core.i18n.salutations import join_names, strip_honorific
from portal.core.letter.address_blocks import list_further_recipients
from portal.core.letter.layouts import prints_own_reference
from portal.core.letter.recipient_lines import get_name_line
from portal.core.letter.record import Record
from portal.document.blocks import split_head
from portal.document.document import section_from_json
from portal.document.head_lines import find_own_number


def cite_reference(record: Record) -> LazyMessage:
    """Return the letter's reference, after the author's own number if the head prints that instead."""
    reference = record["reference"]
    texts = dict.fromkeys(record["languages"], reference)
    if prints_own_reference(record) and "pdf" not in record:
        for language, sections in record["sections"].items():
            head, _body = split_head([section_from_json(section) for section in sections[:1]])
            if number := find_own_number(head):
                cited = msg("%(subject)s (%(reference)s)", subject=number, reference=reference)
                texts[language] = cited.render(language)
    return multilingual_message(texts)


def list_recipient_names(record: Record, language: str) -> list[str]:
    """Return the name of each recipient, as *language* prints it. A statement has none."""
    addressee = record["addressee"]
    first = get_localized_text(addressee["names"], language)
    return [first, *map(get_name_line, list_further_recipients(addressee, language))] if first else []


def cite_recipients(record: Record, *, has_honorifics: bool = False) -> LazyMessage:
    """Return the names of all the recipients as one phrase."""
    texts = {}
    for language in (*record["languages"], *record["addressee"]["names"]):
        names = list_recipient_names(record, language)
        texts[language] = join_names(names if has_honorifics else [*map(strip_honorific, names)], language)
    return multilingual_message(texts)
