"""Join a creator's name that a list splits into columns for the family name and the given name."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Sequence
from typing import Final

from portal.table_imports.tables.values.text import fold_text, is_placeholder

_FAMILY: Final = re.compile(r"(?:last|family)(?:name)?|surname|姓")
_GIVEN: Final = re.compile(r"(?:first|given)(?:name)?|forename|名(?=\d*$)")


def iter_name_pairs(headings: Sequence[str]) -> Iterator[tuple[str, int, int]]:
    """Yield what two headings have in common, and the positions of the family name and the given name."""
    folded = [fold_text(heading) for heading in headings]
    family, given = (
        {part.sub("", text): position for position, text in enumerate(folded) if part.search(text)}
        for part in (_FAMILY, _GIVEN)
    )
    return ((rest, position, given[rest]) for rest, position in family.items() if rest in given)


def join_name(family: str, given: str) -> str:
    """Return the full name, with the family name first in East Asian scripts."""
    parts = [part.strip() for part in (family, given) if part.isalpha() or not is_placeholder(part)]
    is_east_asian = any(unicodedata.east_asian_width(char) in {"W", "H"} for char in family)
    return " ".join(parts if is_east_asian else reversed(parts)).strip()
