"""Read the language column of a list of people."""

from __future__ import annotations

import re
from functools import cache
from typing import Final

from babel import Locale

from portal.core.i18n.messages import LANGUAGES, msg
from portal.core.normalization import fold_text
from portal.lib.tables.schema import TableField

LANGUAGE_FIELD: Final = TableField(
    "language", msg("Language"), ("language", "lang", "preferred language", "言語", "使用言語")
)
_ALIASES: Final = {"jp": "ja", "jpn": "ja", "和文": "ja", "eng": "en", "英文": "en"}


def find_language(text: str) -> str | None:
    """Return the code for a language's name or tag, ignoring a region as in "en-US" or "English (UK)"."""
    codes, key = _get_codes_by_name(), fold_text(text.replace("_", " "))
    return codes.get(key) or codes.get(re.sub(r"[- ][a-z]{2}$| ?\(.*\)$", "", key))


@cache
def _get_codes_by_name() -> dict[str, str]:
    """Return language codes by code and by name in every supported language."""
    codes = _ALIASES | {fold_text(code): code for code in LANGUAGES}
    for code in LANGUAGES:
        for reader in LANGUAGES:
            name = Locale.parse(code, sep="-").get_display_name(Locale.parse(reader, sep="-"))
            codes[fold_text(name or code)] = code
    return codes
