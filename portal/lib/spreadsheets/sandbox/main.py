"""The reading process: one workbook from stdin, an answer on stdout; the wanted sheet is the argument.

It answers as `answer` says, or ``{"refused": code, …}`` with exit status 3.
"""

from __future__ import annotations

import gc
import json
import sys

from . import ods, xlsx
from .safe_zip import Refused, parts_of

SECONDS = 60
MEMORY = 1536 << 20


def main(wanted: str) -> int:
    """Read stdin, answer on stdout."""
    _limit()
    gc.disable()  # nothing here has cycles, and looking for them takes a tenth of the time
    try:
        _read(sys.stdin.buffer.read(), wanted)
    except Refused as refused:
        answer = {"refused": refused.code, **refused.params}
    except MemoryError:
        answer = {"refused": "memory"}
    else:
        return 0
    sys.stdout.buffer.write(b"\n" + json.dumps(answer).encode())
    return 3


def _read(data: bytes, wanted: str) -> None:
    parts = parts_of(data)
    if "xl/workbook.bin" in parts:
        raise Refused("xlsb")
    if "[content_types].xml" in parts and any(name.startswith("xl/") for name in parts):
        xlsx.read(parts, wanted)
    elif "mimetype" in parts and "content.xml" in parts:
        ods.read(parts, wanted)
    else:
        raise Refused("not-a-workbook")


def _limit() -> None:
    import resource

    for what, most in (
        (resource.RLIMIT_AS, MEMORY),
        (resource.RLIMIT_CPU, SECONDS),
        (resource.RLIMIT_CORE, 0),
        (resource.RLIMIT_FSIZE, 0),
    ):
        try:
            resource.setrlimit(what, (most, most))
        except (ValueError, OSError):  # macOS knows no limit of the address space
            continue
