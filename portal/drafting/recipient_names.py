"""Name a letter's recipients for pages, emails and drafted texts. No I/O.

Each recipient has a short name: the one that staff chose for its exact lines, or else a suggestion. The names
decide nothing, and are neither signed nor printed in the letter.
"""

from collections.abc import Mapping, Sequence
from itertools import takewhile

from portal.core.i18n.messages import LANGUAGES, get_localized_text
from portal.core.i18n.salutations import join_names, strip_honorific
from portal.core.letter.address_blocks import AGENT_LABELS, get_block, split_recipients
from portal.core.letter.addressee import Addressee, ShortNames
from portal.drafting.name_lines import find_name_lines, is_better_name


def name_recipients(
    addressee: Addressee, chosen: ShortNames, *, has_honorifics: bool = True
) -> dict[str, str]:
    """Return the short names of all the recipients as one phrase, by language. A statement has none."""
    phrases = {}
    for code in (*LANGUAGES, *addressee.get("blocks", ())):
        if names := list_short_names(addressee, chosen, code):
            phrases[code] = join_names(names if has_honorifics else [*map(strip_honorific, names)], code)
    return phrases


def list_short_names(addressee: Addressee, chosen: ShortNames, language: str) -> list[str]:
    """Return each recipient's short name, from the block in *language* unless another has more recipients."""
    versions = {code: suggest_names(addressee, code) for code in _list_languages(addressee)}
    fullest = max([get_localized_text(versions, language) or {}, *versions.values()], key=len)
    return apply_chosen_names(fullest, chosen, language)


def suggest_names(addressee: Addressee, language: str) -> dict[str, str]:
    """Return a name for each recipient that *language* prints, by its key in `ShortNames`.

    The main recipient's is its stored name, which staff may have typed, unless its block shows a better one.
    """
    recipients = [*map(_omit_agent, split_recipients(get_block(addressee, language)["lines"]))]
    names = find_name_lines(recipients)
    stored = get_localized_text(addressee["names"], language)
    if names and stored:
        is_printed = any(stored in {line, strip_honorific(line)} for line in recipients[0])
        if not addressee.get("blocks") or (is_printed and not is_better_name(names[0], stored)):
            names[0] = stored
    return dict(zip(map("\n".join, recipients), names, strict=True))


def apply_chosen_names(suggested: Mapping[str, str], chosen: ShortNames, language: str) -> list[str]:
    """Return the *suggested* names with staff's choices, which apply to the same lines in any language."""
    return [
        get_localized_text({code: names.get(key) for code, names in chosen.items()}, language) or name
        for key, name in suggested.items()
    ]


def _list_languages(addressee: Addressee) -> list[str]:
    """Return the languages that have a block, and those of any name that no block prints."""
    written = {code: block["lines"] for code, block in addressee.get("blocks", {}).items() if block["lines"]}
    text = "\n".join(line for lines in written.values() for line in lines)
    return [*written, *(code for code, name in addressee["names"].items() if name not in text)]


def _omit_agent(lines: Sequence[str]) -> list[str]:
    """Remove the agent for service, which a frame adds to the case's address."""
    return list(takewhile(lambda line: not line.startswith(AGENT_LABELS), lines)) or list(lines)
