"""The file that somebody gave, with a column more that says what is wrong in each row. Pure."""

from __future__ import annotations

import csv
import io
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from portal.core.i18n.messages import msg
from portal.lib.spreadsheets.reader import Grid, ReadOptions, open_table
from portal.works.formats.spreadsheet import MAX_ROWS, RowProblem, harmless

HEADING: Final = msg("To mend")


@dataclass(frozen=True)
class Remarked:
    """A file to take along."""

    data: bytes
    mimetype: str
    suffix: str

    def named(self, given: str) -> str:
        """Its name, after that of the file it was made from."""
        return f"{given.rpartition('.')[0] or given}.{self.suffix}"


def write(
    data: bytes, how: ReadOptions, head: int, problems: Sequence[RowProblem], language: str
) -> Remarked:
    """The table of *data*, read as *how* says, its remarks first in each row, in *language*.

    *head* is the row of column names (-1: none). A workbook stays one; text keeps its separator and becomes
    UTF-8 with a mark, which every spreadsheet shows right. No cell is a formula.
    """
    grid = open_table(data, how, max_rows=MAX_ROWS).grid
    said: dict[int, list[str]] = {}
    for one in problems:
        place = f"{one.column}: " if one.column else ""
        said.setdefault(one.line, []).append(place + one.sentence.render(language))
    remarks = [" / ".join(said.get(line, ())) for line in grid.lines]
    if 0 <= head < len(remarks):
        remarks[head] = HEADING.render(language)
    if how.encoding in {"xlsx", "ods"}:
        return Remarked(
            _workbook(remarks, grid),
            "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
            "xlsx",
        )
    return Remarked(_text(_rows(remarks, grid), how.separator or ","), "text/csv", "csv")


def _rows(remarks: Sequence[str], grid: Grid) -> Iterable[tuple[str, ...]]:
    """Each row with its remark, as long as it was: a cell too many is still one in the new file."""
    rows = zip(remarks, *grid.columns, strict=True)
    if not grid.lengths:
        return rows
    return (row[: length + 1] for row, length in zip(rows, grid.lengths, strict=True))


def _text(rows: Iterable[Sequence[str]], separator: str) -> bytes:
    text = io.StringIO(newline="")
    writer = csv.writer(text, delimiter=separator, lineterminator="\r\n")
    writer.writerows([harmless(cell) for cell in row] for row in rows)
    return b"\xef\xbb\xbf" + text.getvalue().encode()


def _workbook(remarks: Sequence[str], grid: Grid) -> bytes:
    import xlsxwriter

    out = io.BytesIO()
    options = {"constant_memory": True, "strings_to_formulas": False, "strings_to_urls": False}
    with xlsxwriter.Workbook(out, options) as book:
        sheet = book.add_worksheet()
        marked = book.add_format({"bg_color": "#FCE4E4", "text_wrap": True})
        sheet.set_column(0, 0, 50)
        for number, row in enumerate(_rows(remarks, grid)):
            for place, cell in enumerate(row):
                if cell:
                    sheet.write_string(number, place, harmless(cell), marked if place == 0 else None)
    return out.getvalue()
