"""Tell a corrected spelling of a recipient's name from another person or organization. No database access."""

import re
from collections.abc import Iterator, Sequence
from difflib import SequenceMatcher
from typing import Final

from portal.core.i18n.salutations import strip_honorific
from portal.core.letter.address_blocks import get_block, list_block_languages, split_recipients
from portal.core.letter.addressee import TEXT_KEYS, Addressee
from portal.core.letter.recipient_lines import list_recipient_blocks
from portal.drafting.imports.conventions import ADDRESSED, JOB_TITLE, ORGANIZATION
from portal.drafting.name_lines import PUBLIC_BODY
from portal.lib.name_changes import POST_NOMINAL, NameChange, compare_spellings, split_name

_OTHER_TITLE: Final = re.compile(
    r"\b(?:minister|commissioner|mayor|editor|publisher|registrar|clerk|governor|ambassador|principal"
    r"|lead|advis[eo]r|assistant|coordinator|administrator|attorney|solicitor|owner|[es]?vp|c[fil]o)\b"
    r"|大臣|長官|[部課局室係集]長|担当|主任",
    re.IGNORECASE,
)
_PERSONAL_NAME: Final = re.compile(r"(?!The )[A-Z][\w.’'-]*(?: [A-Z][\w.’'-]*){1,2}")
_FORWARDING: Final = re.compile(r"\bc/o\b|\bcare of\b|気付|様方", re.IGNORECASE)
_SEPARATOR: Final = re.compile(
    rf", (?!(?:inc|incorporated|ltd|limited|llc)\b|{POST_NOMINAL})| at ", re.IGNORECASE
)
_UNIT: Final = (
    r"(?:(?:level|floor|suite|ste|unit|room|flat|building|block)\.? #?[a-z]?\d[\w-]*|(?:\d+\w*|ground) floor)"
)
_STREET: Final = re.compile(
    rf"^(?:{_UNIT} )?\d[\w/–-]*,? (?:\S+ ){{0,4}}(?:street|st|road|rd|avenue|ave|lane|ln|drive|dr|way"
    r"|boulevard|blvd|place|pl|square|sq|court|terrace|crescent|close|row|quay|wharf|parade|parkway|pkwy|hwy"
    r"|highway|loop|plaza|circle|gardens|park|hill|walk|mews|gate|broadway|strand|embankment|rue|quai)\b"
    r"|^(?:\S+ ){0,2}\S*(?:stra(?:ß|ss)e|str\.|weg|platz|allee|gasse|gatan|vägen|gade|vej|gata|straat|laan"
    r"|gracht|katu) \d|^(?:via|viale|piazza|calle|avenida|paseo|plaza|rua|rue|avenue|ul\.) \D+\d"
    r"|^(?:g?\.?p\.? ?o\.? box|(?:locked|private) bag|postfach) \w*\d|^\d+(?:-\d+){1,2} \S+$"
    r"|^(?:〒? ?\d{3}[-－]\d{4} ?)?\S+[市区町村郡]\S*?(?:\d+[-－−ー番]|丁目)",
    re.IGNORECASE,
)
_POSTAL_DETAIL: Final = re.compile(
    rf"^{_UNIT}$|^[\d\W]+$|\b\d{{5}}\b|\d{{3}}[-－]\d{{4}}|\b[a-z]{{1,2}}\d\w? \d[a-z]{{2}}\b"
    r"|(?:ビル|\d ?[階F]|号室)$|^\w{2,3}[都道府県](?:\w+[市区町村])?$",
    re.IGNORECASE,
)
_JAPANESE: Final = re.compile(r"[\u3040-\u9fff]")

type _Names = tuple[list[list[str]], list[list[str]]]
"""The lines that identify each recipient, and those of each person who gets a copy."""


def compare_recipients(before: Addressee, after: Addressee) -> NameChange:
    """Return the largest change to any name in two addressees. Adding or removing a name is ``other``."""
    lists = [(_list_names(before), _list_names(after))] + [
        (_list_block_names(before, code), _list_block_names(after, code))
        for code in list_block_languages(before, after)
    ]
    return max(_compare_lists(old, new) for both in lists for old, new in zip(*both, strict=True))


def _compare_lists(old: Sequence[Sequence[str]], new: Sequence[Sequence[str]]) -> NameChange:
    if len(old) != len(new):
        return NameChange.other
    changes = (
        min((compare_names(name, other) for other in others), default=NameChange.other)
        for pair in zip(old, new, strict=True)
        for names, others in (pair, pair[::-1])
        for name in names
    )
    return max(changes, default=NameChange.same)


def has_moved(before: Addressee, after: Addressee) -> bool:
    """Return True if a recipient has both a wholly different title and a wholly different address."""
    languages = list_block_languages(before, after)
    return any(
        all(SequenceMatcher(None, *pair).ratio() < 0.6 for pair in zip(old, new, strict=True))
        for old, new in zip(_list_posts(before, languages), _list_posts(after, languages), strict=False)
    )


def _list_posts(addressee: Addressee, languages: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield each recipient's job title, and the parts of their address that have a number."""
    offices = _SEPARATOR.split(", ".join((addressee.get("office") or {}).values()))
    main = [*offices, *(line for lines in addressee["address"].values() for line in lines)]
    written = (lines for code in languages for lines in split_recipients(get_block(addressee, code)["lines"]))
    for block in (main, *list_recipient_blocks(addressee), *written):
        parts = _SEPARATOR.split(", ".join(block))
        titles = (one for one in parts if one in offices or _is_job_title(one))
        address = " ".join(part for part in parts if re.search(r"\d", part)).casefold()
        yield "".join(titles).casefold(), re.sub(r" (?:street|road|avenue)\b", "", address)


def _list_names(addressee: Addressee) -> _Names:
    """Return the names in the addressee's fields."""
    names, offices, people = (list((addressee.get(key) or {}).values()) for key in TEXT_KEYS)
    has_person = bool(people) or any(map(ADDRESSED.match, names))
    # Unless a person is named, the office says who is meant.
    main = [*names, *people, *(_find_names(offices, has_person=True) if has_person else offices)]
    for lines in addressee["address"].values():
        main += _find_names(lines, has_person=has_person)
    others = map(_find_entry_names, addressee.get("recipients", ()))
    return [main, *others], list(map(_find_entry_names, addressee.get("cc", ())))


def _list_block_names(addressee: Addressee, language: str) -> _Names:
    """Return the names in the block that *language* prints."""
    block, people = get_block(addressee, language), (addressee.get("person") or {}).values()
    recipients = []
    for number, lines in enumerate(split_recipients(block["lines"])):
        has_person = (number > 0 and _is_person(lines[0])) or any(
            line in people or ADDRESSED.match(line) or line.endswith(("様", "殿")) for line in lines
        )
        recipients.append(_find_names(lines, has_person=has_person, has_town=language != "ja"))
    return recipients, list(map(_find_entry_names, block["cc"]))


def _find_entry_names(entry: str) -> list[str]:
    """Return the names in a recipient or copy that is written on one line, which starts with a name."""
    name, *rest = _SEPARATOR.split(entry)
    return [name, *_find_names(rest, has_person=_is_person(name))]


def _is_job_title(part: str) -> bool:
    return bool(JOB_TITLE.search(part) or _OTHER_TITLE.search(part))


def _is_person(name: str) -> bool:
    is_body = ORGANIZATION.search(name) or PUBLIC_BODY.search(name) or _is_job_title(name)
    return bool(ADDRESSED.match(name) or (_PERSONAL_NAME.fullmatch(name) and not is_body))


def _find_names(lines: Sequence[str], *, has_person: bool, has_town: bool = True) -> list[str]:
    """Return the parts of an address that are neither plainly postal nor the job title of a named person.

    What follows the last street is taken for the town and country, except in Japanese, where names come last.
    Without *has_town*, the lines are in Japanese order whatever their script.
    """
    parts = _SEPARATOR.split(", ".join(lines))
    streets = [number for number, part in enumerate(parts) if _STREET.search(part)]
    names = []
    for number, part in enumerate(parts):
        rest = _STREET.sub("", part)
        if ORGANIZATION.search(rest) or _FORWARDING.search(part) or strip_honorific(part) != part:
            is_name = True
        elif number in streets or _POSTAL_DETAIL.search(part):
            is_name = False
        elif ADDRESSED.match(part) or _is_job_title(part):
            is_name = not has_person or bool(ADDRESSED.match(part))
        else:
            is_town = has_town and bool(streets) and number > streets[-1] and not _JAPANESE.search(part)
            is_name = not is_town or bool(PUBLIC_BODY.search(part))
        if is_name and part:
            names.append(part)
    return names


def _split_name(name: str) -> list[str]:
    """Return a name's words as `split_name` does, and also without a person's job title."""
    is_person = ADDRESSED.match(name) or name.endswith(("様", "殿"))
    return split_name(name, lambda text: _OTHER_TITLE.sub("", JOB_TITLE.sub("", text)) if is_person else text)


def compare_names(before: str, after: str) -> NameChange:
    """Return how far two names differ, ignoring titles, accents and the spelling of a legal form."""
    return compare_spellings(before, after, _split_name)
