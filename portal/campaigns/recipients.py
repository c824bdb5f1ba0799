"""Further recipients and cc entries: lines of plain text that are stored with a campaign's addressee."""

from collections.abc import Sequence
from typing import Final

from portal.campaigns.address_blocks import normalize_blocks, update_blocks
from portal.core.errors import FieldError
from portal.core.i18n.messages import msg
from portal.core.letter.address_blocks import split_recipients
from portal.core.letter.addressee import LIST_KEYS, Addressee, FurtherRecipients
from portal.core.letter.recipient_lines import get_recipient_lines, list_recipient_blocks
from portal.members.registry.printing import check_address, check_printable

_DETAILS: Final = ("office", "person", "email")
MAX_RECIPIENTS: Final = 21
MAX_COPIES: Final = 20
MAX_LENGTH: Final = 200


def get_recipient_lists(addressee: Addressee) -> FurtherRecipients:
    """Return the addressee's ``recipients`` and ``cc``, omitting a list that is empty."""
    lists: FurtherRecipients = {}
    for key in LIST_KEYS:
        if addressee.get(key):
            lists[key] = list(addressee[key])
    return lists


def parse_recipients(text: str) -> FurtherRecipients:
    """Return the ``recipients`` and ``recipient_lines`` of a text with a blank line between recipients."""
    blocks = split_recipients(" ".join(line.split()) for line in text.splitlines())
    return {"recipients": [", ".join(block) for block in blocks], "recipient_lines": blocks}


def format_recipients(addressee: Addressee) -> str:
    """Return the further recipients as the text that `parse_recipients` reads."""
    return "\n\n".join("\n".join(block) for block in list_recipient_blocks(addressee))


def list_address_lines(addressee: Addressee) -> list[str]:
    """Return the distinct lines of the address blocks in all languages, then any others of the fields."""
    texts = (addressee.get("person") or {}, addressee.get("office") or {}, addressee.get("names") or {})
    lines = [text[code] for text in texts for code in sorted(text)]
    lines += [line for _, address in sorted((addressee.get("address") or {}).items()) for line in address]
    written = [line for _, block in sorted(addressee.get("blocks", {}).items()) for line in block["lines"]]
    text = _remove_spaces(",".join(written))
    lines = [
        line for line in (*lines, *(addressee.get("recipients") or ())) if _remove_spaces(line) not in text
    ]
    return list(dict.fromkeys(filter(None, [*written, *lines])))


def _remove_spaces(text: str) -> str:
    return "".join(text.split())


def normalize_addressee(addressee: Addressee, previous: Addressee | None = None) -> Addressee:
    """Return the addressee as it is stored, without blank entries or empty lists.

    A list that *addressee* does not mention is taken from *previous*, so older clients do not erase it.
    Line breaks are retained only for the recipients that they still match.

    If the blocks are omitted or unchanged, they follow any changed field (`update_blocks`). A caller that
    changes a block derives the fields from it, so then every block is stored as given.
    """
    result = addressee.copy()
    for key in LIST_KEYS:
        entered = addressee.get(key, previous.get(key) if previous else None) or ()
        result[key] = [" ".join(line.split()) for line in entered if line.strip()]
        if not result[key]:
            del result[key]
    if previous and "recipient_lines" in previous:
        result.setdefault("recipient_lines", previous["recipient_lines"])
    lines = get_recipient_lines(result)
    result.pop("recipient_lines", None)
    result = {**result, **lines}
    stored = previous.get("blocks", {}) if previous else {}
    blocks = normalize_blocks(result.pop("blocks", stored))
    if previous and blocks and blocks == stored:
        blocks = update_blocks(result, previous)
    return {**result, "blocks": blocks} if blocks else result


def remove_recipients(addressee: Addressee) -> Addressee:
    """Return the addressee of a statement, which retains only ``cc``."""
    return {
        **addressee,
        "names": {},
        "office": None,
        "person": None,
        "address": {},
        "recipients": [],
        "email": None,
    }


def is_name_missing(addressee: Addressee) -> bool:
    """Return True if the addressee has no name and is not that of a statement.

    A statement has ``names == {}`` and no other detail of a recipient. It may have ``cc``.
    """
    if addressee.get("names") != {}:
        return not any(name.strip() for name in addressee.get("names", {}).values())
    written = (block["lines"] for block in addressee.get("blocks", {}).values())
    has_address = any((*(addressee.get("address") or {}).values(), *written))
    return has_address or any(addressee.get(key) for key in (*_DETAILS, "recipients"))


def list_recipient_errors(addressee: Addressee) -> list[FieldError]:
    """Return one error if there are too many recipients or copies, or else one for each unprintable entry.

    The errors of a block are for the fields ``block_<language>`` and ``cc_<language>``.
    """
    blocks, further = addressee.get("blocks", {}), addressee.get("recipients") or []
    counts = [len(split_recipients(block["lines"])) for block in blocks.values() if block["lines"]]
    if max(counts or [len(further) + 1]) > MAX_RECIPIENTS:
        return [FieldError("", msg("A letter can have up to %(n)s recipients.", n=MAX_RECIPIENTS))]
    if max(len(one.get("cc") or ()) for one in (addressee, *blocks.values())) > MAX_COPIES:
        return [
            FieldError(
                "", msg("A letter can be copied to up to %(n)s people or organisations.", n=MAX_COPIES)
            )
        ]
    errors = [error for key in LIST_KEYS for error in list_entry_errors(key, addressee.get(key) or [])]
    for code, block in blocks.items():
        messages = (check_address({code: lines}) for lines in split_recipients(block["lines"]))
        if message := next(filter(None, messages), None):
            errors.append(FieldError(f"block_{code}", message))
        errors += list_entry_errors(f"cc_{code}", block["cc"])
    return errors


def list_entry_errors(field: str, lines: Sequence[str]) -> list[FieldError]:
    """Return an error for each of the *lines* that is too long or cannot be printed."""
    too_long = msg("Use no more than %(n)s characters for each recipient.", n=MAX_LENGTH)
    messages = (too_long if len(line) > MAX_LENGTH else check_printable(line) for line in lines)
    return [FieldError(field, message) for message in messages if message]


def list_addressee_errors(addressee: Addressee) -> list[FieldError]:
    """Return an error for each of the addressee's name, office, person and address that cannot be printed."""
    fields = {
        "addressee": addressee.get("names"),
        "office": addressee.get("office"),
        "person": addressee.get("person"),
    }
    errors = [
        FieldError(f"{field}_{language}", message)
        for field, texts in fields.items()
        for language, text in (texts or {}).items()
        if (message := check_printable(text))
    ]
    if message := check_address(addressee.get("address") or {}):
        errors.append(FieldError("address", message))
    return errors
