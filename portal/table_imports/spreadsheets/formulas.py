"""Prevent formula injection in exported CSV files."""

import re
from typing import Final

_FORMULA_START: Final = re.compile(r"'*[=+\-@\t\r＝＋－＠]")


def escape_formula(text: str) -> str:
    """Prefix an apostrophe to text that a spreadsheet would run as a formula. The importers remove it."""
    return f"'{text}" if _FORMULA_START.match(text) else text
