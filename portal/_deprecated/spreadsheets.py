"""Functions for reading spreadsheets that the portal no longer calls."""

from __future__ import annotations

import re

from portal.lib.spreadsheets.encodings import decode_text
from portal.lib.spreadsheets.sandbox.cell_formats import read_styles

_ZEROS = re.compile("0{2,20}")


def detect_and_decode(data: bytes) -> tuple[str, str]:
    """Detect the encoding and return (text, encoding name). Raises `ReadError`."""
    decoded = decode_text(data)
    return decoded.text, decoded.encoding


def find_padded_styles(styles: bytes) -> dict[bytes, int]:
    """Map the index of each zero-padded style (format ``00000``, used for codes) to its width."""
    return {style: len(code) for style, code in read_styles(styles).codes.items() if _ZEROS.fullmatch(code)}
