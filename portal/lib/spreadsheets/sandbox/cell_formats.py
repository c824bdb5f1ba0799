"""What people see in a cell where python-calamine gives less: errors, and zeros in front of numbers."""

from __future__ import annotations

import re

from .safe_xml import Attributes, local, parse

_ERROR = re.compile(rb'(<c\s[^<>]*\bt=)"e"')
_NUMBER = re.compile(rb'(<c r="[A-Z]+[0-9]+") s="([0-9]+)"(?: t="n")?><v>([0-9]+)</v>')
_ZEROS = re.compile("0{2,20}")


def padded_styles(styles: bytes) -> dict[bytes, int]:
    """The styles (by number) that show at least so many digits, as for codes: format ``00000``."""
    if b'Code="00' not in styles:
        return {}
    formats: dict[str | None, int] = {}
    found: dict[bytes, int] = {}
    inside = [""]
    number = 0

    def start(name: str, about: Attributes) -> None:
        nonlocal number
        code = about.get("formatCode", "")
        if _ZEROS.fullmatch(code):
            formats[about.get("numFmtId")] = len(code)
        elif local(name) == "xf" and inside[-1] == "cellXfs":
            if about.get("numFmtId") in formats:
                found[str(number).encode()] = formats[about.get("numFmtId")]
            number += 1
        inside.append(local(name))

    parse([styles], start, lambda _name: inside.pop())
    return found


def as_shown(sheet: bytes, padded: dict[bytes, int]) -> bytes:
    """The XML of a sheet with errors such as #REF!, and numbers of *padded* styles, as texts."""

    def pad(found: re.Match[bytes]) -> bytes:
        if found[2] not in padded:
            return found[0]
        return b'%s t="str"><v>%s</v>' % (found[1], found[3].zfill(padded[found[2]]))

    sheet = _ERROR.sub(rb'\1"str"', sheet)
    return _NUMBER.sub(pad, sheet) if padded else sheet
