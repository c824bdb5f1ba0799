"""What the reading process answers: a line about the table, then its columns as text, some rows at a time.

Each block is a line of JSON, ``[the rows' numbers, [bytes of each column]]``, and the columns: their texts
joined by U+0000, in UTF-8.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from datetime import date, datetime, time
from itertools import compress
from typing import Any

from .safe_zip import Refused

BLOCK = 5_000
"""Rows of a block."""
TOP = 50
"""Rows of a sheet by which it is chosen."""
SEPARATOR = "\0"


class Answer:
    """Writes a table to stdout; ``room`` is how many characters it may have in all."""

    def __init__(self, kind: str, sheet: str, sheets: Sequence[str], room: int) -> None:
        self.about = {"kind": kind, "sheet": sheet, "sheets": sheets}
        self.room = room
        self.begun = False

    def block(self, numbers: Sequence[int], columns: Sequence[Sequence[str]]) -> None:
        """Write some rows, which have these *numbers* in the file; blank ones are left out."""
        if not any("" not in column for column in columns):
            filled = [bool(text.strip()) for text in map("".join, zip(*columns, strict=True))]
            if not all(filled):
                numbers = list(compress(numbers, filled))
                columns = [list(compress(column, filled)) for column in columns]
        if not numbers:
            return
        texts = [self._joined(column) for column in columns]
        if not self.begun:
            self._line(self.about)
            self.begun = True
        self._line([list(numbers), [len(text) for text in texts]])
        for text in texts:
            sys.stdout.buffer.write(text)

    def finish(self) -> None:
        """All rows are written. Raises `Refused` where there was none."""
        if not self.begun:
            raise Refused("empty")

    def _joined(self, column: Sequence[str]) -> bytes:
        self.room -= sum(map(len, column)) + len(column)
        if self.room < 0:
            raise Refused("memory")
        text = SEPARATOR.join(column)
        if text.count(SEPARATOR) != len(column) - 1:  # workbooks can spell any character, even this one
            text = SEPARATOR.join(cell.replace(SEPARATOR, "\ufffd") for cell in column)
        return text.encode("utf-8", "replace")

    @staticmethod
    def _line(value: object) -> None:
        sys.stdout.buffer.write(json.dumps(value).encode() + b"\n")


def room_for(inflated: int) -> int:
    """Characters that a table may have whose file unpacks to *inflated* bytes.

    One text can be said to stand in many cells; real tables do not gain much by that.
    """
    return (16 << 20) + 4 * inflated


def choose(sheets: Sequence[tuple[str, int]], wanted: str) -> int:
    """Which sheet is read, of their names and how many cells stand side by side near their top.

    It is the one that is *wanted*; else the first with three cells in a row, else with two, else any:
    a cover or notes have fewer. Raises `Refused`.
    """
    if not sheets:
        raise Refused("empty")
    names = [name for name, _ in sheets]
    if wanted:
        if wanted not in names:
            raise Refused("no-sheet", name=wanted, names=", ".join(names))
        return names.index(wanted)
    widths = [min(width, 3) for _, width in sheets]
    return widths.index(max(widths))


def shown(cell: Any) -> str:
    """A cell as a person sees it: whole numbers without a point, dates as ISO 8601."""
    if isinstance(cell, str):
        return cell
    if isinstance(cell, bool):
        return "TRUE" if cell else "FALSE"
    if isinstance(cell, float):
        return str(int(cell)) if cell.is_integer() and abs(cell) < 1e15 else f"{cell:.15g}"
    if isinstance(cell, datetime):
        midnight = cell.time() == time(0)
        return cell.date().isoformat() if midnight else cell.isoformat(sep=" ")
    if isinstance(cell, date | time):
        return cell.isoformat()
    return str(cell)
