"""Read a campaign's addressee from an imported letter. No I/O."""

import re
from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Final

from portal.campaigns import recipients as recipient_rules
from portal.core.errors import ValidationError
from portal.core.i18n.salutations import strip_honorific
from portal.core.letter.address_blocks import join_recipients
from portal.core.letter.addressee import AddressBlock, Addressee
from portal.drafting.address_fields import derive_addressee
from portal.drafting.imports.assembly import list_address_lines
from portal.drafting.imports.conventions import ADDRESSED, JOB_TITLE, count_lowercase_words, is_sentence
from portal.drafting.imports.letterhead import NO_LETTERHEAD, Letterhead, names_association
from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import ImportedLetter, import_text
from portal.drafting.name_lines import has_honorific, is_company

_MAX_ADDRESS: Final = 1_000
"""Maximum length of the address that is suggested for a PDF, in characters."""
_NOT_A_NAME: Final = re.compile(r"^\d+\w?,? |(?i:^p\.? ?o\.? box)|[ぁ-ん]、|[同仕多模]様$")
"""A street, or a line of Japanese prose that happens to end like an honorific."""


def read_address_block(imported: ImportedLetter) -> AddressBlock:
    """Return the letter's inside address and copies, line for line."""
    lines = imported.recipient_lines
    recipients = [lines[start:end] for start, end in pairwise([0, *_find_starts(lines), len(lines)])]
    if not any(map(has_honorific, lines)):
        recipients = max(_split_paragraphs(imported), recipients, key=len)
    return {"lines": join_recipients(recipients), "cc": list(imported.copies)}


def detect_addressee(imported: ImportedLetter, given: Addressee | None = None) -> Addressee:
    """Return the addressee whose block, in the letter's language, is its inside address and copies.

    A *given* addressee replaces the inside address, and the copies too if it has ``cc``.
    """
    if given is not None:
        return {"cc": list(imported.copies), **given}
    return derive_addressee({next(iter(imported.texts)): read_address_block(imported)})


def _find_starts(lines: Sequence[str]) -> Sequence[int]:
    """Return the index at which each further recipient starts, as far as the lines alone show it.

    A Japanese address ends with an honorific. Otherwise the next address starts where the first one's title,
    such as "The Honorable", is repeated. If every line is a company, or a name with a title, each is an
    address.
    """
    if ends := [number for number, line in enumerate(lines, 1) if has_honorific(line)]:
        return ends[:-1]
    titles = [match[0] if (match := ADDRESSED.match(line)) else "" for line in lines]
    if (
        all(titles)
        or all(map(is_company, lines))
        or all(JOB_TITLE.search(line.partition(", ")[2]) and not JOB_TITLE.match(line) for line in lines)
    ):
        return range(1, len(lines))
    return [number for number, title in enumerate(titles) if number and title and title == titles[0]]


def _split_paragraphs(imported: ImportedLetter) -> list[tuple[str, ...]]:
    """Return the lines of each paragraph of the inside address, or nothing unless each is an address."""
    paragraphs: list[tuple[str, ...]] = []
    for lines in (list_address_lines(a.text) for a in imported.assignments if a.part is Part.recipient):
        if len(lines) == 1 and paragraphs and len(paragraphs[-1]) > 1 and not ADDRESSED.match(lines[0]):
            paragraphs[-1] += lines  # A country or an email address below the rest.
        elif lines:
            paragraphs.append(lines)
    are_addresses = all(len(one) > 1 for one in paragraphs) or all(
        ADDRESSED.match(one[0]) for one in paragraphs
    )
    return paragraphs if are_addresses else []


def suggest_block(imported: ImportedLetter, own: Letterhead = NO_LETTERHEAD) -> AddressBlock:
    """Return the block for a user to confirm. Unlike `read_address_block`, this reads a finished PDF.

    A PDF prints its own addresses, so those that would be refused are cut down to the name, or to nothing.
    Its recipient is never the association (*own*), a sentence or a doubtful guess.
    """
    if not imported.pdf:
        return read_address_block(imported)
    empty: AddressBlock = {"lines": [], "cc": []}
    try:
        head = _read_head(imported.pdf.first_page, own)
    except ValidationError:  # A scan has no text.
        return empty
    block = read_address_block(replace(head, copies=()))
    names = list(detect_addressee(head)["names"].values())
    is_doubtful = any(one.is_doubtful for one in head.assignments if one.part is Part.recipient)
    if is_doubtful or not all(map(_may_be_name, [*block["lines"][:1], *names])):
        return empty
    return next(filter(_is_acceptable, (block, empty | {"lines": names})), empty)


def _read_head(page: str, own: Letterhead) -> ImportedLetter:
    """Import a PDF's first page, without the association's paragraphs if one is taken for a recipient."""

    def has_own_name(lines: Sequence[str]) -> bool:
        return any(names_association(strip_honorific(line), own) for line in lines)

    head = import_text(page)
    if not has_own_name(head.recipient_lines):
        return head
    return import_text("\n\n".join(text for text in page.split("\n\n") if not has_own_name(text.split("\n"))))


def _may_be_name(line: str) -> bool:
    return not (is_sentence(line) or count_lowercase_words(line) > 2 or _NOT_A_NAME.search(line))


def _is_acceptable(block: AddressBlock) -> bool:
    addressee = derive_addressee({"en": block})
    return not (
        recipient_rules.list_recipient_errors(addressee)
        or recipient_rules.list_addressee_errors(addressee)
        or any(len(line) > recipient_rules.MAX_LENGTH for line in block["lines"])
        or len("\r\n".join(block["lines"])) > _MAX_ADDRESS
    )
