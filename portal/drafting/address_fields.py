"""Derive an addressee's fields from its address blocks. No I/O.

A letter prints the blocks. The fields are for programs and later documents.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from portal.campaigns.recipients import MAX_LENGTH, parse_recipients
from portal.core.i18n.messages import get_localized_text
from portal.core.i18n.salutations import strip_honorific
from portal.core.letter.address_blocks import split_recipients
from portal.core.letter.addressee import AddressBlock, Addressee
from portal.drafting.name_lines import PUBLIC_BODY, find_name_lines, has_honorific, order_from_person


def derive_addressee(blocks: Mapping[str, AddressBlock], earlier: Addressee | None = None) -> Addressee:
    """Return an addressee with the *blocks* that are not empty. Without any address, it is a statement's.

    The fields are keyed "ja" for Japanese, and "en" for the first other language. Further recipients and
    copies come from the first block that has any. A line that was the *earlier* name is still the name.
    """
    names: dict[str, str] = {}
    office: dict[str, str] = {}
    person: dict[str, str] = {}
    address: dict[str, list[str]] = {}
    further: Sequence[Sequence[str]] = ()
    earlier = earlier or {"names": {}}
    for language, block in blocks.items():
        if (key := get_field_language(language)) in names or not block["lines"]:
            continue
        first, *others = recipients = split_recipients(block["lines"])
        known = get_localized_text(earlier["names"], key)
        details, name, address[key] = _split_at_name(first, known, find_name_lines(recipients)[0])
        names[key] = known if strip_honorific(name) == known else name
        had_only_office = earlier.get("office") and not earlier.get("person")
        is_office = len(details) == 1 and (had_only_office or PUBLIC_BODY.search(details[0]))
        for field, line in zip((office,) if is_office else (person, office), details, strict=False):
            field[key] = line
        further = further or others
    return {
        "names": names,
        "office": office or None,
        "person": person or None,
        "address": address or {"en": []},
        **parse_recipients("\n\n".join(_fit_recipients(further))),
        "cc": next((list(block["cc"]) for block in blocks.values() if block["cc"]), []),
        "blocks": {language: block for language, block in blocks.items() if block["lines"] or block["cc"]},
    }


def get_field_language(language: str) -> str:
    """Return the key of the fields that a block in *language* fills."""
    return "ja" if language == "ja" else "en"


def _split_at_name(lines: Sequence[str], known: str, guess: str) -> tuple[list[str], str, list[str]]:
    """Return a recipient's person and office, as far as it has them, its name and its postal address.

    The name is the *known* one, or else the *guess*.
    """
    head, rest = order_from_person(lines)
    found = (number for number, line in enumerate(head[:3]) if known in {line, strip_honorific(line)})
    index = next(found, 0) or head.index(guess)
    address = head[index + 1 :]
    return head[:index], head[index], [*reversed(address), *rest] if has_honorific(head[0]) else address


def _fit_recipients(blocks: Iterable[Sequence[str]]) -> Iterator[str]:
    """Yield the text of each further recipient, divided between lines where it would be too long."""
    for block in blocks:
        start = 0
        for end in range(1, len(block) + 1):
            if end == len(block) or len(", ".join(block[start : end + 1])) > MAX_LENGTH:
                yield "\n".join(block[start:end])
                start = end


def is_japanese(text: str) -> bool:
    """Return True if *text* contains kana or kanji."""
    return re.search(r"[\u3040-\u30ff\u3400-\u9fff\uff66-\uff9f]", text) is not None
