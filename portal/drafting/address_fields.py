"""Derive an addressee's fields from its address blocks. No I/O.

A letter prints the blocks. The fields name the recipient in lists, emails and later documents.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Final

from portal.campaigns.recipients import MAX_LENGTH, parse_recipients
from portal.core.i18n.messages import get_localized_text
from portal.core.i18n.salutations import PERSON_HONORIFIC, add_honorific, strip_honorific
from portal.core.letter.address_blocks import PERSONAL_OFFICE, split_recipients
from portal.core.letter.addressee import AddressBlock, Addressee
from portal.core.letter.recipient_lines import get_name_line
from portal.drafting.imports.conventions import ADDRESSED, ATTENTION, CONTACT, JOB_TITLE, ORGANIZATION

PUBLIC_BODY: Final = re.compile(
    r"\b(?:administration|agency|authority|board|bureau|commission|committee|department|ministry|office"
    r"|parliament|senate)\b(?! building| house)",
    re.IGNORECASE,
)
_POSTAL_LINE: Final = re.compile(r"\d|(?:g?\.?p\.? ?o\.? box|(?:locked|private) bag|level)\b", re.IGNORECASE)
_PLACE: Final = re.compile(
    r"\d|\b(?:house|buildings?|hall|tower|floor|street|road|avenue|way|square|plaza)$|(?:ビル|タワー|庁舎)$",
    re.IGNORECASE,
)
_TITLE: Final = re.compile(
    rf"{JOB_TITLE.pattern}|\b(?:governor|minister|commissioner|administrator|ambassador|mayor)\b",
    re.IGNORECASE,
)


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
        details, name, address[key] = _split_at_name(first, known, find_names(recipients)[0])
        names[key] = known if strip_honorific(name) == known else name
        is_office = len(details) == 1 and earlier.get("office") and not earlier.get("person")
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


def find_names(recipients: Sequence[Sequence[str]]) -> list[str]:
    """Return the line that names each recipient: its organization, unless another has the same one."""
    found = [_split_at_name(lines, "", lines[_find_organization(lines)])[1] for lines in recipients]
    return [
        name if found.count(name) == 1 else get_name_line(lines)
        for name, lines in zip(found, recipients, strict=True)
    ]


def get_field_language(language: str) -> str:
    """Return the key of the fields that a block in *language* fills."""
    return "ja" if language == "ja" else "en"


def has_honorific(line: str) -> bool:
    """Return True if *line* ends with a Japanese honorific."""
    return add_honorific(line, "ja", PERSON_HONORIFIC) == line


def _split_at_name(lines: Sequence[str], known: str, guess: str) -> tuple[list[str], str, list[str]]:
    """Return a recipient's person and office, as far as it has them, its name and its postal address.

    Pages and emails show only the name, so it should be the organization's. It is the *known* one, or else
    the *guess*. Japanese runs in reverse, from the honorific upwards.
    """
    end = next((number for number, line in enumerate(lines, 1) if has_honorific(line)), 0)
    head = list(reversed(lines[:end])) if end else list(lines)
    index = next(
        (number for number, line in enumerate(head[:3]) if known in {line, strip_honorific(line)}), 0
    )
    if end:
        index = index or _find_japanese_organization(head)
        return head[:index], head[index], [*reversed(head[index + 1 :]), *lines[end:]]
    index = index or head.index(guess)
    return head[:index], head[index], head[index + 1 :]


def _find_japanese_organization(lines: Sequence[str]) -> int:
    """Return the index of the organization's name in an address that is read upwards, or else 0.

    Above a person, any line that is neither postal nor a job title may be that name.
    """
    if ORGANIZATION.search(lines[0]):
        return 0
    above = enumerate(takewhile(lambda line: not CONTACT.search(line), lines[1:3]), 1)
    names = {number: line for number, line in above if not JOB_TITLE.search(line)}
    found = [number for number, line in names.items() if ORGANIZATION.search(line)]
    if not (found or lines[0].endswith(("御中", "各位"))):
        found = [
            number
            for number, line in names.items()
            if not (PERSONAL_OFFICE.fullmatch(line) or _PLACE.search(line))
        ]
    return max(found, default=0)


def _find_organization(lines: Sequence[str]) -> int:
    """Return the index of the organization's name, which may follow a person and an office, or else 0.

    An attention line stands beside that name, so it is the name only if nothing else can be.
    """
    for number, line in enumerate(lines[:3]):
        if is_japanese(line) or CONTACT.search(line):
            break
        if ATTENTION.match(line):
            continue
        is_below_attention = number == 1 and ATTENTION.match(lines[0])
        is_name = is_below_attention or ORGANIZATION.search(line) or PUBLIC_BODY.search(line)
        if (is_name or _is_employer(lines, number)) and not JOB_TITLE.search(line):
            return number
    return 0


def _is_employer(lines: Sequence[str], number: int) -> bool:
    """Return True if the line follows a person's job title and is not postal.

    An unknown title is recognized by its position, if a street follows the line. Without a street, a single
    word or a line with a comma may be a town.
    """
    line = lines[number]
    if not number or _PLACE.search(line) or _POSTAL_LINE.match(line) or _TITLE.match(line):
        return False
    is_below_title = bool(_TITLE.search(lines[number - 1]))
    if any(map(_POSTAL_LINE.match, lines[number + 1 : number + 2])):
        return is_below_title or (number == 2 and bool(ADDRESSED.match(lines[0])))
    return is_below_title and " " in line and "," not in line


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
