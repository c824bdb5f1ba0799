"""The text of the editor's boxes for addresses and copies, from an addressee or a file. No I/O."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from portal.core.letter.addressee import Addressee
from portal.drafting.address_edits import (
    get_editable_blocks,
)
from portal.drafting.address_fields import is_japanese
from portal.drafting.composition.composer import format_address_with_agent
from portal.drafting.imports.addressees import read_address_block
from portal.drafting.imports.losses import Loss
from portal.drafting.imports.reader import ImportedLetter


def format_boxes(addressee: Addressee, languages: Sequence[str]) -> dict[str, str]:
    """Return the value of each box, by its field name."""
    return {
        name: "\n".join(lines)
        for code, block in get_editable_blocks(addressee, languages).items()
        for name, lines in ((f"block_{code}", block["lines"]), (f"cc_{code}", block["cc"]))
    }


def drop_recipient_notice(imported: ImportedLetter) -> ImportedLetter:
    """Return the letter without the notice that its edited address was not imported."""
    return replace(imported, notices=tuple(one for one in imported.notices if one.loss is not Loss.recipient))


def read_file_boxes(
    imported: ImportedLetter, languages: Sequence[str], brief: Mapping[str, Any]
) -> dict[str, str]:
    """Return the value of each box that the file has, or for an exported file, that was edited in it.

    *languages* are those that the file's texts have in the letter. An agent for service stays in the *brief*.
    """
    block, renamed = read_address_block(imported), dict(zip(imported.texts, languages, strict=True))
    boxes = {f"block_{languages[0]}": block["lines"], f"cc_{languages[0]}": block["cc"]}
    has_own_address = block["lines"] and not imported.source_digest  # Then it also replaces the copies.
    values = {name: "\n".join(lines) for name, lines in boxes.items() if lines or has_own_address}
    for language, text in imported.edited_addresses:
        # Version 2.0 did not mark the language of an address.
        guesses = (code for code in languages if (code == "ja") == is_japanese(text))
        code = renamed.get(language) or next(guesses, languages[0])
        address, *copies = re.split("(?:^|\n)cc: ", text)
        if copies:
            values[f"cc_{code}"] = "\n".join(copies)
        if agent := (brief.get("addressee") or {}).get("agent"):
            lines = format_address_with_agent({code: ()}, agent)[code]
            address = address.replace("\n".join(["", *lines]), "")
        if address.strip():
            values[f"block_{code}"] = address.strip()
    return values
