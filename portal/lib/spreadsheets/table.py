"""What a table is once it is read, how it was read, and why it cannot be. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from portal.core.errors import PortalError
from portal.core.i18n.messages import LazyMessage

MAX_BYTES: Final = 64 << 20


class ReadError(PortalError):
    """A file cannot be read at all. ``line`` and ``column`` count from 1; 0 where no place can be named."""

    status = 422
    code = "unreadable-file"

    def __init__(self, sentence: LazyMessage, *, line: int = 0, column: int = 0) -> None:
        super().__init__(sentence)
        self.line, self.column = line, column


@dataclass(frozen=True)
class Grid:
    """The cells of a table, a column at a time, all of one length; rows without any content are not in it.

    ``lines`` says which line of the file (from 1) each row is. ``lengths`` says how many cells each row has
    where they differ, as in text; empty for sheets, whose rows are all as long.
    """

    columns: tuple[Sequence[str], ...]
    lines: Sequence[int]
    lengths: Sequence[int] = ()

    def rows(self, first: int, last: int) -> tuple[tuple[str, ...], ...]:
        """Some rows, from 0; *last* is not among them."""
        return tuple(zip(*(column[first:last] for column in self.columns), strict=True))


@dataclass(frozen=True)
class ReadOptions:
    """How a file is read. Whatever is empty is found out; what `open_table` gives back is complete.

    ``encoding`` is ``xlsx`` or ``ods`` for workbooks, whose ``sheet`` is the name of the one read; for text
    it is Python's name of the encoding, and ``separator`` parts the cells.
    """

    encoding: str = ""
    separator: str = ""
    sheet: str = ""


@dataclass(frozen=True)
class Table:
    """What a file holds. ``sheets`` are the names of those that can be chosen, in their order."""

    grid: Grid
    how: ReadOptions
    sheets: tuple[str, ...] = ()
