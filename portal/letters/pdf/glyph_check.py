"""Names that no typeface of the letter has, found before the letter takes its number. Pure.

Texts are checked when they are typed; a name may be older than that check, or come from an identity provider.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, Literal

from portal.lib.pdf.text.font_fallback import unprintable

_NAMED: Final = (
    "association",
    "addressee",
    "delivery",
    "subject",
    "signatories",
    "exhibits",
    "countersignatures",
)
_STYLES: Final[tuple[Literal["serif", "serif-bold", "sans"], ...]] = ("serif", "serif-bold", "sans")


def unprintable_name(record: Mapping[str, Any]) -> tuple[str, str] | None:
    """The first name or title in a record that cannot be printed, and the character as ``U+1F3AC``."""
    for text in _texts([record[part] for part in _NAMED]):
        if text.isascii() and text.isprintable():
            continue
        code = next(filter(None, (unprintable(text, style) for style in _STYLES)), None)
        if code is not None:
            return text, code
    return None


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping | list | tuple):
        for inner in value.values() if isinstance(value, Mapping) else value:
            yield from _texts(inner)
