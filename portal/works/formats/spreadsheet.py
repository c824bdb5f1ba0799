"""Works lists as files: read, told what is what, checked; and written for spreadsheets. Pure.

Reading never half-succeeds in silence: either the file cannot be read at all (`ReadError`, with the
place), or every row is either among ``rows`` or named in ``problems``.
"""

from __future__ import annotations

import csv
import io
import re
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Any, Final

from portal.core.errors import FieldError
from portal.core.gc_pause import no_search_for_cycles
from portal.core.i18n.messages import LazyMessage, msg
from portal.lib.spreadsheets.reader import MAX_BYTES, Grid, ReadError, ReadOptions, open_table
from portal.lib.spreadsheets.writer import workbook
from portal.works.fields.columns import (
    HEADINGS,
    LOOK_AT,
    Column,
    ColumnMapping,
    Remembered,
    find_mapping,
    mapping_of,
    normalize_header,
)
from portal.works.fields.identifiers import NAMES, Scheme
from portal.works.fields.territories import written
from portal.works.fields.validation import WorkColumns, works_from
from portal.works.fields.work import WorkRow, in_cell, percent
from portal.works.formats import column_detection

__all__ = [
    "MAX_BYTES",
    "MAX_ROWS",
    "SMALL_ROWS",
    "Column",
    "ColumnMapping",
    "ReadError",
    "ReadOptions",
    "ReadResult",
    "RowProblem",
    "Told",
    "Unread",
    "Wanted",
    "counted",
    "csv_file",
    "harmless",
    "is_small",
    "read",
    "silent",
    "template_csv",
    "wanted_from",
    "write_csv",
    "write_xlsx",
]

MAX_ROWS: Final = 100_000
SMALL_ROWS: Final = 2_000
SMALL_BYTES: Final = 512 << 10
MAX_PROBLEMS: Final = 20_000
"""Further problems are counted but not described: nobody reads them, and they would fill the memory."""
MAX_UNREAD: Final = 2_000
"""So many rows can wait to be mended by hand; who has more mends the file."""


NO_TITLES: Final = msg(
    "No column says that it holds titles. Call one “%(ja)s” or “%(en)s”; the template has the others.",
    ja=HEADINGS[Column.title_main][1],
    en=HEADINGS[Column.title_main][0],
)
"""For whoever cannot be asked which column it is."""


@dataclass(frozen=True)
class RowProblem:
    """Something wrong in a row, which is therefore not among the works.

    ``line`` counts from 1, ``column`` is its name in the file, ``holds`` what it holds (None: the whole row).
    """

    line: int
    column: str
    sentence: LazyMessage
    holds: Column | None = None

    def as_problem(self) -> FieldError:
        """The problem as the whole portal reports them (in English where it is no page)."""
        return FieldError(f"line {self.line}, column {self.column}", self.sentence)


@dataclass(frozen=True)
class Unread:
    """A row with something wrong, as its texts stand in the file, to be mended by hand."""

    line: int
    cells: Mapping[Column, str]


@dataclass(frozen=True)
class Wanted:
    """How somebody says a file is to be read; whatever is not said is found out.

    ``head`` is the row of the column names (from 0 among the rows with content; -1: there is none),
    ``columns`` what the columns hold, by position, ``remembered`` what was said of other files.
    """

    how: ReadOptions = field(default_factory=ReadOptions)
    head: int | None = None
    columns: Mapping[int, Column | None] | None = None
    remembered: Remembered = field(default_factory=dict)

    def as_json(self) -> dict[str, Any]:
        """What is said about this file, as JSON; `wanted_from` gives it back (but for what is remembered)."""
        columns = None
        if self.columns is not None:
            columns = [[place, column.value if column else None] for place, column in self.columns.items()]
        return {
            "how": [self.how.encoding, self.how.separator, self.how.sheet],
            "head": self.head,
            "columns": columns,
        }


def wanted_from(value: Mapping[str, Any], remembered: Remembered) -> Wanted:
    """The `Wanted` of its JSON."""
    columns = value["columns"]
    if columns is not None:
        columns = {place: Column(column) if column else None for place, column in columns}
    return Wanted(ReadOptions(*value["how"]), value["head"], columns, remembered)


@dataclass(frozen=True)
class ReadResult:
    """What a file holds.

    ``rows`` are the good ones; ``left_out`` is how many rows have problems and are not among them, of
    which ``unread`` has the texts (of at most `MAX_UNREAD`). ``top`` are the first rows as they stand. Where
    ``mapping`` has no column of titles nothing is read: somebody has to say which it is.
    """

    rows: WorkColumns
    problems: tuple[RowProblem, ...]
    unread: tuple[Unread, ...]
    mapping: ColumnMapping
    left_out: int
    how: ReadOptions
    sheets: tuple[str, ...]
    top: tuple[tuple[str, ...], ...]


Told = Callable[[int, int], None]
"""Told how many of how many rows are done, now and then."""
BLOCK: Final = 10_000
"""Rows that are checked at once."""
TOP: Final = 12
"""Rows of a file that are shown as they stand."""


def silent(_done: int, _total: int) -> None:
    """Tell nobody."""


def is_small(data: bytes) -> bool:
    """Whether a file is read while one waits: at most 512 KB, and about 2,000 rows.

    A workbook is looked through only as far as so many rows can reach: twelve cells take about a kilobyte.
    """
    if len(data) > SMALL_BYTES:
        return False
    if not data.startswith(b"PK"):
        return data.count(b"\n") + data.count(b"\r") // 2 <= SMALL_ROWS + 1
    most = SMALL_ROWS << 10
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            if sum(part.file_size for part in archive.infolist()) > most:
                return False
            sheets = [n for n in archive.namelist() if n.startswith("xl/worksheets/") or n == "content.xml"]
            return all(_rows_in(archive, name, most) <= SMALL_ROWS + 1 for name in sheets)
    except (zipfile.BadZipFile, zlib.error, ValueError, OSError, EOFError, NotImplementedError, RuntimeError):
        return True  # it cannot be read, which is said at once


def _rows_in(archive: zipfile.ZipFile, name: str, most: int) -> int:
    with archive.open(name) as sheet:
        text = sheet.read(most)
    return text.count(b"<row") + text.count(b"<table:table-row")


@no_search_for_cycles()
def read(data: bytes, told: Told = silent, wanted: Wanted | None = None) -> ReadResult:
    """Read a works list: a table of any kind that `portal.lib.spreadsheets.reader` opens, at most 64 MB.

    *told* hears how many rows are checked. Raises `ReadError` where it cannot be read at all.
    """
    wanted = wanted or Wanted()
    table = open_table(data, wanted.how, max_rows=MAX_ROWS)
    mapping = _mapping(table.grid, wanted)
    first = mapping.row + 1
    total = len(table.grid.lines) - first
    if total > MAX_ROWS:
        raise ReadError(
            msg("The file has more than %(most)s rows. Divide it.", most=MAX_ROWS), line=MAX_ROWS + 1
        )
    if total <= 0:
        last = table.grid.lines[mapping.row] if mapping.row >= 0 else 0
        raise ReadError(msg("There is no row below the column names."), line=last + 1, column=1)
    found = _Found()
    for start in range(first, first + total, BLOCK) if mapping.has_title else ():
        told(start - first, total)
        _check(table.grid, mapping, slice(start, min(start + BLOCK, first + total)), found)
    told(total, total)
    return ReadResult(
        WorkColumns.joined(found.works),
        tuple(found.problems),
        tuple(found.unread),
        mapping,
        found.left_out,
        table.how,
        table.sheets,
        table.grid.rows(0, TOP),
    )


def _mapping(grid: Grid, wanted: Wanted) -> ColumnMapping:
    """Which column holds what: as somebody says, as the names say, as the values say."""
    top = grid.rows(0, LOOK_AT)
    if wanted.head is None:
        found = find_mapping(top, wanted.remembered)
        if found is None:
            found = column_detection.without_names(grid.columns)
    elif wanted.head < 0:
        found = column_detection.without_names(grid.columns)
    else:
        head = min(wanted.head, len(top) - 1)
        found = mapping_of(head, top[head], top[head - 1] if head else (), wanted.remembered)
    if wanted.columns is not None:
        columns = tuple(wanted.columns.get(place) for place in range(len(found.names)))
        return ColumnMapping(found.row, found.names, columns)
    refused = {name for name, column in wanted.remembered.items() if column is None}
    apart = frozenset(
        place for place, name in enumerate(found.names) if name and normalize_header(name) in refused
    )
    return column_detection.by_values(found, grid.columns, apart)


@dataclass
class _Found:
    works: list[WorkColumns] = field(default_factory=list)
    problems: list[RowProblem] = field(default_factory=list)
    unread: list[Unread] = field(default_factory=list)
    left_out: int = 0


def _check(grid: Grid, mapping: ColumnMapping, rows: slice, found: _Found) -> None:
    """Read some rows, into *found*."""
    lines = grid.lines[rows]
    cells = {
        column: grid.columns[place][rows]
        for place, column in enumerate(mapping.columns)
        if column is not None
    }
    names = dict(reversed([(column, name) for name, column in mapping.taken]))
    wrong: dict[int, list[RowProblem]] = {}

    def report(place: int, column: Column, sentence: LazyMessage) -> None:
        name = names.get(column) or HEADINGS[column][0]
        wrong.setdefault(place, []).append(RowProblem(lines[place], name, sentence, column))

    works, right = works_from(cells, lines, report)
    named = grid.lengths[mapping.row] if grid.lengths and mapping.row >= 0 else len(mapping.names)
    for place, length in enumerate(grid.lengths[rows]):
        if length > named and any(column[rows][place].strip() for column in grid.columns[named:]):
            right[place] = False
            wrong[place] = [RowProblem(lines[place], mapping.names[named - 1], _SURPLUS)]
    if wrong:
        found.left_out += len(wrong)
        for place in sorted(wrong):
            if len(found.problems) < MAX_PROBLEMS:
                found.problems += wrong[place]
            if len(found.unread) < MAX_UNREAD:
                texts = {
                    column: column_cells[place]
                    for column, column_cells in cells.items()
                    if column_cells[place]
                }
                found.unread.append(Unread(lines[place], texts))
        works = works.only(right)
    found.works.append(works)


_SURPLUS: Final = msg(
    "This row has more cells than there are columns. A cell with a separator in it needs "
    'quotation marks (") around it.'
)


# --- writing --------------------------------------------------------------------------------------

_LIVE = re.compile(r"'*[=+\-@\t\r＝＋－＠]")


def harmless(text: str) -> str:
    """*text* so that no spreadsheet takes it for a formula: an apostrophe before ``=``, ``+``, ``-``, ``@``.

    Reading such a file takes the apostrophe away again.
    """
    return "'" + text if _LIVE.match(text) else text


def csv_file(rows: Iterable[Sequence[str | int]]) -> bytes:
    """Any table as CSV for spreadsheets (UTF-8 with mark, CRLF), headings first; no live formulas."""
    return _csv([harmless(cell) if isinstance(cell, str) else cell for cell in row] for row in rows)


EXPORTED: Final = tuple(column for column in Column if column.value not in frozenset(Scheme))
"""The columns of template and exports; single identifier schemes go into one column there."""


def template_csv(language: str) -> bytes:
    """An empty works list to fill in: UTF-8 with a byte order mark, so that spreadsheets show it right."""
    return _csv([_headings(language)])


def write_csv(rows: Sequence[WorkRow], language: str, told: Told = silent) -> bytes:
    """The rows as CSV for spreadsheets (UTF-8 with mark, CRLF), no live formulas; `read` takes it back."""
    return _csv(chain([_headings(language)], (_cells(row) for row in counted(rows, told))))


def counted(rows: Sequence[WorkRow], told: Told) -> Iterator[WorkRow]:
    """The rows, while *told* hears how many of them are taken."""
    for number, row in enumerate(rows):
        if number % 1_000 == 0:
            told(number, len(rows))
        yield row


def write_xlsx(rows: Sequence[WorkRow], language: str, told: Told = silent) -> bytes:
    """The rows as a workbook; every cell is text, so nothing in it can be a formula."""
    return workbook("works", _headings(language), (_cells(row) for row in counted(rows, told)))


def _headings(language: str) -> list[str]:
    return [HEADINGS[column][1 if language == "ja" else 0] for column in EXPORTED]


def _cells(row: WorkRow) -> list[str]:
    cells = cells_of(row)
    return [harmless(cells[column]) for column in EXPORTED]


def cells_of(row: WorkRow) -> Mapping[Column, str]:
    """The texts of a work by the column of `EXPORTED`, as they are read back."""
    return {
        Column.code: row.code,
        Column.title_main: row.title,
        Column.reading: row.reading,
        Column.title_ja: row.title_ja,
        Column.title_en: row.title_en,
        Column.romanised: row.romanised,
        Column.kind: row.kind.value,
        Column.published: row.published,
        Column.territories: written(row.territories),
        Column.co_owners: " | ".join(in_cell(row.co_owners)),
        Column.url: row.url,
        Column.consent: "" if row.consent is None else row.consent.value,
        Column.other_titles: " | ".join(in_cell(row.other_titles)),
        Column.origin: written(row.origin),
        Column.role: row.role.value if row.role else "",
        Column.rights: " | ".join(row.rights),
        Column.share: percent(row.share) if row.share else "",
        Column.since: row.since,
        Column.until: row.until,
        Column.notice: row.notice,
        Column.reserved: {True: "yes", False: "no", None: ""}[row.reserved],
        Column.reservation: row.reservation,
        Column.identifiers: " | ".join(f"{NAMES[one.scheme]} {one.value}" for one in row.identifiers),
    }


def _csv(rows: Iterable[Sequence[str | int]]) -> bytes:
    text = io.StringIO(newline="")
    csv.writer(text, lineterminator="\r\n").writerows(rows)
    return b"\xef\xbb\xbf" + text.getvalue().encode()
