"""Cite a letter by its printed number. No I/O."""

from portal.core.i18n.messages import LazyMessage, msg, multilingual_message
from portal.core.letter.layouts import prints_own_reference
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
