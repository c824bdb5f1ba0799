"""Import works lists from spreadsheets (column mapping, validation), and export them as CSV or XLSX.

An import never loses rows silently. Either the file cannot be read at all (`ReadError`, with the location),
or every row is imported into ``rows`` or counted in ``left_out`` and, up to `MAX_PROBLEMS`, described in
``problems``.
"""

from __future__ import annotations

import io
import zipfile
import zlib
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from portal.core.errors import FieldError
from portal.core.gc_pause import pause_gc
from portal.core.i18n.messages import LazyMessage, msg
from portal.lib.spreadsheets.reader import MAX_BYTES, Grid, ReadError, ReadOptions, open_table
from portal.lib.tables.choices import ImportChoices
from portal.lib.tables.report import ImportReport
from portal.works.fields.columns import (
    COLUMN_HEADERS,
    HEADER_SEARCH_ROWS,
    ColumnMapping,
    SavedColumnChoices,
    WorkField,
    find_mapping,
    map_header_row,
    normalize_header,
)
from portal.works.fields.schema import MAX_ROWS, WORKS_SCHEMA
from portal.works.fields.validation import WorkColumns, parse_work_columns
from portal.works.formats import column_detection
from portal.works.formats.progress import RowProgressCallback, ignore_progress, iter_with_progress
from portal.works.formats.spreadsheet_export import (
    EXPORTED_COLUMNS,
    template_csv,
    work_to_cells,
    write_csv,
    write_safe_csv,
    write_xlsx,
)

__all__ = [
    "EXPORTED_COLUMNS",
    "MAX_BYTES",
    "MAX_ROWS",
    "SMALL_ROWS",
    "WORKS_SCHEMA",
    "ColumnMapping",
    "RawInvalidRow",
    "ReadError",
    "ReadOptions",
    "ReadResult",
    "RowProblem",
    "RowProgressCallback",
    "WorkField",
    "WorksImportOptions",
    "ignore_progress",
    "import_options_from_json",
    "is_small_file",
    "iter_with_progress",
    "read_works_file",
    "template_csv",
    "work_to_cells",
    "write_csv",
    "write_safe_csv",
    "write_xlsx",
]

SMALL_ROWS: Final = 2_000
SMALL_BYTES: Final = 512 << 10
MAX_PROBLEMS: Final = 20_000
"""Further errors are counted but not described: nobody would read them, and they would fill memory."""
MAX_INVALID_ROWS: Final = 2_000
"""Maximum number of invalid rows retained for manual fixing. With more, the user must fix the file."""


NO_TITLES: Final = msg(
    "No column says that it holds titles. Call one “%(ja)s” or “%(en)s”; the template has the others.",
    ja=COLUMN_HEADERS[WorkField.title_main][1],
    en=COLUMN_HEADERS[WorkField.title_main][0],
)
"""The error for callers that cannot prompt the user to choose the title column."""


@dataclass(frozen=True)
class RowProblem:
    """An error that keeps a row from being imported.

    ``line`` is one-based, ``column`` is the header in the file, and ``holds`` is the column's field (None if
    the error concerns the whole row).
    """

    line: int
    column: str
    sentence: LazyMessage
    holds: WorkField | None = None

    def as_problem(self) -> FieldError:
        """Convert to a `FieldError`. Its location is in English, for use outside web pages."""
        return FieldError(f"line {self.line}, column {self.column}", self.sentence)


@dataclass(frozen=True)
class RawInvalidRow:
    """The original cell texts of an invalid row, for the user to fix."""

    line: int
    cells: Mapping[WorkField, str]


@dataclass(frozen=True)
class WorksImportOptions:
    """The user's options for reading a file. Anything unspecified is detected.

    ``head`` is the index of the header among the non-empty rows, or -1 if there is none. ``columns`` maps
    positions to fields, and ``remembered`` holds the column choices saved from other files. ``answers`` maps
    the keys of the report's questions to the chosen values.
    """

    how: ReadOptions = field(default_factory=ReadOptions)
    head: int | None = None
    columns: Mapping[int, WorkField | None] | None = None
    remembered: SavedColumnChoices = field(default_factory=dict)
    answers: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def from_choices(cls, choices: ImportChoices) -> WorksImportOptions:
        """Convert the pipeline's choices, whose field keys are the values of `WorkField`."""
        columns = None
        if choices.columns is not None:
            columns = {position: WorkField(key) if key else None for position, key in choices.columns.items()}
        saved = {name: WorkField(key) if key else None for name, key in choices.saved_columns.items()}
        return cls(choices.file, choices.header_row, columns, saved, choices.answers)

    def as_choices(self) -> ImportChoices:
        """Convert to the pipeline's choices."""
        return ImportChoices(self.how, self.head, self.columns, self.remembered, self.answers)

    def as_json(self) -> dict[str, Any]:
        """Serialize the options, except ``remembered``. `import_options_from_json` is the inverse."""
        columns = None
        if self.columns is not None:
            columns = [
                [position, column.value if column else None] for position, column in self.columns.items()
            ]
        return {
            "how": [self.how.encoding, self.how.separator, self.how.sheet],
            "head": self.head,
            "columns": columns,
            **({"answers": dict(self.answers)} if self.answers else {}),
        }


def import_options_from_json(value: Mapping[str, Any], remembered: SavedColumnChoices) -> WorksImportOptions:
    """Deserialize the output of `WorksImportOptions.as_json`, adding the saved column choices."""
    columns = value["columns"]
    if columns is not None:
        columns = {position: WorkField(column) if column else None for position, column in columns}
    return WorksImportOptions(
        ReadOptions(*value["how"]), value["head"], columns, remembered, value.get("answers", {})
    )


@dataclass(frozen=True)
class ReadResult:
    """The result of reading a works file.

    ``rows`` holds the valid rows. ``left_out`` counts the invalid ones, and ``unread`` has the texts of at
    most `MAX_INVALID_ROWS` of them. ``top`` holds the first raw rows. If ``mapping`` has no title column, no
    rows are read: the user must choose one.
    """

    rows: WorkColumns
    problems: tuple[RowProblem, ...]
    unread: tuple[RawInvalidRow, ...]
    mapping: ColumnMapping
    left_out: int
    how: ReadOptions
    sheets: tuple[str, ...]
    top: tuple[tuple[str, ...], ...]
    report: ImportReport = field(default_factory=ImportReport)


VALIDATION_BATCH_SIZE: Final = 10_000
"""Rows validated per batch."""
RAW_PREVIEW_ROWS: Final = 12
"""Number of raw rows from the top of a file that the preview shows."""


def is_small_file(data: bytes) -> bool:
    """Return True if a file can be read during a request: at most 512 KB and about 2,000 rows.

    A workbook is inspected only up to the size of that many rows, at about 1 KB per row of twelve cells.
    """
    if len(data) > SMALL_BYTES:
        return False
    if not data.startswith(b"PK"):
        return data.count(b"\n") + data.count(b"\r") // 2 <= SMALL_ROWS + 1
    max_size = SMALL_ROWS << 10
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            if sum(part.file_size for part in archive.infolist()) > max_size:
                return False
            sheets = [n for n in archive.namelist() if n.startswith("xl/worksheets/") or n == "content.xml"]
            return all(_count_sheet_rows(archive, name, max_size) <= SMALL_ROWS + 1 for name in sheets)
    except (zipfile.BadZipFile, zlib.error, ValueError, OSError, EOFError, NotImplementedError, RuntimeError):
        return True  # The file is unreadable, so report that without starting a task.


def _count_sheet_rows(archive: zipfile.ZipFile, name: str, most: int) -> int:
    with archive.open(name) as sheet:
        text = sheet.read(most)
    return text.count(b"<row") + text.count(b"<table:table-row")


@pause_gc()
def read_works_file(
    data: bytes, told: RowProgressCallback = ignore_progress, wanted: WorksImportOptions | None = None
) -> ReadResult:
    """Read a works list of at most 64 MB, in any format that `portal.lib.spreadsheets.reader` opens.

    *told* receives the progress in rows. Raise `ReadError` if the file cannot be read at all.
    """
    wanted = wanted or WorksImportOptions()
    table = open_table(data, wanted.how, max_rows=MAX_ROWS)
    mapping = _resolve_mapping(table.grid, wanted)
    first = mapping.row + 1
    total = len(table.grid.lines) - first
    if total > MAX_ROWS:
        raise ReadError(
            msg("The file has more than %(most)s rows. Divide it.", most=MAX_ROWS), line=MAX_ROWS + 1
        )
    if total <= 0:
        last = table.grid.lines[mapping.row] if mapping.row >= 0 else 0
        raise ReadError(msg("There is no row below the column names."), line=last + 1, column=1)
    results = _ReadAccumulator()
    for start in range(first, first + total, VALIDATION_BATCH_SIZE) if mapping.has_title else ():
        told(start - first, total)
        _validate_rows(
            table.grid, mapping, slice(start, min(start + VALIDATION_BATCH_SIZE, first + total)), results
        )
    told(total, total)
    return ReadResult(
        WorkColumns.joined(results.works),
        tuple(results.problems),
        tuple(results.unread),
        mapping,
        results.left_out,
        table.how,
        table.sheets,
        table.grid.rows(0, RAW_PREVIEW_ROWS),
    )


def _resolve_mapping(grid: Grid, wanted: WorksImportOptions) -> ColumnMapping:
    """Map columns to fields by the user's choices, then by headers, then by values."""
    top = grid.rows(0, HEADER_SEARCH_ROWS)
    if wanted.head is None:
        mapping = find_mapping(top, wanted.remembered)
        if mapping is None:
            mapping = column_detection.guess_headerless_mapping(grid.columns)
    elif wanted.head < 0:
        mapping = column_detection.guess_headerless_mapping(grid.columns)
    else:
        header_row = min(wanted.head, len(top) - 1)
        mapping = map_header_row(
            header_row, top[header_row], top[header_row - 1] if header_row else (), wanted.remembered
        )
    if wanted.columns is not None:
        columns = tuple(wanted.columns.get(position) for position in range(len(mapping.names)))
        return ColumnMapping(mapping.row, mapping.names, columns)
    ignored_names = {name for name, column in wanted.remembered.items() if column is None}
    ignored_positions = frozenset(
        position
        for position, name in enumerate(mapping.names)
        if name and normalize_header(name) in ignored_names
    )
    return column_detection.guess_columns(mapping, grid.columns, ignored_positions)


@dataclass
class _ReadAccumulator:
    works: list[WorkColumns] = field(default_factory=list)
    problems: list[RowProblem] = field(default_factory=list)
    unread: list[RawInvalidRow] = field(default_factory=list)
    left_out: int = 0


def _validate_rows(grid: Grid, mapping: ColumnMapping, rows: slice, results: _ReadAccumulator) -> None:
    """Validate a slice of rows and add the results to the accumulator."""
    lines = grid.lines[rows]
    cells = {
        column: grid.columns[index][rows]
        for index, column in enumerate(mapping.columns)
        if column is not None
    }
    names = dict(reversed([(column, name) for name, column in mapping.taken]))
    errors: dict[int, list[RowProblem]] = {}

    def report(index: int, column: WorkField, sentence: LazyMessage) -> None:
        name = names.get(column) or COLUMN_HEADERS[column][0]
        errors.setdefault(index, []).append(RowProblem(lines[index], name, sentence, column))

    works, valid = parse_work_columns(cells, lines, report)
    named = grid.lengths[mapping.row] if grid.lengths and mapping.row >= 0 else len(mapping.names)
    for index, length in enumerate(grid.lengths[rows]):
        if length > named and any(column[rows][index].strip() for column in grid.columns[named:]):
            valid[index] = False
            errors[index] = [RowProblem(lines[index], mapping.names[named - 1], _TOO_MANY_CELLS)]
    if errors:
        results.left_out += len(errors)
        for index in sorted(errors):
            if len(results.problems) < MAX_PROBLEMS:
                results.problems += errors[index]
            if len(results.unread) < MAX_INVALID_ROWS:
                texts = {
                    column: column_cells[index]
                    for column, column_cells in cells.items()
                    if column_cells[index]
                }
                results.unread.append(RawInvalidRow(lines[index], texts))
        works = works.only(valid)
    results.works.append(works)


_TOO_MANY_CELLS: Final = msg(
    "This row has more cells than there are columns. A cell with a separator in it needs "
    'quotation marks (") around it.'
)
