"""Template filters that show a letter's address block and copies, labelled by language where they differ."""

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Final

from markupsafe import Markup

from portal.core.i18n.messages import msg
from portal.core.letter import address_blocks
from portal.core.letter.addressee import Addressee
from portal.web.context import current_language
from portal.web.jinja.filters import get_localized_language_name, join_localized


def _format_versions(
    list_lines: Callable[[Addressee, str], Sequence[str]], addressee: Addressee, languages: Iterable[str] = ()
) -> Markup:
    """Return each distinct version of the lines, or an empty string if there are none.

    *languages* defaults to those of the addressee's blocks, or else to the page's.
    """
    versions: dict[tuple[str, ...], list[str]] = {}
    for code in languages or address_blocks.list_block_languages(addressee) or [current_language()]:
        versions.setdefault(tuple(list_lines(addressee, code)), []).append(code)
    parts = []
    for lines, codes in filter(all, versions.items()):
        text = Markup('<span lang="{}">{}</span>').format(codes[0], Markup("<br>").join(lines))
        if len(versions) > 1:
            names = join_localized(map(get_localized_language_name, codes))
            label = msg("In the %(language)s text:", language=names).render(current_language())
            text = Markup("<small><b>{}</b></small><br>{}").format(label, text)
        parts.append(text)
    return Markup("<br>").join(parts)


ADDRESS_FILTERS: Final = {
    "address_block": partial(_format_versions, address_blocks.list_block_lines),
    "copies": partial(_format_versions, address_blocks.list_copies),
}
