"""The address block and copies that each language of a letter prints. No I/O.

A language prints the block that its author wrote. Where there is none, the addressee's fields compose it.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import groupby
from typing import Any, Final

from portal.core.i18n.messages import SOURCE_LANGUAGE, get_localized_text
from portal.core.i18n.salutations import add_honorific, build_addressee_block
from portal.core.letter.addressee import AddressBlock, Addressee
from portal.core.letter.recipient_lines import join_address_blocks, list_recipient_blocks

AGENT_LABELS: Final = ("Agent for service: ", "送達代理人：")
PERSONAL_OFFICE: Final = re.compile(
    r"(?!(the )?office of).*"
    r"([長役者員士官臣事裁相人]|頭取|代表|担当|会頭|顧問|主任|マネージャー?|ディレクター|オフィサー|カウンセル"
    r"|\b(c[a-z]o|officer|counsel|director|secretary|president|manager|chair\w*))",
    re.IGNORECASE,
)
"""An office that a person holds (代表取締役, 法務部長), as opposed to a body (法務部, 取締役会)."""


def get_block(addressee: Addressee, language: str) -> AddressBlock:
    """Return what *language* prints, in the form in which blocks are stored and edited.

    A language that has neither a block nor a name of its own takes another language's block whole.
    """
    blocks = addressee.get("blocks", {})
    block = blocks.get(language) or blocks.get(_choose_name_language(addressee, language))
    if block and block["lines"]:
        return block
    lines = join_recipients([compose_main_lines(addressee, language), *list_recipient_blocks(addressee)])
    return {"lines": lines, "cc": block["cc"] if block else list(addressee.get("cc") or ())}


def is_same_address(one: Addressee, other: Addressee) -> bool:
    """Return whether both print exactly the same address, or none. Copies are not compared.

    A language that only one of them has is no difference, provided that they share another.
    """
    first, second = map(_list_address_languages, (one, other))
    if shared := first & second:
        return all(get_block(one, code)["lines"] == get_block(other, code)["lines"] for code in shared)
    return not (first or second)


def _list_address_languages(addressee: Addressee) -> set[str]:
    written = {code for code, block in addressee.get("blocks", {}).items() if block["lines"]}
    return written or set(addressee["names"])


def list_block_lines(addressee: Addressee, language: str) -> list[str]:
    """Return the lines of the address block that *language* prints. A statement has none."""
    return join_address_blocks(split_recipients(get_block(addressee, language)["lines"]))


def list_copies(addressee: Addressee, language: str) -> list[str]:
    """Return the copies that *language* prints."""
    return get_block(addressee, language)["cc"]


def list_all_copies(addressee: Addressee) -> list[str]:
    """Return the copies that any language prints."""
    if blocks := addressee.get("blocks"):
        return list(dict.fromkeys(line for code in sorted(blocks) for line in blocks[code]["cc"]))
    return list(addressee.get("cc") or ())


def list_further_recipients(addressee: Addressee, language: str) -> list[list[str]]:
    """Return the lines of each recipient after the first, as *language* prints them."""
    return split_recipients(get_block(addressee, language)["lines"])[1:]


def list_all_further_recipients(addressee: Addressee) -> list[str]:
    """Return the recipients that any language prints after the first, each on one line."""
    if blocks := addressee.get("blocks"):
        others = (lines for code in sorted(blocks) for lines in list_further_recipients(addressee, code))
        return list(dict.fromkeys(map(", ".join, others)))
    return list(addressee.get("recipients") or ())


def list_block_languages(*addressees: Addressee) -> list[str]:
    """Return the languages in which any of the addressees has a block."""
    return sorted({code for addressee in addressees for code in addressee.get("blocks", ())})


def split_recipients(lines: Iterable[str]) -> list[list[str]]:
    """Return the lines of each recipient in a block."""
    return [list(group) for has_text, group in groupby(lines, bool) if has_text]


def join_recipients(recipients: Iterable[Sequence[str]]) -> list[str]:
    """Return the ``lines`` of a block, with a blank line between recipients."""
    return [line for lines in recipients if lines for line in ("", *lines)][1:]


def edit_main_address(
    addressee: Addressee, edit: Callable[[Mapping[str, list[str]]], Mapping[str, list[str]]]
) -> Addressee:
    """Apply *edit*, which maps lines by language, to the postal address and each block's first recipient."""
    result: Addressee = {**addressee, "address": edit(addressee.get("address") or {})}
    for code, block in addressee.get("blocks", {}).items():
        if recipients := split_recipients(block["lines"]):
            lines = join_recipients([edit({code: recipients[0]})[code], *recipients[1:]])
            result["blocks"] = {**result["blocks"], code: {**block, "lines": lines}}
    return result


def compose_main_lines(addressee: Addressee, language: str) -> list[str]:
    """Return the main recipient's lines as the fields compose them.

    Once any language has a block, a field is not filled in from another language that has its own name.
    """
    foreign = set(addressee["names"]) - {_choose_name_language(addressee, language)}

    def select(texts: Mapping[str, Any] | None) -> Any:
        own = (item for item in (texts or {}).items() if not (addressee.get("blocks") and item[0] in foreign))
        return get_localized_text(dict(sorted(own)), language)

    name, office, person = map(select, (addressee["names"], addressee.get("office"), addressee.get("person")))
    lines = arrange_fields(name, office, person, select(addressee.get("address")), language)
    return [line for line, _ in lines]


def arrange_fields(
    name: str, office: str, person: str, address: Iterable[str], language: str
) -> list[tuple[str, bool]]:
    """Return (line, is_name) pairs. Japanese runs from the address to the person, other languages in reverse.

    Layouts from 5 are rendered by this rule, so it must not change.
    """
    name, office, person = name.strip(), office.strip(), person.strip()
    postal = [(str(line), False) for line in address if line]
    if language != "ja":
        return [line for line in ((person, False), (office, False), (name, True), *postal) if line[0]]
    if not person and PERSONAL_OFFICE.fullmatch(office):
        office = add_honorific(office, language, "殿")
    names = build_addressee_block(name, office, person, language)
    # A labelled line, such as "Agent for service: …", starts a note that follows the name.
    start = next((i for i, (line, _) in enumerate(postal) if i and re.search("[:：]", line)), len(postal))
    note = [(line.replace(*AGENT_LABELS), False) for line, _ in postal[start:]]
    return [*postal[:start], *((line, not i) for i, line in enumerate(names)), *note]


def _choose_name_language(addressee: Addressee, language: str) -> str:
    """Return the language of the name that *language* uses."""
    codes = (language, language.partition("-")[0], SOURCE_LANGUAGE, *sorted(addressee["names"]))
    return next((code for code in codes if addressee["names"].get(code)), language)
