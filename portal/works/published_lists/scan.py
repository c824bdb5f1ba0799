"""Scan the files of a published list: DuckDB finds the candidate rows, and `matching` judges them.

Import this module only within a task or command, so that web processes do not load DuckDB.

Python is too slow for billions of rows, and a copy of the matching rules in SQL would drift. DuckDB drops
rows without judging them, so the count of invalid identifiers is a lower bound. Python also expands archives,
to stop at a size limit, and parses irregular text.
"""

# ruff: noqa: S608 - only constants and column numbers are interpolated

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import chain
from json import JSONDecodeError
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import duckdb

from portal.core.gc_pause import pause_gc
from portal.core.i18n.messages import msg
from portal.table_imports.spreadsheets.notices import Notice
from portal.table_imports.spreadsheets.table import ReadError, TooManyRowsError
from portal.table_imports.tables.choices import ImportChoices
from portal.table_imports.tables.reader import map_table
from portal.works.fields.schema import WORKS_SCHEMA
from portal.works.fields.work import WorkRow
from portal.works.formats.progress import RowProgressCallback, ignore_progress
from portal.works.published_lists import reading
from portal.works.published_lists.candidates import prepare_condition
from portal.works.published_lists.files import ExpandedFiles
from portal.works.published_lists.matching import ListRow, Match, WorkIndex, get_row_kinds
from portal.works.published_lists.sources import UNREADABLE, Source, open_source

_MAX_ROWS: Final = 2_000_000_000
"""Line numbers are stored as 32-bit integers."""
_MAX_UNUSABLE_ROWS: Final = 200_000
"""A list is rejected early if this many rows are parsed before one that can be compared."""
_TOP_LINES: Final = 1_000
_SAMPLE_INTERVAL: Final = 16_384
"""The top lines and one in every interval are always parsed, for progress and to see what the list holds."""
_SETTINGS: Final[dict[str, Any]] = {
    "memory_limit": "512MB",
    "max_temp_directory_size": "1GB",
    "threads": 1,  # Keeps the rows in order, and leaves the other cores to the portal.
    "autoinstall_known_extensions": False,
    "autoload_known_extensions": False,
    "enable_external_file_cache": False,  # Every file has the same path.
    "python_enable_replacements": False,
}
_TOO_MANY_ROWS: Final = msg(
    "A published list can have up to 2,000,000,000 rows. A workbook can have 100,000, and a CSV file that "
    "is irregular or not in UTF-8 can have 1,000,000."
)


@dataclass(frozen=True)
class ListSample:
    """A list's first rows, shortened, and the guessed keys of `reading.COLUMN_LABELS` by position."""

    headings: list[str]
    rows: list[list[str]]
    columns: dict[int, str]


@dataclass(frozen=True)
class ScanResult:
    """The matches by the work's index, and the ``kinds`` of values that the list can be compared by."""

    matches: dict[int, Match]
    row_count: int
    notices: list[Notice]
    kinds: set[str]


def sample_list(paths: Sequence[Path]) -> ListSample:
    """Read the top of the first file. Raises `ReadError`."""
    with _connect(paths) as (connection, files):
        return _Scan(connection, files).sample


def scan_list(
    paths: Sequence[Path],
    works: Sequence[WorkRow],
    columns: Mapping[int, str] | None = None,
    progress: RowProgressCallback = ignore_progress,
) -> ScanResult:
    """Compare *works* with the list in *paths*, whose lines are numbered as if they were one file.

    *columns* defaults to the guess of `sample_list`. Raises `ReadError` if a file is unreadable or exceeds a
    limit, the files have different columns, or nothing can be compared.
    """
    with _connect(paths) as (connection, files):
        scan = _Scan(connection, files)
        parser = reading.RowParser(
            dict(sorted((scan.sample.columns if columns is None else columns).items()))
        )
        if not parser.columns:
            raise ReadError(reading.NOTHING_COMPARABLE)
        if any(
            position not in range(len(scan.sample.headings)) or column not in reading.COLUMN_LABELS
            for position, column in parser.columns.items()
        ):
            raise ReadError(msg("The selected columns do not fit this list."))
        with pause_gc():
            index = WorkIndex(works)
            condition = prepare_condition(connection, index, parser.columns)
        matches = index.compare(scan.iter_candidates(parser, condition, progress))
        if not scan.kinds:
            raise ReadError(reading.NOTHING_COMPARABLE if scan.row_count else msg("The file is empty."))
        return ScanResult(matches, scan.row_count, scan.list_notices(parser), scan.kinds)


@contextmanager
def _connect(paths: Sequence[Path]) -> Iterator[tuple[duckdb.DuckDBPyConnection, ExpandedFiles]]:
    """Open a database that can reach only *paths* and a temporary folder. Its errors become `ReadError`."""
    with (
        TemporaryDirectory(prefix="rensho-list-") as folder,
        duckdb.connect(config={**_SETTINGS, "temp_directory": f"{folder}/spill"}) as connection,
    ):
        connection.execute("SET allowed_directories = ?", [[folder]])
        connection.execute("SET allowed_paths = ?", [[str(path.resolve()) for path in paths]])
        connection.execute("SET enable_progress_bar = false; SET enable_external_access = false")
        connection.execute("SET lock_configuration = true")
        try:
            yield connection, ExpandedFiles(paths, Path(folder))
        except TooManyRowsError as cause:
            raise ReadError(_TOO_MANY_ROWS) from cause
        except duckdb.OutOfMemoryException as cause:
            raise ReadError(
                msg("Reading this list needs more than the 512 MB of memory that a check may use.")
            ) from cause
        except (duckdb.Error, UnicodeError, JSONDecodeError, RecursionError) as cause:
            raise ReadError(UNREADABLE) from cause


class _Scan:
    """One pass over a list's files. The first decides the header and the columns."""

    def __init__(self, connection: duckdb.DuckDBPyConnection, files: ExpandedFiles) -> None:
        self._connection, self._files, self._paths = connection, files, iter(files)
        if (path := next(self._paths, None)) is None:
            raise ReadError(msg("The file is empty."))
        self._first = open_source(connection, path)
        choices = ImportChoices(header_row=0 if self._first.query else None)
        self._layout = map_table(self._first.top, WORKS_SCHEMA, choices).layout
        headings = self._layout.headings
        if not self._first.query and len(headings) == 1 and re.search("://| - ", headings[0]):
            # A link or an "Author - Title" line is data, even if it has a word such as "title".
            self._layout = map_table(self._first.top, WORKS_SCHEMA, ImportChoices(header_row=-1)).layout
        rows = self._top_rows = self._first.top.grid.rows(self._layout.header_row + 1, 200)
        self.sample = ListSample(
            [heading[:200] for heading in self._layout.headings],
            [[cell[:200] for cell in row] for row in rows[:5]],
            reading.guess_columns(self._layout, rows),
        )
        self.kinds: set[str] = set()
        self.row_count = self._parsed_count = self._uneven_count = self._joined_count = self._line_offset = 0

    def iter_candidates(
        self, parser: reading.RowParser, condition: str, progress: RowProgressCallback
    ) -> Iterator[ListRow]:
        """Yield the rows that meet *condition*, and a sample of the others."""
        seen: set[tuple[object, ...]] = set()
        top = [reading.RowParser(parser.columns).parse(0, cells) for cells in self._top_rows]
        # A dash or a year in a few titles does not make this a list of credits or years.
        counts = Counter(chain.from_iterable(map(get_row_kinds, top)))
        rare = {kind for kind in ("creators", "year") if 5 * counts[kind] < len(top)}
        later = (open_source(self._connection, path, self._first) for path in self._paths)
        for source in chain([self._first], later):
            for line, *cells in self._select(source, parser.columns, condition, progress):
                row = parser.parse(self._line_offset + line, cells)
                self._parsed_count += 1
                # Finding a row's kinds is slow, and rows with the same fields nearly always agree.
                fields = (*map(bool, row), *{item.scheme for item in row.identifiers})
                if fields not in seen or row.line <= _TOP_LINES or not self.kinds or line % 100 == 0:
                    seen.add(fields)
                    self.kinds |= get_row_kinds(row) - {kind for kind in rare if not getattr(row, kind)}
                if not self.kinds and self._parsed_count > _MAX_UNUSABLE_ROWS:
                    raise ReadError(reading.NOTHING_COMPARABLE)
                yield row

    def _select(
        self, source: Source, columns: Mapping[int, str], condition: str, progress: RowProgressCallback
    ) -> Iterator[tuple[Any, ...]]:
        """Yield the line number and cells of each selected row of one file, and update the counts."""
        header, grid = self._layout.header_row, source.top.grid
        if self._get_header(source) != self._get_header(self._first):
            raise ReadError(msg("All files of a list must have the same columns, in the same order."))
        if len(grid.lines) <= header + 1:
            return
        query, count, last_line = source.build_query(self._connection, grid.lines[header + 1])
        if self._line_offset + last_line > _MAX_ROWS:
            raise ReadError(_TOO_MANY_ROWS)
        available = dict(enumerate(query.cells))
        cells = ", ".join(
            f"{available.get(position, 'NULL::VARCHAR') if position in columns else 'NULL'} AS c{position}"
            for position in range(max(columns) + 1)
        )
        result = self._connection.execute(
            f"FROM (SELECT {query.line} AS line, {cells} FROM {query.table}) "
            f"WHERE line <= {_TOP_LINES - self._line_offset} OR line & {_SAMPLE_INTERVAL - 1} = 0 "
            f"OR {condition}",
            query.parameters,
        )
        total = self.row_count + count * self._files.remaining_count
        while rows := result.fetchmany(256):
            progress(self.row_count + min(rows[0][0], count), min(total, _MAX_ROWS))
            yield from rows
        self.row_count += count
        self._line_offset += last_line
        self._uneven_count += source.uneven_rows
        self._joined_count += source.joined_rows

    def _get_header(self, source: Source) -> object:
        """Return what the files must share: their headings or, if they have none, their width."""
        header, grid = self._layout.header_row, source.top.grid
        return (
            ["\t".join(row).rstrip() for row in grid.rows(header, header + 1)]
            if header >= 0
            else len(grid.columns)
        )

    def list_notices(self, parser: reading.RowParser) -> list[Notice]:
        """Describe how the files were read."""
        notices = parser.list_notices(self.sample.headings, is_complete=self._parsed_count == self.row_count)
        if self._uneven_count:
            message = msg(
                "Rows with more or fewer cells than the others: %(count)s. Matches in them may be missed.",
                count=self._uneven_count,
            )
            notices.append(Notice("uneven-rows", message))
        if self._joined_count:
            message = msg(
                "Places where quotation marks joined several lines into one row: %(count)s. Matches in those "
                "lines may be missed.",
                count=self._joined_count,
            )
            notices.append(Notice("joined-rows", message))
        if names := ", ".join(self._files.skipped)[:500]:
            notices.append(
                Notice(
                    "skipped-files", msg("These files in the archive were not read: %(names)s.", names=names)
                )
            )
        return notices + reading.list_file_notices(self._layout)
