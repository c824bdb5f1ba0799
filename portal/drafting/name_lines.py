"""Guess which line of an address block names its recipient. No I/O."""

import re
from collections.abc import Sequence
from itertools import takewhile
from typing import Final

from portal.core.i18n.salutations import PERSON_HONORIFIC, add_honorific
from portal.core.letter.address_blocks import PERSONAL_OFFICE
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
_LEGAL_FORM: Final = re.compile(
    r" (?:ltd|limited|inc|llc|llp|plc|pbc|gmbh|corp|corporation|k\.k|s\.a)\.?,?$", re.IGNORECASE
)
_DEPARTMENT: Final = re.compile(r"\b(?:department|dept\.?|division|section|team|unit)$", re.IGNORECASE)
_ASIDE: Final = re.compile(r"c/o |[(（][^)）]*[)）]$", re.IGNORECASE)
"""A line that is wholly in brackets, such as a minister's portfolio, or that names an intermediary."""
_JAPANESE: Final = re.compile(r"[\u3040-\u30ff\u3400-\u9fff\uff66-\uff9f]")


def find_name_lines(recipients: Sequence[Sequence[str]]) -> list[str]:
    """Return the line that names each recipient: its organization, or its person if another shares that."""
    heads = [order_from_person(lines)[0] for lines in recipients]
    found = [
        head[_find_japanese_organization(head) if has_honorific(head[0]) else _find_organization(head)]
        for head in heads
    ]
    return [name if found.count(name) == 1 else head[0] for name, head in zip(found, heads, strict=True)]


def is_better_name(guess: str, stored: str) -> bool:
    """Return True if *guess* names a recipient better than the line that an earlier release *stored*."""
    return bool(_ASIDE.match(stored) or _DEPARTMENT.search(stored)) or is_company(guess)


def order_from_person(lines: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the lines from the person to the place, and any others. Japanese runs up from the honorific."""
    end = next((number for number, line in enumerate(lines, 1) if has_honorific(line)), 0)
    return (list(reversed(lines[:end])), list(lines[end:])) if end else (list(lines), [])


def has_honorific(line: str) -> bool:
    """Return True if *line* ends with a Japanese honorific."""
    return add_honorific(line, "ja", PERSON_HONORIFIC) == line


def _find_japanese_organization(lines: Sequence[str]) -> int:
    """Return the index of the organization's name in an address that is read upwards, or else 0.

    Above a person, any line that is neither postal nor a job title may be that name.
    """
    if ORGANIZATION.search(lines[0]):
        return 0
    above = enumerate(takewhile(lambda line: not CONTACT.search(line), lines[1:3]), 1)
    names = {number: line for number, line in above if not (JOB_TITLE.search(line) or _ASIDE.match(line))}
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

    A line with a legal form is preferred. An attention line or a department stands beside the name, so it is
    the name only if nothing else can be.
    """
    head = list(takewhile(lambda line: not (_JAPANESE.search(line) or CONTACT.search(line)), lines[:4]))
    if companies := [number for number, line in enumerate(head) if is_company(line)]:
        return companies[0]
    for number, line in enumerate(head[:3]):
        if ATTENTION.match(line) or _is_department(head, number):
            continue
        is_below_attention = number == 1 and ATTENTION.match(lines[0])
        is_owner = is_below_attention or (number and _is_department(head, number - 1))
        is_name = is_owner or ORGANIZATION.search(line) or PUBLIC_BODY.search(line)
        if (is_name or _is_employer(lines, number)) and not JOB_TITLE.search(line):
            return number
    return 0


def is_company(line: str) -> bool:
    """Return True if *line* ends with a legal form, and does not name an intermediary."""
    return bool(_LEGAL_FORM.search(line)) and not (_ASIDE.match(line) or ATTENTION.match(line))


def _is_department(lines: Sequence[str], number: int) -> bool:
    """Return True for a line such as "Legal Department", unless a place follows it."""
    below = lines[number + 1 : number + 2]
    is_above_name = any(not (_PLACE.search(line) or "," in line) for line in below)
    return is_above_name and bool(_DEPARTMENT.search(lines[number]))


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
