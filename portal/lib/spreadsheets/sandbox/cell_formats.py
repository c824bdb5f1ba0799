"""Preserve what python-calamine drops from cells: error values and leading zeros."""

from __future__ import annotations

import re

from .safe_xml import Attributes, local_name, parse_xml

_ERROR = re.compile(rb'(<c\s[^<>]*\bt=)"e"')
_NUMBER = re.compile(rb'(<c r="[A-Z]+[0-9]+") s="([0-9]+)"(?: t="n")?><v>([0-9]+)</v>')
_ZEROS = re.compile("0{2,20}")


def find_padded_styles(styles: bytes) -> dict[bytes, int]:
    """Map the index of each zero-padded style (format ``00000``, used for codes) to its width."""
    if b'Code="00' not in styles:
        return {}
    formats: dict[str | None, int] = {}
    widths: dict[bytes, int] = {}
    stack = [""]
    number = 0

    def start(name: str, attributes: Attributes) -> None:
        nonlocal number
        code = attributes.get("formatCode", "")
        if _ZEROS.fullmatch(code):
            formats[attributes.get("numFmtId")] = len(code)
        elif local_name(name) == "xf" and stack[-1] == "cellXfs":
            if attributes.get("numFmtId") in formats:
                widths[str(number).encode()] = formats[attributes.get("numFmtId")]
            number += 1
        stack.append(local_name(name))

    parse_xml([styles], start, lambda _name: stack.pop())
    return widths


def preserve_displayed_values(sheet: bytes, padded: dict[bytes, int]) -> bytes:
    """Rewrite a sheet's XML so that errors such as #REF! and *padded* numbers become strings."""

    def pad(match: re.Match[bytes]) -> bytes:
        if match[2] not in padded:
            return match[0]
        return b'%s t="str"><v>%s</v>' % (match[1], match[3].zfill(padded[match[2]]))

    sheet = _ERROR.sub(rb'\1"str"', sheet)
    return _NUMBER.sub(pad, sheet) if padded else sheet
